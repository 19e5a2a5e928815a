import { expect, test } from 'vitest'
import { play } from '../../app.fixture.ts'
import type { Transaction } from '../model/transaction.ts'
import { KeyErased } from './model/errors.ts'
import { Signup } from './tenant.fixture.ts'

const startAll = (tx: Transaction, count: number) =>
  Promise.all(
    Array.from({ length: count }, (_, at) =>
      tx.run(Signup, `t${at}/1`, { note: '' }, { delayMs: 3_600_000 }),
    ),
  )

test('[ER8] a transaction starts 1,000 sagas of tenants, and can be repeated', () =>
  play(
    [],
    async ({ apps: [app] }) => {
      await app.transaction(tx => startAll(tx, 1_000))
      await app.transaction(tx => startAll(tx, 1_000))
      expect(await app.sagas.status(Signup, 't999/1')).toBeDefined()
    },
    [],
    () => [Signup],
  ))

test.each([1, 501])(
  '[ER5] [ER8] a start of %i sagas fails if one runs and is erased before the commit',
  count =>
    play(
      [],
      async ({ apps: [app, other] }) => {
        const hasRead = Promise.withResolvers<void>()
        const erased = hasRead.promise.then(async () => {
          await other.run(Signup, 't0/1', { note: '' })
          await other.erase('t0/')
        })
        const late = app.transaction(async tx => {
          await startAll(tx, count)
          hasRead.resolve()
          await erased
        })
        await expect(late).rejects.toThrow(KeyErased)
      },
      [],
      () => [Signup],
    ),
)
