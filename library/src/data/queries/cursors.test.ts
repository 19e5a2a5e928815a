import { expect, test } from 'vitest'
import { type Actor, actor, range } from '../../index.ts'
import { deploy } from './deployments.fixture.ts'
import { findQuery, listQuery } from './query.ts'

const define = (by: unknown, more: object = {}): Actor =>
  actor({ type: 'items', state: () => ({ a: 0, b: 0 }), index: { by, other: 'b' }, ...more } as never)
const byFunction = (item: { a: number }): number => item.a
const cursorOf = (type: Actor, version = 8): string =>
  findQuery(type, 'by', range({}), {}, version).cursorAt('b1\0key')
const resume = (type: Actor, after: string): string =>
  findQuery(type, 'by', range({}), { after }).interval.from

test.each<[string, Actor, Actor]>([
  ['other fields', define('a'), define('b')],
  ['another order of fields', define(['a', 'b']), define(['b', 'a'])],
  ['a function in place of a field', define('a'), define(byFunction)],
  ['a new version of a function', define(byFunction), define(byFunction, { indexVersions: { by: 2 } })],
])('[OQ37] an index with %s rejects an earlier cursor', (_, before, after) => {
  expect(resume(before, cursorOf(before))).toBe('b1\0key\0')
  expect(() => resume(after, cursorOf(before))).toThrow('whose definition has changed')
})

test('[OQ37] a cursor survives a change that keeps its index', () => {
  const later = define('a', { state: () => ({ a: 0, b: 0, c: 0 }) })
  expect(resume(later, cursorOf(define('a')))).toBe('b1\0key\0')
})

test('[OQ37] other queries reject the cursor of a range', () => {
  const type = define('a')
  const after = cursorOf(type)
  expect(() => findQuery(type, 'other', range({}), { after })).toThrow('not a cursor of this index')
  expect(() => findQuery(type, 'by', 1, { after })).toThrow('the cursor of a range')
  expect(() => listQuery(type, '', { after })).toThrow('the cursor of a range')
})

test.each([7, 8])(
  '[OQ37] cursors have the form of 0.7.0 only below cluster version 8 (version %d)',
  version => {
    const Item = actor({ type: 'items', state: () => ({ isNew: true }), index: { by: 'isNew' } })
    return deploy(
      { actors: [Item], clusterVersion: () => version },
      async ({ members: [member], connect }) => {
        for (const key of ['a', 'b']) await member.get(Item, key).create({})
        const previousForm = Buffer.from('items/by\0b1\0a').toString('base64url')
        for (const app of [member, connect({ actors: [Item] })]) {
          const { next } = await app.find(Item, 'by', range({}), { limit: 1 })
          expect(next === previousForm).toBe(version === 7)
          expect(
            await app.transaction(async tx => (await tx.find(Item, 'by', range({}), { limit: 1 })).next),
          ).toBe(next)
          for (const after of [next, previousForm])
            expect(await app.find(Item, 'by', range({}), { after })).toMatchObject([{ key: 'b' }])
        }
      },
    )
  },
)
