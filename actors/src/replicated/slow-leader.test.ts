/** Groups with one slow member, in virtual time. */
import { address, nodeId } from '@synod/runtime/protocol'
import { Simulation } from '@synod/runtime/simulation'
import { describe, expect, test } from 'vitest'
import { nodeActors } from '../placement.ts'
import type { SessionRequest } from '../sessions/messages.ts'
import { initialMap } from '../sharding/initial-map.ts'

const nodes = ['n1', 'n2', 'n3'].map(nodeId)
const key = { keyspace: 'kv', key: 'k' } as const
const write: SessionRequest = {
  type: 'transact',
  operations: [{ op: 'add', ...key, amount: 1, initial: 0 }],
  deadlineMs: 60_000,
}
const read: SessionRequest = { type: 'read', keys: [{ keyspace: 'kv', key: 'other' }], deadlineMs: 60_000 }

/** One group under a steady load from its last node. */
function loaded(replication: string, tuning = {}) {
  const map = initialMap({ nodes, keyspaces: { kv: { shards: 1, replicas: 3, replication } } })
  const group = map.keyspaces.kv?.shards[0]?.group as string
  const preferred = map.groups[group]?.preferred as string
  const [, client = ''] = nodes.filter(node => node !== preferred)
  const leaders: string[] = []
  const causes: unknown[] = []
  const sim = new Simulation({
    seed: 1,
    nodes,
    observer: {
      note(actor, name, attributes) {
        if (attributes.group !== group) return
        if (name === 'leads') leaders.push(actor.split('/')[0] as string)
        if (name === 'hands over') causes.push(attributes.slow)
      },
    },
  })
  for (const node of nodes) for (const actor of nodeActors({ node, map, tuning })) sim.place(node, actor)
  const slowest = { write: 0, read: 0 }
  const repeat = (kind: 'write' | 'read'): void => {
    const beganMs = sim.now
    sim.ask(client, address(nodeId(client), 'session', 'main'), { write, read }[kind], 60_000, answer => {
      expect(JSON.stringify(answer)).toMatch(/"status":"(committed|ok)"/)
      slowest[kind] = Math.max(slowest[kind], sim.now - beganMs)
      sim.after(50, () => repeat(kind))
    })
  }
  sim.run(1_000)
  repeat('write')
  repeat('read')
  sim.run(2_000)
  return {
    ...{ sim, preferred, causes },
    /** The new leaders and the slowest calls in this time. */
    run(ms: number) {
      leaders.length = 0
      Object.assign(slowest, { write: 0, read: 0 })
      sim.run(sim.now + ms)
      return { leaders: [...leaders], ...slowest }
    },
  }
}

describe.each(['paxos', 'vr'])('%s', replication => {
  test('[PX60, VR30, RP73] no call waits for the disk of the leader, also during checkpoints', () => {
    const { sim, preferred, run } = loaded(replication, { flushSlots: 4 })
    sim.slowDisk(preferred, 400)
    const { leaders, write, read } = run(1_500)
    expect(leaders).toEqual([])
    expect(Math.min(write, read)).toBeGreaterThan(0)
    expect(Math.max(write, read)).toBeLessThan(100)
  })

  test('[PX60, PX61, VR30] if all disks are slow, reads stay fast and leadership stays', () => {
    const { sim, run } = loaded(replication)
    for (const [at, node] of nodes.entries()) sim.slowDisk(node, 160 + 30 * at)
    const { leaders, write, read } = run(20_000)
    expect([leaders, write > 160, read > 0]).toEqual([[], true, true])
    expect(read).toBeLessThan(50)
  })

  test.each([120, 30_000])(
    '[PX61, PX62, VR31] a leader whose commits take %i ms hands over until it has recovered',
    ms => {
      const { sim, preferred, causes, run } = loaded(replication)
      sim.slowDisk(preferred, ms)
      const { leaders, write } = run(25_000)
      expect([leaders.length, leaders.includes(preferred), causes]).toEqual([1, false, ['disk']])
      expect(write).toBeLessThan(600)
      sim.slowDisk(preferred, 0)
      expect(run(10_000).leaders).toEqual([])
      expect(run(15_000).leaders).toEqual([preferred])
    },
  )

  test.each(['all', 'half'])(
    '[PX63, VR32] the group elects a leader and commits while %s of its remaining disks take 2.5 s',
    which => {
      const { sim, preferred, run } = loaded(replication)
      const [other = ''] = nodes.filter(node => node !== preferred)
      for (const node of which === 'all' ? nodes : [other]) sim.slowDisk(node, 2_500)
      sim.crash(preferred)
      run(40_000)
      const { leaders, write } = run(20_000)
      expect([leaders, write > 2_000]).toEqual([[], true])
    },
  )

  test('[PX61, VR31] a leader with a stalled disk hands over to a member with a slow event loop', () => {
    const { sim, preferred, causes, run } = loaded(replication)
    for (const [at, node] of nodes.filter(node => node !== preferred).entries()) {
      for (let pause = 0; pause < 50; pause++) sim.after(900 * pause + 450 * at, () => sim.pause(node, 145))
    }
    run(20_000)
    sim.slowDisk(preferred, 60_000)
    const { leaders } = run(20_000)
    expect([leaders.length, causes]).toEqual([1, ['disk']])
  })

  test('[PX62, VR31] a member that blocks every 6 s causes one leader change', () => {
    const { sim, preferred, run } = loaded(replication)
    for (let pause = 0; pause < 7; pause++) sim.after(6_000 * pause, () => sim.pause(preferred, 1_200))
    expect(run(42_000).leaders).toHaveLength(1)
    expect(run(30_000).leaders).toEqual([preferred])
  })

  test('[PX61, VR31] leadership leaves a member with frequent short pauses, and stays away', () => {
    const { sim, preferred, causes, run } = loaded(replication)
    for (let pause = 0; pause < 40; pause++) sim.after(470 * pause, () => sim.pause(preferred, 145))
    expect(run(20_000).leaders).toHaveLength(1)
    // VR reacts at once when the simulator reports the paused node as unreachable.
    if (replication === 'paxos') expect(causes).toEqual(['event loop'])
  })
})
