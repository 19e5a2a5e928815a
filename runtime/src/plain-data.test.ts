import { runInNewContext } from 'node:vm'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { decode, encode, encodeIfLossless, hasDoubtfulText } from './codec.ts'
import { type DataKind, deepest, flawOf, flawText, isPlainJson, withoutUndefined } from './plain-data.ts'

class Money {
  readonly cents = 5
}
const looped: { name: string; parts: unknown[] } = { name: 'a', parts: [{}] }
looped.parts.push({ whole: looped })
const sparse = [1, 2, 3]
delete sparse[1]

function nested(levels: number): unknown {
  let value: unknown = 1
  for (let level = 0; level < levels; level++) value = level % 2 === 0 ? [value] : { inner: value }
  return value
}

function said(value: unknown, kind: DataKind): string | undefined {
  const flaw = flawOf(value, kind)
  return flaw && flawText('value', flaw)
}

test.each<[value: unknown, json: string | undefined, data: string | undefined]>([
  [{ items: [{}, { when: new Date(0) }] }, 'value.items[1].when is a Date: use its text', undefined],
  [{ a: { b: 5n } }, 'value.a.b is a bigint: use a string', undefined],
  [[undefined], 'value[0] is undefined: use null', undefined],
  [sparse, 'value[1] is undefined: use null', undefined],
  [undefined, 'value is undefined: use null', undefined],
  [{ a: undefined }, undefined, undefined],
  [[Number.NaN], 'value[0] is NaN, which is not a number: use null', undefined],
  [{ a: -1 / 0 }, 'value.a holds a number that is too large: send it as a string', undefined],
  [{ tags: new Set(['a']) }, 'value.tags is a Set: use a list', undefined],
  [{ seen: new Set([new Map()]) }, 'value.seen is a Set', 'value.seen[0] is a Map: use an object'],
  [{ raw: new Uint8Array(2) }, 'value.raw holds bytes: use a string', undefined],
  [
    { seats: new Map([[1, 2]]) },
    'value.seats is a Map: use an object',
    'value.seats is a Map: use an object',
  ],
  [{ f() {} }, 'value.f is a function: only data', 'value.f is a function: only data'],
  [[Symbol('a')], 'value[0] is a symbol: use a string', 'value[0] is a symbol: use a string'],
  [{ price: new Money() }, 'value.price is a Money: use a plain', 'value.price is a Money: use plain data'],
  [{ u: new URL('http://a') }, 'value.u is a URL: use', 'value.u is a URL: use'],
  [[/a/], 'value[0] is a RegExp: use', 'value[0] is a RegExp: use'],
  [{ e: new Error('a') }, 'value.e is a Error: use', 'value.e is a Error: use'],
  [{ a: Promise.resolve(1) }, 'value.a is a promise: await it first', 'value.a is a promise: await it first'],
  [
    looped,
    'value.parts[1].whole refers to an object that contains it',
    'value.parts[1].whole refers to an object that contains it',
  ],
  [nested(deepest), undefined, undefined],
  [nested(deepest + 1), 'value is nested deeper than 64 levels', undefined],
  [nested(100_000), 'value is nested deeper than 64', 'value is nested deeper than 500'],
  ['a\ud800', 'value holds half of a surrogate pair', 'value holds half of a surrogate pair'],
  [{ a: { '\udfff': 1 } }, 'value.a holds half of a surrogate', 'value.a holds half of a surrogate'],
  [[JSON.parse('{"__proto__":1}')], 'value[0] holds the name __proto__', 'value[0] holds the name __proto__'],
  [{ 'two words': [new Date(0)] }, 'value["two words"][0] is a Date', undefined],
  [{ constructor: [1], toString: null, hasOwnProperty: 'x' }, undefined, undefined],
  [Object.assign(Object.create(null), { a: 1 }), undefined, undefined],
  [runInNewContext('({ a: [1, { b: 2 }] })'), undefined, undefined],
  [-0, undefined, undefined],
])('%o: which field, why, what to do', (value, json, data) => {
  expect(said(value, 'json')).toEqual(json === undefined ? undefined : expect.stringContaining(json))
  expect(said(value, 'data')).toEqual(data === undefined ? undefined : expect.stringContaining(data))
})

// Minus zero comes back as zero, as it does from JSON.
expect.addEqualityTesters([(a, b) => (a === 0 && b === 0 ? true : undefined)])

const leaf = fc.oneof(
  fc.anything({ maxDepth: 0, withBigInt: true, withDate: true }),
  fc.constantFrom(new Money(), /a/, new Error('a'), new Map([['a', 1]]), () => 1, Symbol('a'), '\ud800', -0),
  fc.constantFrom('\ufffd', '__proto__', Number.NaN, 1e308, new Set([1]), new Uint8Array(2)),
)
const anything = fc.letrec(tie => ({
  value: fc.oneof(
    { maxDepth: 3 },
    leaf,
    fc.array(tie('value'), { maxLength: 3 }),
    fc.dictionary(fc.oneof(fc.string(), fc.constantFrom('__proto__', 'a\ud800', 'toJSON')), tie('value'), {
      maxKeys: 3,
    }),
  ),
})).value

test('a value without a flaw comes back unchanged', () => {
  fc.assert(
    fc.property(anything, value => {
      const isPlain = isPlainJson(value)
      if (flawOf(value, 'json') === undefined) {
        const kept = withoutUndefined(value)
        expect(kept).toEqual(JSON.parse(JSON.stringify(value)))
        expect(isPlainJson(kept)).toBe(true)
      } else expect(isPlain).toBe(false)
      if (flawOf(value, 'data') === undefined) expect(decode(encode(value))).toEqual(value)
    }),
    { numRuns: 3_000 },
  )
})

test('the encoder doubts every value that would come back changed', () => {
  fc.assert(
    fc.property(anything, value => {
      const bytes = encodeIfLossless(value)
      if (bytes === undefined || hasDoubtfulText(bytes)) return
      expect(flawOf(value, 'data')).toBeUndefined()
    }),
    { numRuns: 3_000 },
  )
})
