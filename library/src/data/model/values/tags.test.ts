import { createHash } from 'node:crypto'
import { runInNewContext } from 'node:vm'
import { sizeOf } from '@synod/actors'
import { isPlainJson, type Json } from '@synod/runtime/protocol'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { digestOf } from '../../../runs/journal/digest.ts'
import { decodeRow, encodeRow } from '../actors/row-encoding.ts'
import { encode } from '../indexes/encoding.ts'
import { fromBuffer, needsTags, parseDate, storedSizeOf, tag, toBuffer, untag } from './tags.ts'
import { capture, copyValue, storableCopy, valuesEqual } from './value.ts'

const keys = fc.constantFrom('a', 'b', '$date', '$$date', '$bigint', '$undefined', '$utf16', 'isTagged')
const plain = fc.constantFrom<unknown>(null, true, 7, '7', '"a"', '🙂', new Date(0).toISOString())
const dates = fc.date({ noInvalidDate: true })
const special = fc.oneof(dates, fc.bigInt(), fc.constantFrom(7n, new Date(0), '🙂'.slice(0, 1), [undefined]))
const trees = (leaf: fc.Arbitrary<unknown>) =>
  fc.letrec(tie => ({
    tree: fc.oneof(
      { maxDepth: 3 },
      leaf,
      fc.array(tie('tree'), { maxLength: 3 }),
      fc.dictionary(keys, tie('tree'), { maxKeys: 2, noNullPrototype: true }),
    ),
  })).tree as fc.Arbitrary<Json>
const values = trees(fc.oneof(plain, special))

test('[VL1, VL2] a value survives a round trip through the store, whatever its keys', () => {
  fc.assert(
    fc.property(values, values, (value, args) => {
      const row = { state: { value }, form: 3, outbox: [{ type: 't', key: 'k', atMs: 0, args }] }
      const stored = encodeRow(storableCopy(row, 'the row'))
      expect(isPlainJson(stored)).toBe(true)
      expect(copyValue(decodeRow(JSON.parse(JSON.stringify(stored))))).toStrictEqual(row)
      expect(fromBuffer(toBuffer({ value }))).toStrictEqual({ value })
      expect(storedSizeOf(value)).toBe(sizeOf(tag(value)))
      const { hasTags, bytes } = capture(value, 'it')
      expect(hasTags).toBe(needsTags(value))
      if (!hasTags) expect(bytes).toBe(sizeOf(value as Json))
    }),
    { numRuns: 500 },
  )
})

test('[VL2] a row of JSON is stored and read unchanged', () => {
  fc.assert(
    fc.property(trees(plain), state => {
      const row = { state }
      expect(encodeRow(row)).toBe(row)
      expect(decodeRow(row)).toBe(row)
    }),
  )
})

test('[VL2] comparisons and digests distinguish a value from its text and its tag', () => {
  const all = [
    new Date(0),
    new Date(1),
    {},
    [],
    7n,
    7,
    '7',
    [undefined],
    [null],
    new Date(0).toISOString(),
    tag(7n),
    tag(new Date(0)),
  ] as Json[]
  expect(new Set(all.map(digestOf)).size).toBe(all.length)
  for (const one of all) expect(all.filter(other => valuesEqual(copyValue(one), other))).toEqual([one])
})

test('[VL2] a signal ID that ends inside an emoji keeps its stored digest', () => {
  expect(digestOf(['\ud83d'])).toBe(createHash('sha256').update('["\\ud83d"]').digest('base64url'))
})

const cycle = { at: new Date(0), self: [] as unknown[] }
cycle.self.push(cycle)

test.each([
  [{ at: [new Date(Number.NaN)] }, 'it.at[0] is an invalid Date'],
  [{ at: new Date(0), ids: new Set() }, 'it.ids is a Set'],
  [{ users: new Array(2 ** 31) }, 'it.users[0] is a hole'],
  [cycle, 'it.self[0] refers to an object that contains it'],
  [JSON.parse('{"a":{"__proto__":1}}'), 'it.a holds the name __proto__'],
])('[VL1] an error names the part that cannot be stored (%#)', (value, message) => {
  expect(() => storableCopy(value, 'it')).toThrow(message)
})

test('[VL1] a date of another realm is stored', () => {
  expect(storableCopy(runInNewContext('({ at: new Date(5) })'), 'it')).toStrictEqual({ at: new Date(5) })
})

test('[VL5] a date in input is exact, or rejected', () => {
  expect(['2027-01-31', '2027-01-31 01:00:00.000000+01', '2027-01-30T23:00-01:00'].map(parseDate)).toEqual(
    Array(3).fill(new Date('2027-01-31')),
  )
  for (const text of ['2027-02-30', '2027-02-30T00:00:00.000Z', '2027-01-31 12:00', '01/02/2027', ''])
    expect(() => untag({ $date: text }, 'it')).toThrow('not a valid tag')
})

test.each<[string, fc.Arbitrary<Date | bigint>]>([
  ['dates', dates],
  ['bigints', fc.oneof(fc.bigInt(), fc.bigInt(-300n, 300n))],
])('[OQ2] an index orders %s', (_, kind) => {
  fc.assert(
    fc.property(
      kind,
      kind,
      (one, other) => void expect(encode([one, 'z']) < encode([other, 'a'])).toBe(one < other),
    ),
  )
})

test('[VL1] a stored date is decoded as `Date` would, and an invalid one stays an object', () => {
  for (let ms = -63e12; ms < 254e12; ms += 86_400_000 * 29 + 3_723_457)
    expect((untag(tag(new Date(ms))) as Date).getTime()).toBe(ms)
  for (const $date of [
    '2027-02-29T00:00:00.000Z',
    '2027-04-31T00:00:00.000Z',
    '2027-13-01T00:00:00.000Z',
    '2027-01-32T00:00:00.000Z',
  ])
    expect(untag({ $date })).toEqual({ $date })
})
