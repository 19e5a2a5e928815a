import { afterEach, expect, test, vi } from 'vitest'
import { clientOver } from './client.ts'
import type { Transport } from './connection.ts'
import { followSession } from './index.ts'
import type { ClientControl } from './types.ts'

afterEach(() => void vi.useRealTimers())

type Client = ClientControl & { save(): Promise<unknown> }

/** A server that asks for a retry of every mutation. */
const open: Transport['open'] = (_hello, onText) => {
  const reply = (message: object): void => queueMicrotask(() => onText(JSON.stringify(message)))
  const limits = { maxMessageBytes: 1_000, maxMutations: 1, keysExpireAt: 1 }
  reply({ type: 'welcome', user: 'ann', atMs: 0, ...limits })
  return { send: text => reply({ type: 'retry', key: JSON.parse(text).key, isInDoubt: false }), close() {} }
}

test('a closed client leaves no timer, although a mutation was waiting for its retry', async () => {
  vi.useFakeTimers()
  const client = clientOver({ open }, {}) as unknown as Client
  const saved = client.save().catch(error => error.code)
  await vi.advanceTimersByTimeAsync(0)
  // Those of the connection, of the timeout and of the retry.
  expect(vi.getTimerCount()).toBe(3)
  client.$close()
  expect([await saved, vi.getTimerCount()]).toEqual(['CLOSED', 0])
})

test('the retries of followSession do not keep Node.js alive', () => {
  const timers = (): number => process.getActiveResourcesInfo().filter(name => name === 'Timeout').length
  const listen = vi.fn()
  const notify = vi.fn()
  Object(followSession(clientOver({ open }, {}))).getActions(undefined, {
    atoms: { session: { listen } },
    notify,
  })
  const before = timers()
  listen.mock.lastCall?.[0]({ error: new Error('offline') })
  expect(timers()).toBe(before)
  return expect.poll(() => notify.mock.calls.length).toBe(1)
})

test('an invalid timeoutMs is named with its type', () => {
  expect(() => clientOver({ open }, { timeoutMs: '500' as never })).toThrow('timeoutMs is 500 (string)')
})
