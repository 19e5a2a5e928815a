import type { Operation } from '@synod/actors'
import { storageGrowth } from '@synod/cluster/node/capacity/growth.ts'
import type { Json } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { slotsRow } from '../../runs/queues/model/queue-actor.ts'
import { keyspace } from '../model/actors/keys.ts'
import type { Row } from '../model/actors/row.ts'
import { growthOfOperations } from './commit-growth.ts'

const stored: Readonly<Record<string, Row>> = {
  'a/files': { state: { text: 'abc' } },
  'a/files#views': 1 as never,
  'a/jobs': { state: { $saga: {} } },
}
const put = (key: string, state: Json, version = 1): Operation => ({
  op: 'put',
  keyspace,
  key,
  value: { state },
  version,
})
const append = (key: string): Operation => ({ op: 'put', keyspace, key, value: { entries: [1] } })
const add = (key: string): Operation => ({ op: 'add', keyspace, key, amount: 1, initial: 0 })
const outcome = put('a/jobs', { $saga: { result: 'sent' } })
const deletion: Operation = { op: 'delete', keyspace, key: 'a/files', version: 1 }

test.each<[string, keyof typeof storageGrowth | undefined, Operation[]]>([
  ['the outcome of a run', 'backlog', [outcome]],
  ['an entry of its history', 'backlog', [append('a/jobs#history[]/g.0000000000'), outcome]],
  ['a step that keeps the size of an actor', 'backlog', [put('a/files', { text: 'xyz' }), outcome]],
  ['a step that deletes an actor', 'nothing', [deletion, append('a/#garbage/g'), outcome]],
  ['a step that enlarges an actor', 'rows', [put('a/files', { text: 'abcd' }), outcome]],
  ['a new run', 'rows', [put('b/jobs', { $saga: {} }, 0)]],
  ['a job that starts alone under the key of a chunk', 'rows', [put('0000000a~c.00/jobs', { $saga: {} }, 0)]],
  [
    'a job that leaves its chunk',
    'backlog',
    [put('0000000a~c/synod.chunk', {}), put('0000000a~c.00/jobs', { $saga: {} }, 0)],
  ],
  ['an actor without a local replica', 'rows', [put('b/files', {})]],
  ['a smaller actor', 'nothing', [put('a/files', { text: '' })]],
  ['a stored counter', 'change', [add('a/files#views')]],
  ['a new counter', 'rows', [add('b/files#views')]],
  ['the settings of a queue', 'nothing', [put(slotsRow('mail'), { isPaused: true })]],
  [
    'an entry of an actor',
    undefined,
    [append('a/files#log[]/g.0000000000'), put('a/files', { text: '' }), outcome],
  ],
  ['an unconditional write', undefined, [append('a/jobs')]],
  ['another keyspace', undefined, [{ ...outcome, keyspace: 'kv' }]],
])('[FU34] the growth of %s is %s', (_, expected, operations) => {
  expect(growthOfOperations(operations, row => stored[row])).toBe(expected && storageGrowth[expected])
})
