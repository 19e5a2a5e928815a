import type { SessionRequest } from '@synod/actors'
import type { Json } from '@synod/runtime/protocol'
import { expect, onTestFinished, test, vi } from 'vitest'
import { rawWriteGuard } from '../../app/inspection/loss.ts'
import { gateway, type Reply } from '../gateway.fixture.ts'

const withTimer = { state: {}, timers: { remind: 1 } }

/** Overwrites an actor. After each read of the guard, a call commits the next of the `concurrent` rows. */
async function put(
  concurrent: Json[],
  headers: Record<string, string>,
  onRequest?: (request: SessionRequest) => void,
) {
  vi.useFakeTimers({ toFake: ['performance'] })
  onTestFinished(() => void vi.useRealTimers())
  let row = { value: { state: {} } as Json, version: 1 }
  let isWritten = false
  const { app, node } = gateway((request: SessionRequest): Reply => {
    onRequest?.(request)
    if (request.type !== 'transact') {
      const values = [row]
      const value = concurrent.shift()
      if (value !== undefined) row = { value, version: row.version + 1 }
      return { type: 'read', status: 'ok', values }
    }
    const { operations } = request
    isWritten = operations.every(one => !('version' in one) || one.version === row.version)
    return {
      type: 'transacted',
      id: { session: 's', sequence: 1 },
      outcome: isWritten
        ? { status: 'committed', results: operations.map(() => ({ version: row.version + 1 })) }
        : { status: 'refused', reason: 'checkFailed', operation: 0, detail: 'another version' },
    }
  })
  Object.assign(node, { rawWriteGuard: () => rawWriteGuard })
  const response = await app.request('/kv/app/ann%2Fwallets', {
    method: 'PUT',
    headers,
    body: '{"state":{}}',
  })
  return { status: response.status, isWritten, text: await response.text() }
}

const reject = { 'Synod-On-Loss': 'reject' }
const keyed = { 'Idempotency-Key': 'a' }

test.each([
  ['a concurrent timer is reported', [withTimer], {}, 200, 'dropped the timer remind'],
  ['a concurrent timer is protected', [withTimer], reject, 409, 'would drop the timer remind'],
  ['a harmless conflict is retried', [{ state: { a: 1 } }], reject, 200, '"version":3}'],
  ['a busy actor causes no new error', Array(9).fill(withTimer), {}, 200, 'dropped the timer remind'],
  ['a busy actor is never overwritten unchecked', Array(9).fill({ state: {} }), reject, 409, 'kept changing'],
  ['no conflict is recorded for an idempotency key', [withTimer], keyed, 200, '"version":3}'],
  ['an idempotency key cannot disable the rejection', [], { ...keyed, ...reject }, 400, 'cannot be combined'],
])('[DA7] %s', async (_, concurrent, headers, status, text) => {
  expect(await put(concurrent, headers)).toEqual({
    status,
    isWritten: status === 200,
    text: expect.stringContaining(text),
  })
})

test('[DA7] with reject, all attempts share the deadline of the request', async () => {
  const deadlines: number[] = []
  await put([{ state: { a: 1 } }], reject, request => {
    deadlines.push((request as { deadlineMs: number }).deadlineMs)
    vi.advanceTimersByTime(100)
  })
  expect(deadlines.map(ms => Number(deadlines[0]) - ms)).toEqual([0, 100, 200, 300])
})

test('[DA7] on a slow disk, a conflict does not use up the deadline of a write that only warns', async () => {
  const deadlines: number[] = []
  const result = await put(Array(9).fill(withTimer), {}, request => {
    if (request.type !== 'transact') return
    deadlines.push(request.deadlineMs as number)
    vi.advanceTimersByTime(0.6 * Number(deadlines[0]))
  })
  expect(result).toMatchObject({ status: 200, isWritten: true })
  expect(deadlines).toEqual([deadlines[0], deadlines[0]])
})

test('[DA7] with reject, no write is sent after the deadline', async () => {
  const result = await put([], reject, () => vi.advanceTimersByTime(600_000))
  expect(result).toMatchObject({ status: 503, isWritten: false })
})
