/** The nodes of a cluster restart one after the other, as in an upgrade, while clients write by the other nodes. */
import { frontDoor, initialMap, nodeActors, type SessionRequest, session } from '@synod/actors'
import { address, type NodeId, nodeId } from '@synod/runtime/protocol'
import { Simulation } from '@synod/runtime/simulation'
import { expect, test } from 'vitest'
import { leaderOf, statusOn } from '../simulation/group-status.ts'

const nodes = ['n1', 'n2', 'n3'].map(nodeId)
const map = initialMap({ nodes, keyspaces: { kv: { shards: 3, replicas: 3 } } })
const groups = Object.keys(map.groups)
const clients = 8
const downMs = 1_000

/** Transactions of two keys, one after the other, for each client. Returns the longest wait in milliseconds. */
function restartInTurn(seed: number): number {
  const sim = new Simulation({ seed, nodes })
  for (const node of nodes) for (const actor of nodeActors({ node, map })) sim.place(node, actor)
  sim.run(() => groups.every(group => leaderOf(sim, group) !== undefined))
  /** Clients no longer ask it: it refuses them, and nothing has happened. */
  let stopping: NodeId | undefined
  let longestMs = 0
  let writes = 0
  const write = (client: number) => {
    const node = nodes.filter(one => one !== stopping)[client % 2] as NodeId
    const put = (key: number) => ({ op: 'put', keyspace: 'kv', key: `k${key}`, value: client }) as const
    const operations = [put(client), put(clients + (writes % 50))]
    const request: SessionRequest = { type: 'transact', operations, deadlineMs: 10_000 }
    const beganMs = sim.now
    sim.ask(node, address(node, session.type, 'main'), request, 12_000, answer => {
      expect(answer).toMatchObject({ outcome: 'answered', result: { outcome: { status: 'committed' } } })
      longestMs = Math.max(longestMs, sim.now - beganMs)
      writes += 1
      sim.after(20, () => write(client))
    })
  }
  for (let client = 0; client < clients; client++) write(client)
  sim.run(sim.now + 1_000)
  for (const node of nodes) {
    stopping = node
    for (const group of groups.filter(one => leaderOf(sim, one) === node)) {
      const heir = nodes.find(one => one !== node)
      sim.ask(node, frontDoor(node, group), { type: 'group.handOver', to: heir }, 1_000, () => {})
      sim.run(() => ![undefined, node].includes(leaderOf(sim, group)))
    }
    // Requests that it took before it refused any.
    sim.run(sim.now + 500)
    sim.crash(node)
    sim.run(sim.now + downMs)
    sim.restart(node)
    sim.run(() => groups.every(group => statusOn(sim, node, group)?.votes === true))
    sim.run(sim.now + 500)
  }
  expect(writes).toBeGreaterThan(1_000)
  return longestMs
}

test('[PX29] while nodes restart in turn, requests wait for hundreds of milliseconds at most', () => {
  const waits = Array.from({ length: 8 }, (_, seed) => restartInTurn(seed + 1))
  expect(Math.max(...waits), waits.join(', ')).toBeLessThan(400)
}, 240_000)
