import { expect, test } from 'vitest'
import { mutation, PublicError, rateLimit, Unavailable } from '../index.ts'
import { Lot, playLive, sleep } from './live.fixture.ts'

const Raising = rateLimit({ name: 'raising', count: 2, perMs: 60_000 })
const api = {
  raise: mutation({ limit: Raising, run: (tx, { user }) => tx.get(Lot, 'a').raise(user) }),
  guess: mutation({ limit: Raising, run: () => Promise.reject(new PublicError('wrong')) }),
}
const actors = [Lot, Raising]

test('[RT3] a failed mutation refunds nothing, and the limit holds for a user across servers', () =>
  playLive(
    api,
    async ({ connect }) => {
      const [[first], [second], [other]] = [connect(0), connect(3), connect(1, { token: 'bob' })]
      await expect(first.guess()).rejects.toThrow('wrong')
      expect(await second.raise()).toBe(1)
      const refusal = await first.raise().catch(error => error)
      expect(refusal).toMatchObject({
        code: 'LIMIT_EXCEEDED',
        message: 'too many calls of raise: try again in 60 s',
      })
      expect(await other.raise()).toBe(2)
      await sleep(refusal.retryAfterMs)
      expect(await first.raise()).toBe(3)
    },
    { actors },
  ))

test('[RT3] a repeat of a mutation that has committed gets its result, although no grant is left', () =>
  playLive(
    api,
    async ({ connect, apps }) => {
      const [client, network] = connect(0)
      await client.raise()
      let isLost = false
      network.carry = async () => {
        if (isLost || (await apps[1].get(Lot, 'a').price()) < 2) return true
        isLost = true
        return false
      }
      expect([await client.raise(), isLost, network.connections]).toEqual([2, true, 2])
    },
    { actors },
  ))

test('a mutation accepts only a rate limit as its limit', () => {
  expect(() => mutation({ limit: Lot as never, run: () => 1 })).toThrow('the result of rateLimit()')
})

test('[RT3] the retries after an outage take no further grant', () => {
  let failures = 3
  const flaky = mutation({
    limit: Raising,
    run: () => (failures-- > 0 ? Promise.reject(new Unavailable('no')) : 'done'),
  })
  return playLive(
    { flaky },
    async ({ connect }) => {
      const [client] = connect()
      expect([await client.flaky(), await client.flaky()]).toEqual(['done', 'done'])
      await expect(client.flaky()).rejects.toMatchObject({ code: 'LIMIT_EXCEEDED' })
    },
    { actors },
  )
})

test('an endpoint refuses a limit that is not in actors', () =>
  playLive(api, async ({ endpoint }) => expect(() => endpoint(0)).toThrow('raising is not registered')))
