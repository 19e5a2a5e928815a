/** The frames between three simulated nodes. Each one wakes a process, which costs more than the messages in it. */
import { address, type NodeId, nodeId } from '@synod/runtime/protocol'
import { Simulation } from '@synod/runtime/simulation'
import { expect, test, vi } from 'vitest'
import { nodeActors } from './placement.ts'
import { initialMap } from './sharding/initial-map.ts'

const nodes = ['n1', 'n2', 'n3'].map(nodeId)
const map = initialMap({ nodes, keyspaces: { kv: { shards: 1, replicas: 3 } } })

function idleCluster(slowsWhenIdle = true, seed = 1): Simulation {
  const sim = new Simulation({ seed, nodes })
  for (const node of nodes)
    for (const actor of nodeActors({ node, map, tuning: { slowsWhenIdle } })) sim.place(node, actor)
  sim.run(5_000)
  return sim
}

function read(sim: Simulation, node: NodeId): void {
  const done = vi.fn()
  const request = { type: 'read', keys: [{ keyspace: 'kv', key: 'a' }], deadlineMs: 5_000 }
  sim.ask(node, address(node, 'session', 'main'), request, 6_000, done)
  sim.run(() => done.mock.calls.length > 0)
  expect(done.mock.calls).toMatchObject([[{ result: { status: 'ok' } }]])
}

function framesOf(sim: Simulation, work: () => void): number {
  const send = vi.spyOn(sim.network, 'send')
  work()
  return send.mock.calls.filter(([, , { kind }]) => kind === 'turn').length
}

test.each(nodes)(
  '[PX65, PX66] a linearizable read through %s takes at most 2.2 frames, with the heartbeats',
  node => {
    const sim = idleCluster()
    const frames = framesOf(sim, () => {
      for (let count = 0; count < 200; count++) read(sim, node)
    })
    expect(frames / 200).toBeLessThanOrEqual(2.2)
  },
)

test('[PX67] two idle groups send at most 40 frames per second', () => {
  const sim = idleCluster()
  expect(framesOf(sim, () => sim.run(sim.now + 10_000))).toBeLessThanOrEqual(400)
})

test.each(nodes)('[PX67] a read through %s each second costs no further heartbeats', node => {
  const sim = idleCluster()
  const endMs = sim.now + 10_000
  const frames = framesOf(sim, () => {
    for (let atMs = sim.now + 1_000; atMs <= endMs; atMs += 1_000) {
      read(sim, node)
      sim.run(atMs)
    }
  })
  expect(frames).toBeLessThanOrEqual(400 + 10 * 4)
})

test('[PX67] an idle group replaces a silent leader no later than with all heartbeats', () => {
  const leader = map.groups['kv.0']?.preferred as NodeId
  const followers = nodes.filter(node => node !== leader)
  const totalMs = (slowsWhenIdle: boolean) => {
    let sum = 0
    for (let seed = 1; seed <= 20; seed++) {
      const sim = idleCluster(slowsWhenIdle, seed)
      sim.run(sim.now + 10 * seed)
      const cutMs = sim.now
      for (const node of followers) sim.network.cut(leader, node)
      sim.run(() =>
        followers.some(
          node =>
            (sim.state(address(node, 'proposer', 'kv.0')) as { phase: { name: string } }).phase.name ===
            'leading',
        ),
      )
      sum += sim.now - cutMs
    }
    return sum
  }
  expect(totalMs(true)).toBeLessThanOrEqual(totalMs(false))
})
