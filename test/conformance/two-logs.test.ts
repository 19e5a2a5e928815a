/** The replication that a configuration names is the one that runs: here two logs in one cluster. */
import { nodeActors, replicaAddress, type SessionRequest } from '@synod/actors'
import { address, nodeId } from '@synod/runtime/protocol'
import { Simulation } from '@synod/runtime/simulation'
import { expect, test } from 'vitest'
import { settleKeyspaces } from '../../cluster/src/config/keyspaces.ts'
import { keyspaceDefaults } from '../../cluster/src/config/schema.ts'
import { mapOf } from '../../cluster/src/config/shard-map.ts'

const ids = ['n1', 'n2', 'n3']
const members = ids.map((id, at) => ({ id, host: '127.0.0.1', port: 8001 + at }))

function cluster() {
  const books = { ...keyspaceDefaults, replication: 'vr' }
  const keyspaces = settleKeyspaces({ shop: false, keyspaces: { books } }, ids.length, () => undefined)
  const map = mapOf({ members, keyspaces })
  const sim = new Simulation({ seed: 1, nodes: ids })
  for (const node of sim.nodes) {
    for (const actor of nodeActors({ node, map })) sim.place(node, actor)
  }
  return { sim, map }
}

test('[SH8] groups have the log that the configuration names, and a transaction goes over both', () => {
  const { sim, map } = cluster()
  const add = (keyspace: string) => ({ op: 'add', keyspace, key: 'a', amount: 1, initial: 0 }) as const
  const request: SessionRequest = {
    type: 'transact',
    operations: [add('kv'), add('books')],
    id: { session: 'client', sequence: 1 },
    deadlineMs: 10_000,
  }
  let answer: unknown
  sim.run(() => sim.nodes.every(node => sim.status(node) === 'running'))
  sim.ask('n2', address(nodeId('n2'), 'session', 'main'), request, 12_000, ended => {
    answer = ended
  })
  sim.run(() => answer !== undefined)
  expect(answer).toMatchObject({ result: { outcome: { status: 'committed' } } })
  const logs = Object.values(map.groups).map(({ group, protocol }) => [group, protocol])
  expect(Object.fromEntries(logs)).toEqual({ 'books.0': 'vr', 'kv.0': 'paxos', directory: 'paxos' })
  const actor = (type: string, group: string) => sim.state(address(nodeId('n1'), type, group))
  expect(actor('vr-log', 'books.0')).toBeDefined()
  expect(actor('acceptor', 'books.0')).toBeUndefined()
  expect(sim.state(replicaAddress(nodeId('n1'), 'books.0'))).toBeDefined()
})
