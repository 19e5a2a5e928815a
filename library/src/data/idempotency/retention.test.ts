import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test, vi } from 'vitest'
import { keyIn } from '../../app.fixture.ts'
import type { App } from '../../application/application.ts'
import { simulate } from '../../hosts/simulation/simulate.ts'
import { Ledger, withService } from '../../runs/worker/sagas.fixture.ts'
import { CapacityExceeded, ResultExpired } from './model/records.ts'

const hourMs = 3_600_000
const large = 'x'.repeat(8_000)

const credit = (app: App, key: string, result = 'ok') =>
  app.once(key, tx =>
    tx
      .get(Ledger, 'a')
      .append(key)
      .then(() => result),
  )

test('[IK2] by default, a key is honoured for seven days', () =>
  simulate(
    { actors: [Ledger], seeds: 2, deadlineMs: hourMs },
    async app => {
      await credit(app, 'payment', 'first')
      await sleep((7 * 24 - 1) * hourMs)
      expect(await credit(app, 'payment', 'second')).toBe('first')
    },
    async app => {
      await sleep(2 * hourMs)
      expect(await credit(app, 'payment', 'third')).toBe('third')
    },
  ))

test('[IK2, IK3] under pressure the oldest large results expire, but no key does', () => {
  return withService(
    async service => {
      const call = vi.fn(() => large)
      service.deploy({ ask: { call } })
      const app = service.app()
      await credit(app, 'small')
      await credit(app, 'large', large)
      for (const key of ['old', 'new']) await service.run(key, { args: { a: 1, b: 2 } })
      await service.sleep(50_000)
      expect(await credit(app, 'large')).toBe(large)
      await service.sleep(14_000)
      expect(await credit(app, 'small', 'again')).toBe('ok')
      await expect(credit(app, 'large')).rejects.toThrow(ResultExpired)
      expect(await service.run('old', { args: { b: 2, a: 1 } })).toBeInstanceOf(ResultExpired)
      expect(await service.run('old', { args: { a: 5_000 } })).toBeInstanceOf(TypeError)
      expect(await service.run('new', { args: { a: 1, b: 2 } })).toEqual({ ask: large })
      expect([call.mock.calls.length, await service.ledger()]).toEqual([2, ['small', 'large']])
    },
    { idempotency: { maxResultBytes: 10_000 } },
  )
})

test.each([
  [undefined, 2],
  [3, 10],
])(
  '[IK4, AP76] with replicas %s, new keys are rejected at capacity until others expire',
  (replicas, maxKeys) =>
    withService(
      async service => {
        service.deploy({ ask: { call: () => 1 } })
        const app = service.app()
        const [first, second, third] = [keyIn(1, 'a'), keyIn(1, 'b'), keyIn(1, 'c')]
        await credit(app, first)
        await service.run(second)
        await service.sleep(1_500)
        await expect(credit(app, third)).rejects.toThrow(CapacityExceeded)
        expect(await service.run(third)).toBeInstanceOf(CapacityExceeded)
        expect([await credit(app, first), await service.run(second)]).toEqual(['ok', { ask: 1 }])
        await service.sleep(5_000)
        await credit(app, third)
        expect([await service.status(second), await service.ledger()]).toEqual([undefined, [first, third]])
      },
      { replicas, idempotency: { maxKeys, retentionMs: 4_000 } },
    ),
)

test('[IK2] invalid settings are rejected', async () => {
  const start = (idempotency: object) => simulate({ actors: [], idempotency }, async () => {})
  await expect(start({ retentionMs: 24 })).rejects.toThrow(
    'retentionMs is 24 (a number): use an integer of at least 1000',
  )
  await expect(start({ ttl: 1 })).rejects.toThrow('idempotency has no option ttl')
})
