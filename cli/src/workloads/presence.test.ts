import { afterEach, expect, test } from 'vitest'
import { Presence } from './presence.ts'

const setup = {
  users: 2,
  keys: 0,
  orders: 0,
  prefix: '',
  create: false,
  history: undefined,
  admin: undefined,
}
let presence: Presence
afterEach(() => presence.close())

function missing(...milliseconds: readonly number[]): Presence {
  presence = new Presence({ ...setup, nodes: [{ id: 'n1', url: 'http://127.0.0.1:1' }] })
  presence.begun.read = 100
  presence.reportedMs = 900
  for (const ms of milliseconds) presence.missed.record(ms * 1_000)
  return presence
}

test('reads that missed a write are a violation only where that is promised not to happen', () => {
  const weak = missing(4, 8, 20).staleness(false)
  expect(weak).toMatchObject({
    verdict: 'ok',
    evidence: { reads: 100, missed: 3, maxMs: expect.closeTo(20, 1), reportedMs: 900 },
  })
  expect(weak.detail).toMatch(/^3 of 100 reads \(3.0%\) missed .* max 20 ms; .* up to 900 ms$/)
  expect(presence.staleness(true).verdict).toBe('violated')
})

test('a run without old values says so', () => {
  expect(missing().staleness(true)).toMatchObject({
    verdict: 'ok',
    detail: expect.stringMatching(/^none of 100 reads missed a completed write/),
  })
})
