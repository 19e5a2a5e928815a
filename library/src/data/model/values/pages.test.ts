import { expect, test } from 'vitest'
import { digestOf } from '../../../runs/journal/digest.ts'
import { answerOf, copyOf, copyTree } from '../actors/copy.ts'
import type { Row } from '../actors/row.ts'
import { decodeRow, encodeRow } from '../actors/row-encoding.ts'
import { withNext } from './pages.ts'
import { fromBuffer, toBuffer, untag } from './tags.ts'
import { copyValue, storableCopy, valuesEqual } from './value.ts'

const page = (next: string, ...items: unknown[]): never => withNext(items, next) as never
const state = { $date: [1, page('outer', page('inner'))] }

test.each<[string, (value: typeof state) => unknown]>([
  ['storableCopy', value => storableCopy(value, 'it')],
  ['copyValue', copyValue],
  ['copyOf', copyOf],
  ['copyTree', copyTree],
  ['answerOf', value => answerOf(value, false)],
  ['a clone of a Map', value => (answerOf(new Map([[1, value]]), false) as Map<number, unknown>).get(1)],
  ['a buffer', value => fromBuffer(toBuffer(value))],
  ['a row', value => decodeRow<Row>(JSON.parse(JSON.stringify(encodeRow({ state: value })))).state],
])('[VL3] %s keeps the cursors of nested pages', (_, copy) => {
  const result = copy(state)
  expect(result).toStrictEqual({ $date: [1, [[]]] })
  expect(result).toHaveProperty(['$date', 1, 'next'], 'outer')
  expect(result).toHaveProperty(['$date', 1, 0, 'next'], 'inner')
})

test('[VL3] a reader that ignores the cursors gets the arrays, and the same digest', () => {
  expect(untag(encodeRow({ state }).state)).toStrictEqual({ $date: [1, [[]]] })
  expect(digestOf(state)).toBe(digestOf({ $date: [1, [[]]] }))
})

test('[VL3] pages with equal items differ by their cursors', () => {
  expect([page('a'), page('b'), []].map(other => valuesEqual(page('a'), other))).toEqual([true, false, false])
})

test('[VL3] a row with malformed cursors is readable', () => {
  const paths = [['state', '__proto__'], ['state', 'a', '__proto__'], ['absent', 'x'], [{ toString: 1 }], 7]
  const pageCursors = [null, ...paths.map(path => ({ path, next: 'x' }))] as never
  expect(decodeRow({ ...encodeRow({ state: { a: page('a') } }), pageCursors })).toEqual({ state: { a: [] } })
  expect([]).not.toHaveProperty('next')
})
