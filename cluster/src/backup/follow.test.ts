import { decodeBatch, encodeBatch, type GroupConfig, initialMap } from '@synod/actors'
import { nodeId } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { chosenAfter } from './follow.ts'

const map = initialMap({ nodes: [nodeId('n1')], keyspaces: { bank: { shards: 1, replicas: 1 } } })
const outside = { nowMs: () => 0, sleep: async () => {}, unique: () => 'one' }

test('[BU9] a backup stores the bytes of the log at each cluster version, so a replay has the same digest', async () => {
  const commands = [{ index: 0, operation: { op: 'put', keyspace: 'bank', key: 'a', value: 1, version: 0 } }]
  const values = [8, 9].map(rules => encodeBatch({ timeMs: 1, wallMs: 2, commands, rules }))
  const slots = values.map((value, at) => ({ slot: at + 1, chosen: true, ...decodeBatch(value) }))
  const ask = async () => ({ outcome: 'answered', result: { base: 0, chosen: 2, slots } }) as const
  const stored: Uint8Array[] = []
  for await (const chosen of chosenAfter({ ask, outside }, map.groups['bank.0'] as GroupConfig, 0, 2))
    stored.push(...chosen.values)
  expect(stored.map(value => [...value])).toEqual(values.map(value => [...value]))
})
