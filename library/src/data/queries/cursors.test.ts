import { expect, test } from 'vitest'
import { type Actor, actor, range } from '../../index.ts'
import { findQuery, listQuery } from './query.ts'

const define = (by: unknown, more: object = {}): Actor =>
  actor({ type: 'items', state: () => ({ a: 0, b: 0 }), index: { by, other: 'b' }, ...more } as never)
const byFunction = (item: { a: number }): number => item.a
const cursorOf = (type: Actor): string => findQuery(type, 'by', range({}), {}).cursorAt('b1\0key')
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

test('[OQ37] a cursor from below cluster version 8 stays valid', () => {
  expect(resume(define('a'), Buffer.from('items/by\0b1\0key').toString('base64url'))).toBe('b1\0key\0')
})
