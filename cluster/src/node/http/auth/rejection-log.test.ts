import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { RejectionLog } from './rejection-log.ts'
import { generateToken } from './token-verifier.ts'

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] }))
afterEach(() => void vi.useRealTimers())

function server() {
  const entries: Record<string, unknown>[] = []
  const log = new RejectionLog(
    () => new Set(['web']),
    (_level, _message, fields) => entries.push({ ...fields }),
  )
  const reject = (url: string, tokenName?: string, status = 401) =>
    log.record({ method: 'PUT', url, headers: {}, socket: { remoteAddress: '::1' } } as never, {
      status,
      tokenName,
    })
  const total = () => entries.reduce((sum, { count }) => sum + Number(count), 0)
  return { log, entries, reject, total }
}

test('an entry contains no token, key or query', () => {
  const { entries, reject } = server()
  for (const url of [`/admin/tokens/${generateToken()}`, '/kv/users/ann', '/enter?pass=a', 'x'.repeat(9_000)])
    reject(url)
  reject('/unavailable', undefined, 503)
  expect(entries.map(({ action }) => action)).toEqual([
    'PUT /admin/tokens/[redacted]',
    'PUT /kv/users',
    'PUT /enter',
    'PUT '.padEnd(200, 'x'),
  ])
})

test('a day-long flood writes few entries, counts every request, and hides no other token', () => {
  const { entries, reject, total } = server()
  for (let at = 0; at < 17_280; at++) {
    reject(`/${at}`)
    vi.advanceTimersByTime(5_000)
  }
  reject('/', 'web')
  expect(entries.at(-1)).toMatchObject({ tokenName: 'web', count: 1 })
  vi.advanceTimersByTime(86_400_000)
  expect(entries.length).toBeLessThan(45)
  expect(total()).toBe(17_281)
  reject('/')
  reject('/')
  expect(total()).toBe(17_283)
})

test('entries and labels are bounded for any number of tokens', () => {
  const { log, entries, reject, total } = server()
  for (let at = 0; at < 1_000; at++) reject('/', `t${at}`)
  log.flush()
  expect([entries.length, total()]).toEqual([43, 1_000])
  expect(log.metrics()[1]?.samples).toEqual([{ labels: { token: 'web' }, value: 0 }])
})
