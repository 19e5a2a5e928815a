import type { SessionRequest } from '@synod/actors'
import { gateway, type Reply } from '@synod/cluster/node/gateway.fixture.ts'
import { type Json, toText } from '@synod/runtime/protocol'
import { expect, onTestFinished, test, vi } from 'vitest'
import { encodeRow } from '../model/actors/row-encoding.ts'
import { rawWriteGuard } from './loss.ts'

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

const reject = {}
const warn = { 'Synod-On-Loss': 'warn' }
const keyed = { 'Idempotency-Key': 'a' }

test.each([
  ['a concurrent timer is reported', [withTimer], warn, 200, 'dropped the timer remind'],
  ['a concurrent timer is protected', [withTimer], reject, 409, 'would drop the timer remind'],
  ['a harmless conflict is retried', [{ state: { a: 1 } }], reject, 200, '"version":3}'],
  ['a busy actor causes no new error', Array(9).fill(withTimer), warn, 200, 'dropped the timer remind'],
  ['a busy actor is never overwritten unchecked', Array(9).fill({ state: {} }), reject, 409, 'kept changing'],
  ['a warning records no conflict for its key', [withTimer], { ...keyed, ...warn }, 200, '"version":3}'],
  ['a harmless write can have a key', [], keyed, 200, '"version":2}'],
  ['a key does not disable the protection', [withTimer], keyed, 409, 'new Idempotency-Key'],
])('%s', async (_, concurrent, headers, status, text) => {
  expect(await put(concurrent, headers)).toEqual({
    status,
    isWritten: status === 200,
    text: expect.stringContaining(text),
  })
})

test('with reject, all attempts share the deadline of the request', async () => {
  const deadlines: number[] = []
  await put([{ state: { a: 1 } }], reject, request => {
    deadlines.push((request as { deadlineMs: number }).deadlineMs)
    vi.advanceTimersByTime(100)
  })
  expect(deadlines.map(ms => Number(deadlines[0]) - ms)).toEqual([0, 100, 200, 300])
})

test('on a slow disk, a conflict does not use up the deadline of a write that only warns', async () => {
  const deadlines: number[] = []
  const result = await put(Array(9).fill(withTimer), warn, request => {
    if (request.type !== 'transact') return
    deadlines.push(request.deadlineMs as number)
    vi.advanceTimersByTime(0.6 * Number(deadlines[0]))
  })
  expect(result).toMatchObject({ status: 200, isWritten: true })
  expect(deadlines).toEqual([deadlines[0], deadlines[0]])
})

test('with reject, no write is sent after the deadline', async () => {
  const result = await put([], reject, () => vi.advanceTimersByTime(600_000))
  expect(result).toMatchObject({ status: 503, isWritten: false })
})

const textRow = { $text: toText({ at: new Date(0) }) as string }
const tree = encodeRow({ state: { at: new Date(0) } as never })
const [path, place] = ['/kv/app/ann%2Fwallets', { keyspace: 'app', key: 'ann/wallets' }]

/** A gateway whose session finds this row, and commits every transaction. */
function gatewayOf(row: { value: unknown; version: number }) {
  const found = row as { value: Json; version: number }
  const requests: SessionRequest[] = []
  const { app, node } = gateway((request: SessionRequest): Reply => {
    requests.push(request)
    if (request.type === 'scan')
      return { type: 'scanned', status: 'ok', entries: [{ key: place.key, ...found }], more: false }
    if (request.type !== 'transact') return { type: 'read', status: 'ok', values: [found] }
    const results = request.operations.map(({ op }) => (op === 'get' ? found : { version: 2 }))
    return {
      type: 'transacted',
      id: { session: 's', sequence: 1 },
      outcome: { status: 'committed', results },
    }
  })
  Object.assign(node, { rawWriteGuard: () => rawWriteGuard })
  const ask = async (url: string, body?: object, headers = {}): Promise<unknown> =>
    (await app.request(url, body && { method: 'POST', headers, body: JSON.stringify(body) })).json()
  return { ask, requests }
}

test('[VL11] reads and the check for data loss see a text as its tree', async () => {
  const { ask } = gatewayOf({ value: textRow, version: 1 })
  expect(await ask(path)).toEqual({ value: tree, version: 1 })
  expect(await ask('/kv/app')).toMatchObject({ entries: [{ value: tree }] })
  expect(await ask('/tx', { operations: [{ op: 'get', ...place }] })).toMatchObject({
    results: [{ value: tree }],
  })
  expect(await ask(`${path}/cas`, { expect: tree, value: tree })).toEqual({ swapped: true })
  expect(await ask(`${path}/cas`, { expect: tree, value: { state: {} } })).toMatchObject({
    detail: expect.stringContaining('the types of its dates'),
  })
})

test('[VL11] a check needs no read, so its retry has the same operations after the row has changed its form', async () => {
  const row = { value: textRow as unknown, version: 1 }
  const { ask, requests } = gatewayOf(row)
  const check = { op: 'check', ...place, equals: tree }
  await ask('/tx', { operations: [check] }, keyed)
  row.value = tree
  await ask('/tx', { operations: [check] }, keyed)
  const { id } = requests[0] as { id?: object }
  const sent = { type: 'transact', id, operations: [{ op: 'check', exists: false }, check] }
  expect(requests).toMatchObject([sent, sent])
})
