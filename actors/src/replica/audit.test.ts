import { expect, test } from 'vitest'
import { finished } from '../replicated/store/walk.ts'
import { auditAt, auditInSteps, expireAudit, landmarksOf, onAudit } from './audit.ts'
import { listMachine } from './list-machine.fixture.ts'
import { decided, list, type Replica, settle, slot } from './replica.fixture.ts'

/** A member with more rows than one step counts. */
function large(): Replica {
  const replica = list()
  const ids = Array.from({ length: 1_200 }, (_, at) => `id ${at}`)
  decided(replica, 1, [slot(...ids)])
  return replica
}

test('an audit in steps pauses, and counts the same as one at once', () => {
  const { state } = large()
  const walk = auditInSteps(state, listMachine)
  let pauses = 0
  let step = walk.next()
  for (; step.done !== true; step = walk.next()) pauses++
  expect(pauses).toBeGreaterThanOrEqual(2)
  expect(step.value).toEqual(onAudit(state, listMachine, { type: 'group.audit' }))
  expect(step.value.stateHash).toMatch(/^[0-9a-f]{16}$/)
})

test.each<[string, (replica: Replica) => unknown]>([
  ['a command', replica => decided(replica, 2, [slot('another')])],
  ['a flush', replica => [replica.timer('tick'), replica.timer('tick'), settle(replica)]],
])('after %s between its steps, an audit still describes the slot at which it started', (_what, change) => {
  const replica = large()
  const before = finished(auditInSteps(replica.state, listMachine))
  const walk = auditInSteps(replica.state, listMachine)
  walk.next()
  change(replica)
  expect(finished(walk)).toEqual(before)
})

test('a member that has just started tells the digest of its last slot', () => {
  const replica = list()
  decided(replica, 1, [slot('a')])
  replica.timer('tick')
  settle(replica)
  const { digest } = replica.state.host
  replica.restart()
  expect(landmarksOf(replica.state)).toEqual({ 1: digest })
})

test('members that are up to 256 slots apart remember the digest of a common slot', () => {
  const [near, far] = [list(), list()]
  const slots = Array.from({ length: 600 }, (_, at) => slot(`${at}`))
  decided(far, 1, slots.slice(0, 300))
  decided(near, 1, slots.slice(0, 300))
  const behind = landmarksOf(far.state)
  for (let applied = 301; applied <= 556; applied++) {
    decided(near, applied, slots.slice(applied - 1, applied))
    const ahead = landmarksOf(near.state)
    const common = Object.keys(ahead).filter(name => name in behind)
    expect(common, `at slot ${applied}`).not.toEqual([])
    for (const name of common) expect(ahead[Number(name)]).toBe(behind[Number(name)])
  }
  expect(Object.keys(landmarksOf(near.state)).length).toBeLessThanOrEqual(10)
})

test('the state of a requested slot is hashed although later slots arrive with it', () => {
  const [busy, idle] = [large(), large()]
  onAudit(busy.state, listMachine, { type: 'group.audit', captureAt: 2 })
  expect(auditAt(busy.state, 2).isPending).toBe(true)
  decided(idle, 2, [slot('a')])
  decided(busy, 2, [slot('a'), slot('b')])
  const { walk, isPending } = auditAt(busy.state, 2)
  onAudit(busy.state, listMachine, { type: 'group.audit', release: 2 })
  walk.next()
  decided(busy, 4, [slot('c')])
  const { stateHash } = finished(auditInSteps(idle.state, listMachine))
  expect(finished(walk)).toMatchObject({ applied: 2, stateHash })
  expect([isPending, busy.state.auditPoint]).toEqual([false, undefined])
})

test('a replica that is past the requested slot reports no state hash', () => {
  const { state } = large()
  onAudit(state, listMachine, { type: 'group.audit', captureAt: 0 })
  const { walk, isPending } = auditAt(state, 0)
  expect([isPending, finished(walk)]).toMatchObject([false, { applied: 1, stateHash: null }])
})

test('a query does not scan a large state in one event', () => {
  const replica = list()
  decided(replica, 1, [slot(...Array.from({ length: 20_001 }, (_, at) => `${at}`))])
  expect(onAudit(replica.state, listMachine, { type: 'group.audit' })).toMatchObject({
    applied: 1,
    stateHash: null,
  })
})

test.each(['finished', 'cancelled', 'closed', 'replaced', 'expired'])('a %s audit holds no snapshot', end => {
  const { state } = large()
  onAudit(state, listMachine, { type: 'group.audit', captureAt: 1 })
  const rows = state.auditPoint?.rows
  expireAudit(state)
  expect(rows?.isClosed).toBe(false)
  if (end === 'replaced') onAudit(state, listMachine, { type: 'group.audit', captureAt: 2 })
  else if (end === 'expired') {
    state.clock.now = { ...state.clock.now, monotonicMs: state.clock.now.monotonicMs + 10_000 }
    expireAudit(state)
  } else {
    const { walk } = auditAt(state, 1)
    walk.next()
    if (end === 'closed') rows?.release()
    if (end === 'cancelled') walk.return(undefined as never)
    else expect(finished(walk).stateHash === null).toBe(end === 'closed')
  }
  expect(rows?.isClosed).toBe(true)
})
