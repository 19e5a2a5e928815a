import { type GroupConfig, GroupCopy, initialMap, machineOf, shardsOf, valueAt } from '@synod/actors'
import type { GroupStates } from '@synod/cluster/backup/group-states.ts'
import { regrouped } from '@synod/cluster/backup/regrouped.ts'
import { nodeId } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { keyIn } from '../../app.fixture.ts'
import { keyspace } from '../model/actors/keys.ts'
import { carried, layoutFor } from './layout.ts'

test('[AP75] a timer that gets into a group with another clock has as long to go as before', () => {
  const map = initialMap({ nodes: [nodeId('n1')], keyspaces: layoutFor(1) })
  const machine = machineOf(map, map.groups['app.0'] as GroupConfig)
  const copyAt = (group: string, timeMs: number) =>
    new GroupCopy(group, machine, { slot: 0, index: 0, digest: 0, timeMs })
  const [home, other] = [copyAt('app.0', 90_000), copyAt('app.1', 10_000)]
  const key = `${keyIn(1)}/bells`
  const shard = shardsOf(map, keyspace)?.[4]
  const moving = { ...shard, keyspace, group: 'app.1', source: { group: 'app.0', since: 1 } }
  const rows = [['v', `${keyspace}/${key}`, { value: { state: {}, timers: { ring: 15_000 } }, version: 1 }]]
  other.apply({ type: 'assign', assignment: { epoch: 1, shards: [], groups: {}, moving } })
  other.apply({ type: 'adopt', since: 1, after: null, last: null, rows, position: 1, timeMs: 10_000 })
  const groups = new Map([home, other].map(copy => [copy.group, copy]))
  Array.from(regrouped({ begin: { map }, groups, places: [moving] } as unknown as GroupStates, map, carried))
  expect(valueAt(home.store, { keyspace, key })?.value).toEqual({ state: {}, timers: { ring: 95_000 } })
})

test('[AP75, OB14] the retry of a message moves to the clock of its new group', () => {
  const rowWith = (retryMs: number) => ({
    state: { $request: '{}', sender: 'a/tickets/a', failures: 1, retryMs },
  })
  expect(carried(rowWith(5_000), -2_000)).toEqual(rowWith(3_000))
})
