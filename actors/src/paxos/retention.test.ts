/** Log retention for members that catch up. */
import { expect, test } from 'vitest'
import { at, batch, groupOf, sent } from '../replicated/group.fixture.ts'
import type { StateMachine } from '../replicated/state-machine.ts'
import { accept, n2 } from './acceptor.fixture.ts'
import { anAcceptor, ballot } from './actors.fixture.ts'
import type { PaxosTuning } from './config.ts'
import { Network } from './network.fixture.ts'

const peer = at('n3', 'acceptor')
const slotBytes = batch('v').length

/** An acceptor that has compacted slots 1 to 8 of 10. */
function compacted(tuning: Partial<PaxosTuning> = {}) {
  const acceptor = anAcceptor({}, { config: groupOf(3, { tailSlots: 2, chunkSlots: 3, ...tuning }) })
  const writeTo = (last: number) => {
    for (let slot = acceptor.state.top + 1; slot <= last; slot++)
      acceptor.message(n2, accept(1, slot, 'v', slot))
    acceptor.message(at('n1', 'learner'), { type: 'flushed', slot: last })
    return acceptor.state.base
  }
  expect(writeTo(10)).toBe(8)
  return { acceptor, writeTo, fetch: (from: number) => acceptor.message(peer, { type: 'fetch', from }) }
}

test('[PX34] a lease follows the member that fetches, and ends when it has caught up', () => {
  const { writeTo, fetch } = compacted()
  fetch(1)
  expect(writeTo(30)).toBe(8)
  fetch(15)
  expect(writeTo(31)).toBe(14)
  fetch(30)
  expect(writeTo(40)).toBe(38)
})

test('[PX34] an expired lease frees the log in steps, without another flush', () => {
  const { acceptor, writeTo, fetch } = compacted({ trimBytes: 12 * slotBytes })
  expect(fetch(1).timers).toMatchObject([{ name: 'lease/n3' }])
  writeTo(30)
  expect(acceptor.timer('lease/n3').timers).toMatchObject([{ name: 'trim' }])
  expect(acceptor.state.base).toBe(20)
  expect(acceptor.timer('trim').timers).toEqual([])
  expect(acceptor.state.base).toBe(28)
})

test.each([{ maxRetainedBytes: 10 * slotBytes }, { maxRetainedSlots: 10 }])(
  '[PX34] a lease retains no more than %j',
  cap => {
    const { writeTo, fetch } = compacted(cap)
    fetch(1)
    expect(writeTo(30)).toBe(20)
  },
)

test('[PX40] old values leave memory, and are served from their rows, also after a restart', () => {
  const { acceptor, writeTo, fetch } = compacted({ maxResidentBytes: 4 * slotBytes })
  const resident = () => [...acceptor.state.log.keys()]
  fetch(1)
  writeTo(30)
  for (const restarts of [false, true]) {
    if (restarts) acceptor.restart()
    expect(resident()).toEqual([27, 28, 29, 30])
    expect(sent(fetch(9), 'fetched')).toMatchObject([
      { message: { pvalues: [9, 10, 11].map(slot => ({ slot, value: batch('v') })) } },
    ])
  }
  fetch(30)
  writeTo(31)
  expect(acceptor.state.eviction.bytes).toBe(0)
})

test('[PX41] a recovering acceptor does not receive the chosen part of a long log', () => {
  const { acceptor, writeTo, fetch } = compacted({ maxResidentBytes: 4 * slotBytes })
  fetch(1)
  writeTo(30)
  acceptor.message(n2, accept(1, 31, 'v', 30))
  const effects = acceptor.message(peer, { type: 'recover', nonce: 'n', incarnation: '2-x', from: 0 })
  expect(sent(effects, 'recovery')).toMatchObject([
    { message: { base: 30, logBase: 8, pvalues: [{ slot: 31 }] } },
  ])
})

test('[PX35] a member takes no snapshot while its source still serves the log', () => {
  const acceptor = anAcceptor()
  const source = at('n2', 'acceptor')
  acceptor.message(n2, { type: 'heartbeat', ballot: ballot(1, 'n2'), round: 1, chosen: 50 })
  const pvalues = [{ slot: 1, ballot: ballot(1, 'n2'), value: batch('v') }]
  acceptor.message(source, { type: 'fetched', from: 1, pvalues, vouched: 50 })
  const snapshots = (from: typeof peer) =>
    sent(acceptor.message(from, { type: 'compacted', base: 40 }), 'log.needSnapshot').length
  expect([snapshots(peer), snapshots(source)]).toEqual([0, 1])
  for (let tries = 0; tries < 10; tries++) acceptor.timer('catchUp')
  expect(snapshots(peer)).toBe(1)
})

test('[PX54] fetching waits for a checkpoint on a small disk, but not forever', () => {
  const acceptor = anAcceptor()
  const flush = (slot: number) =>
    acceptor.message(at('n1', 'learner'), { type: 'flushed', slot, retention: { freeBytes: 16 << 20 } })
  const fetchesAfter = (slot: number) => {
    const pvalues = [{ slot, ballot: ballot(1, 'n2'), value: new Uint8Array(1 << 20) }]
    return sent(acceptor.message(peer, { type: 'fetched', from: slot, pvalues, vouched: 50 }), 'fetch').length
  }
  const retries = (times: number) =>
    Array.from({ length: times }).flatMap(() => sent(acceptor.timer('catchUp'), 'fetch')).length
  flush(0)
  acceptor.message(n2, { type: 'heartbeat', ballot: ballot(1, 'n2'), round: 1, chosen: 50 })
  expect([1, 2, 3].map(fetchesAfter)).toEqual([1, 1, 0])
  expect([retries(199), retries(1), fetchesAfter(4)]).toEqual([0, 1, 0])
  flush(4)
  expect(retries(1)).toBe(1)
})

const value = 'x'.repeat(400)
const ignore = () => undefined
const machine: StateMachine = {
  name: 'fill',
  apply(store, command) {
    for (let key = 0; key < (command as { keys: number }).keys; key++) store.put(`k${key}`, value)
    return null
  },
  leader: {
    start: () => ({}),
    receive: (_state, _seat, event, out) => void (event.kind === 'message' && out.propose(event.message)),
    applied: ignore,
    confirmed: ignore,
    stop: ignore,
    refuse: ignore,
    describe: () => null,
  },
}

test.each(['wipe', 'crash'] as const)(
  '[PX34] after a %s, one snapshot suffices under writes and message loss',
  fault => {
    const tuning = {
      chunkBytes: 4_096,
      tailBytes: 8_192,
      flushSlots: 10,
      leaseMs: 2_000,
      maxResidentBytes: 2_048,
    }
    const network = new Network({ members: 3, seed: 1, machine, tuning })
    const applied = (id: string) => network.state(id, 'learner').host.applied
    const write = (times: number, keys = 1) => {
      const message = { type: 'fill', keys, value }
      for (let count = 0; count < times; count++) {
        network.send(at('n1', 'learner'), message)
        network.runUntil(network.nowMs + 50)
      }
    }
    network.runUntil(6_000)
    write(1, 1_000)
    network[fault]('n3')
    write(60)
    network.faults = { loss: 0.03, duplicate: 0, delayMs: 48 }
    network.start('n3')
    write(400)
    expect(network.notes.get('installed a snapshot')).toBe(1)
    expect(applied('n1') - applied('n3')).toBeLessThan(20)
    for (const id of ['n1', 'n2']) expect(network.state(id, 'acceptor').log.size).toBeLessThan(60)
  },
)
