import { initialMap, type KeyspaceLayout } from '@synod/actors'
import { nodeId } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { scenarioKeyspace, servedRegisters } from './scenario-keyspace.ts'

const ids = ['n1', 'n2', 'n3']
const members = ids.map(id => ({ id, host: '127.0.0.1', port: 1 }))
const log = { shards: 1, replicas: 3 }
const votes = { ...log, replication: 'registers' }
const shop = { orders: log, stock: log, payment: log }
const mapWith = (keyspaces: Record<string, KeyspaceLayout>) =>
  initialMap({ nodes: ids.map(nodeId), keyspaces })

test('a cluster with faults and a shop serves the lesson, and its map does not change', () => {
  const map = mapWith({ ...shop, presence: votes })
  const served = servedRegisters(map, { faults: true, members })
  expect(Object.keys(served ?? {})).toEqual(['presence', scenarioKeyspace])
  expect(served?.lesson).toMatchObject([{ votes: { n1: 1, n2: 1, n3: 1 }, read: 2, write: 2 }])
  expect(Object.keys(map.registers ?? {})).toEqual(['presence'])
})

test.each([
  ['without faults', shop, false],
  ['without a shop', { kv: log }, true],
  ['with a keyspace of that name', { ...shop, lesson: log }, true],
])('%s, there is none', (_, keyspaces, faults) => {
  expect(servedRegisters(mapWith(keyspaces), { faults, members })).toBeUndefined()
})
