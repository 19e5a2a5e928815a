import { expect, test, vi } from 'vitest'
import { actor, type Database, each, isNull, range } from '../../index.ts'
import { deploy } from './deployments.fixture.ts'

const User = actor({
  type: 'users',
  state: () => ({ team: 'a', token: null as string | null, codes: [] as (string | null)[] }),
  index: {
    token: 'token',
    pair: ['team', 'token'],
    team: 'team',
    code: each('codes'),
    own: user => user.team,
  },
})
const actors = [User]
const keysOf = (listed: readonly { key: string }[]): string => listed.map(({ key }) => key).join()

test('[OQ36] every query rejects a null, in any position', () =>
  deploy({ actors }, async ({ members: [member], connect }) => {
    await member.get(User, 'admin').create({ codes: [null] })
    const values = [
      ['token', null],
      ['token', [null]],
      ['code', null],
      ['pair', ['a', null]],
    ] as never[][]
    const ranges = [{ prefix: ['a', null] }, { prefix: ['a'], lte: null }, { gte: ['a', null] }, { gt: null }]
    const matches = [...values, ...ranges.map(conditions => ['pair', range(conditions as never)] as never[])]
    const reason = /null: reject a null that comes from a request, or pass isNull/
    for (const app of [member, connect({ actors })]) {
      for (const [index, match] of matches as [never, never][]) {
        const reads = [
          (db: Database) => db.find(User, index, match),
          (db: Database) => db.find(User, index, match, { filter: () => true }),
          (db: Database) => db.count(User, index, match),
        ] as ((db: Database) => Promise<unknown>)[]
        for (const read of reads)
          for (const run of [() => read(app), () => app.query(read), () => app.transaction(read)])
            await expect(run()).rejects.toThrow(reason)
      }
      for (const [index, match] of values as [never, never][])
        await expect(app.transaction(tx => tx.take(User, index, match))).rejects.toThrow(reason)
    }
    // @ts-expect-error: the compiler rejects a null too.
    await expect(member.find(User, 'token', null)).rejects.toThrow(TypeError)
    await expect(member.find(User, 'token', JSON.parse(JSON.stringify(isNull)))).rejects.toThrow(TypeError)
  }))

test('[OQ36] isNull matches null, also if it comes from another copy of the library', async () => {
  vi.resetModules()
  const other = await import('../model/indexes/is-null.ts')
  expect(other.isNull).not.toBe(isNull)
  await deploy({ actors }, async ({ members: [member], connect }) => {
    await member.get(User, 'ann').create({ codes: [null] })
    await member.get(User, 'bob').create({ token: 't', codes: ['c'] })
    for (const app of [member, connect({ actors })]) {
      expect(keysOf(await app.find(User, 'token', other.isNull))).toBe('ann')
      expect(keysOf(await app.find(User, 'code', isNull))).toBe('ann')
      expect(keysOf(await app.find(User, 'pair', range({ prefix: ['a', isNull] })))).toBe('ann')
      expect(keysOf(await app.find(User, 'pair', range({ prefix: ['a'], gt: isNull })))).toBe('bob')
      expect(await app.query(db => db.count(User, 'pair', ['a', isNull]))).toBe(1)
      for (const validate of [true, false])
        expect(
          await app.transaction(async tx => (await tx.take(User, 'pair', ['a', isNull], { validate }))?.key),
        ).toBe('ann')
    }
    // @ts-expect-error: this field is never null.
    expect(await member.count(User, 'team', isNull)).toBe(0)
    // @ts-expect-error: a function cannot return null.
    await expect(member.count(User, 'own', isNull)).rejects.toThrow('the value must be')
  })
})
