/** Whole transfers in the simulator: slow links, interruptions and corrupt senders. */
import { actorOf, nodeId } from '@synod/runtime/protocol'
import { Simulation } from '@synod/runtime/simulation'
import { expect, test } from 'vitest'
import { at, groupOf } from '../../replicated/group.fixture.ts'
import type { StateMachine } from '../../replicated/state-machine.ts'
import { StoreReader } from '../../replicated/store/store.ts'
import { groupActors } from '../../replications.ts'
import type { ReplicaState } from '../state.ts'

interface Fill {
  readonly prefix: string
  readonly rows: number
  readonly bytes: number
}

const ignore = (): undefined => undefined
const machine: StateMachine = {
  name: 'fill',
  tables: ['t'],
  diskTables: ['t'],
  apply(store, command) {
    const { prefix, rows, bytes } = command as Fill
    for (let row = 0; row < rows; row++) store.put(`t/${prefix}${row}`, 'x'.repeat(bytes))
    return null
  },
  leader: {
    start: () => ({}),
    receive: (_state, _seat, event, out) => void (event.kind === 'request' && out.propose(event.message)),
    applied: ignore,
    confirmed: ignore,
    stop: ignore,
    refuse: ignore,
    describe: () => null,
  },
}

/** n3 is down, and has missed `dataBytes` that are no longer in any log. The round-trip time is 70 ms. */
function lagging({ protocol = 'paxos', bytesPerMs = 125, rows = 50, dataBytes = 1_000_000 } = {}) {
  const notes: string[] = []
  const sim = new Simulation({
    seed: 1,
    nodes: ['n1', 'n2', 'n3'],
    network: { bytesPerMs, minDelayMs: 35, maxDelayMs: 35 },
    observer: { note: (actor, name) => notes.push(`${actor.slice(0, 2)} ${name}`) },
  })
  const config = { group: { ...groupOf(3).group, protocol }, tuning: { tailSlots: 0, flushMs: 500 } }
  for (const node of sim.nodes) {
    for (const actor of groupActors(config, machine)) sim.place(node, actor)
  }
  const state = (node: string): ReplicaState => sim.state(at(node, 'learner')) as ReplicaState
  const run = (ms: number): void => sim.run(sim.now + ms)
  /** Returns the time until the leader has applied it. */
  const write = (fill: Fill): number => {
    const [startMs, { index }] = [sim.now, state('n1').host]
    sim.ask('n1', at('n1', 'learner'), { type: 'fill', ...fill }, 1_000, ignore)
    sim.run(() => state('n1').host.index > index)
    return sim.now - startMs
  }
  sim.run(() => state('n1')?.side !== undefined && state('n3')?.host.applied > 0)
  sim.crash('n3')
  write({ prefix: 'a', rows, bytes: dataBytes / rows })
  sim.run(() => ['n1', 'n2'].every(node => state(node).base === state('n1').host.applied))
  const received = (): number => state('n3')?.incoming?.staging?.bytes ?? 0
  const isInstalled = (): boolean => notes.includes('n3 installed a snapshot')
  const traffic = (): number => sim.network.sentBytes({ to: nodeId('n3') }) / dataBytes
  return { sim, notes, state, run, write, received, isInstalled, traffic }
}

test.each([
  { protocol: 'paxos', bytesPerMs: 2_000, dataBytes: 6_000_000, rows: 100 },
  { protocol: 'vr', bytesPerMs: 125, dataBytes: 1_200_000, rows: 1 },
  { protocol: 'paxos', bytesPerMs: 125, dataBytes: 1_200_000, rows: 1 },
])('[RP30] one snapshot fills the link, while commits that need this link continue: %o', options => {
  const { sim, notes, state, run, write, isInstalled, traffic } = lagging(options)
  sim.restart('n3')
  sim.run(() => state('n3')?.incoming?.staging !== undefined)
  // A VR backup acknowledges nothing until it has caught up.
  if (options.protocol === 'paxos') sim.crash('n2')
  const startMs = sim.now
  while (!isInstalled()) expect(write({ prefix: 'b', rows: 1, bytes: 10 })).toBeLessThan(400)
  expect(sim.now - startMs).toBeLessThan((1.2 * options.dataBytes) / options.bytesPerMs + 1_000)
  run(1_500)
  expect(traffic()).toBeLessThan(1.15)
  expect(state('n3').host.digest).toBe(state('n1').host.digest)
  expect(notes.filter(note => /installed|lost the lead/.test(note))).toHaveLength(1)
})

const interruptions: Record<string, (sim: Simulation) => void> = {
  'a partition of 40 seconds': sim => {
    sim.partition(['n3'], ['n1', 'n2'])
    sim.after(40_000, () => sim.heal())
  },
  'a pause of 40 seconds': sim => sim.pause('n3', 40_000),
  'a restart of the receiver': sim => {
    sim.crash('n3')
    sim.restart('n3')
  },
}

test.each(Object.entries(interruptions))('[RP31, RP34] a transfer resumes after %s', (_, interrupt) => {
  const { sim, state, received, isInstalled, traffic } = lagging({ bytesPerMs: 500, dataBytes: 2_000_000 })
  sim.restart('n3')
  sim.run(() => received() > 1_500_000)
  interrupt(sim)
  sim.run(isInstalled)
  expect(traffic()).toBeLessThan(1.3)
  expect(state('n3').host.store.size).toBe(50)
})

test('[RP33] a sender with a stale block rebuilds, and another member sends', () => {
  const { sim, notes, state, run, write, isInstalled } = lagging({ dataBytes: 50_000 })
  sim
    .storage('n1')
    .files(actorOf(at('n1', 'learner')))
    .dropWrites('1', 'dt/a0')
  write({ prefix: 'a', rows: 1, bytes: 3 })
  run(1_500)
  sim.restart('n3')
  sim.run(isInstalled)
  expect(new StoreReader(state('n3').host.store).get('t/a0')).toBe('xxx')
  expect(notes).toContain('n1 state file corrupt')
  sim.run(() => notes.includes('n1 state rebuilt'))
})
