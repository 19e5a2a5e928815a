import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import { RemoteTokens } from './remote-tokens.ts'
import { hashToken } from './token-verifier.ts'

test('a fetched table never goes back, except to that of a restored cluster', async () => {
  let copy: object | undefined
  const server = createServer((_, response) =>
    copy ? response.end(JSON.stringify(copy)) : response.destroy(),
  )
  await once(server.listen(0, '127.0.0.1'), 'listening')
  vi.useFakeTimers({ toFake: ['performance'] })
  onTestFinished(() => {
    vi.useRealTimers()
    server.close()
  })
  const remote = new RemoteTokens(
    () => [`http://127.0.0.1:${(server.address() as AddressInfo).port}`],
    () => 'admin',
  )
  const tokens = ['metrics', 'viewer'].map(role => ({ name: role, role, hash: hashToken(role) }))
  const statuses = async (table?: object, clusterId = 'first') => {
    copy = table && { clusterId, isConfirmed: true, table }
    vi.advanceTimersByTime(1_000)
    await remote.refresh()
    return tokens.map(({ role }) => ({ status: 200, ...remote.verify(role) }).status)
  }
  expect(await statuses({ version: 1, tokens })).toEqual([200, 200])
  expect(await statuses()).toEqual([200, 503])
  expect(await statuses({ version: 2, tokens: tokens.slice(0, 1) })).toEqual([200, 401])
  expect(await statuses({ version: 1, tokens })).toEqual([200, 401])
  expect(await statuses({ version: 0, tokens: [] }, 'restored')).toEqual([401, 401])
})
