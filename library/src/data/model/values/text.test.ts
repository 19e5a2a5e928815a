import { heapSizeOf } from '@synod/actors'
import { decode, encode, fromText, type Json, shownValue, textLimits, toText } from '@synod/runtime/protocol'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { type Actor, actor } from '../actors/definition.ts'
import { Draft } from '../actors/draft.ts'
import { isRow, type Row, stateOf, type TreeRow } from '../actors/row.ts'
import { decodeRow, encodeRow, growthOnDecoding, textRowOf } from '../actors/row-encoding.ts'
import { rowWrite } from '../indexes/entry-changes.ts'
import { positionsIn } from '../indexes/index-values.ts'
import { each } from '../indexes/markers.ts'
import { withNext } from './pages.ts'
import { capture } from './value.ts'

const names = fc.constantFrom('a', 'b', 'c', 'line2', '$date', '$$date', '$text', 'constructor', 'state')
const leaves = fc.oneof(
  fc.constantFrom<unknown>(null, true, false, 0, '', 'a,b', '\0', Number.MAX_SAFE_INTEGER, 2 ** 53),
  fc.string({ unit: 'binary', maxLength: 40 }),
  fc.maxSafeInteger(),
  fc.double({ noNaN: true, noDefaultInfinity: true }).map(number => number + 0),
  fc.date({ noInvalidDate: true }),
)
const fieldsOf = (value: fc.Arbitrary<unknown>) =>
  fc.dictionary(names, value, { maxKeys: 4, noNullPrototype: true })
const { value: values } = fc.letrec(tie => ({
  value: fc.oneof({ maxDepth: 2 }, leaves, fc.array(tie('value'), { maxLength: 3 }), fieldsOf(tie('value'))),
}))
const states = fieldsOf(values).filter(state => toText(state) !== undefined)
const textOf = (state: object): string => toText(state) as string

test('[VL8] a state survives a round trip through the store, and each reader gets its own objects', () => {
  fc.assert(
    fc.property(states, state => {
      const stored = decode(encode(textOf(state))) as string
      expect(fromText(stored)).toEqual(state)
      expect(JSON.stringify(fromText(stored))).toBe(JSON.stringify(state))
      Object.assign(fromText(stored) as object, { a: 'changed', added: 1 })
      expect(fromText(stored)).toEqual(state)
    }),
    { numRuns: 500 },
  )
})

const nested = (levels: number): object => (levels === 1 ? {} : { a: nested(levels - 1) })

test.each<[string, object]>([
  ['too many values', { a: Array(textLimits.values - 1).fill(0) }],
  ['too many fractions', { a: Array(4).fill(0.5) }],
  ['too many levels', nested(textLimits.values + 1)],
  ['too many characters', { a: 'x'.repeat(textLimits.length) }],
  ['a bigint', { a: 1n }],
  ['undefined', { a: [undefined] }],
  ['an unpaired surrogate', { a: '🙂'.slice(0, 1) }],
  ['a page', { a: withNext([], 'next') }],
  ['an ID as a name', { user17: 1 }],
  ['a comma in a name', { 'a,b': 1 }],
  ['an empty name', { '': 1 }],
])('[VL8] a state with %s has no text', (_, state) => {
  expect(toText(state)).toBeUndefined()
})

test('[VL8] a state at the limits has a text', () => {
  const longest = { a: 'x'.repeat(textLimits.length - 6) }
  expect(textOf(longest)).toHaveLength(textLimits.length)
  for (const state of [{ a: Array(textLimits.values - 2).fill(0) }, nested(textLimits.values), longest])
    expect(fromText(textOf(state))).toEqual(state)
})

/** The head of a value whose `n` is below 8. */
const head = (kind: number, n: number): string => String.fromCharCode((n << 3) | kind)
const withField = (count: number, value: string): string =>
  `${String.fromCharCode(count)}${head(6, 1)}a${value}`

test.each([
  ['nothing', ''],
  ['a string of an old raw write', 'hello'],
  ['a state that is no object', `\x01${head(1, 7)}`],
  ['trailing text', `${withField(2, head(1, 7))}x`],
  ['a missing value', withField(2, '')],
  ['a wrong count', withField(3, head(1, 7))],
  ['a long string', withField(2, `${head(0, 3)}ab`)],
  ['a huge array', withField(2, `~~~~~~${head(5, 0)}`)],
  ['an unsafe integer', withField(2, `${'~'.repeat(9)}${head(1, 0)}`)],
  ['an infinite number', withField(7, `${head(2, 5)}1e999`)],
  ['an unknown constant', withField(2, head(3, 3))],
  ['an unknown kind', withField(2, head(7, 0))],
  ['an invalid date', withField(8, `${head(4, 0)}${head(2, 4)}1e16`)],
  ['a repeated name', `\x03${head(6, 3)}a,a${head(1, 0)}${head(1, 0)}`],
  ['__proto__', `\x02A${head(6, 1)}__proto__${head(6, 0)}`],
  ['too many levels', `\x7f${`${head(6, 1)}a`.repeat(126)}${head(6, 0)}`],
])('[VL8] the decoder rejects %s', (_, text) => {
  expect(fromText(withField(2, head(1, 7)))).toEqual({ a: 7 })
  expect(fromText(text)).toBeUndefined()
})

test('[VL8, VL10] the decoder rejects a corrupt text, or returns a storable state of bounded size', () => {
  const units = fc.oneof(fc.nat(127), fc.nat(0xffff)).map(unit => String.fromCharCode(unit))
  const edits = fc.array(fc.tuple(fc.nat(), fc.nat(2), fc.string({ unit: units, maxLength: 2 })), {
    minLength: 1,
    maxLength: 3,
  })
  let [accepted, rejected] = [0, 0]
  fc.assert(
    fc.property(states, fc.array(edits, { minLength: 20 }), (original, variants) => {
      for (const variant of variants) {
        let $text = textOf(original)
        for (const [position, removed, added] of variant) {
          const at = position % ($text.length + 1)
          $text = $text.slice(0, at) + added + $text.slice(at + removed)
        }
        const state = fromText($text)
        if (state === undefined) rejected++
        else {
          accepted++
          expect(capture(state, 'it').isNormalized).toBe(false)
          expect(heapSizeOf(state)).toBeLessThan(2 * (heapSizeOf($text) + growthOnDecoding({ $text })))
        }
      }
    }),
    { numRuns: 500 },
  )
  expect(Math.min(accepted, rejected)).toBeGreaterThan(100)
})

const Note = actor({
  type: 'notes',
  state: () => ({ a: null as unknown, b: null as unknown }),
  index: { a: 'a', both: ['a', 'b'], inner: 'b.c', items: each('a'), computed: ({ b }: { b: unknown }) => b },
} as never) as unknown as Actor
const others = fc.constantFrom<object>(
  {},
  { timers: { ring: 5 }, dates: { end: { atMs: 7 } } },
  { outbox: [{ type: 't', key: 'k', atMs: 0, args: { $date: 1 } }] },
  { collections: { log: { generation: 'g', length: 1, isTagged: true } } },
  { form: 2 },
)
const rows = fc
  .tuple(
    states.filter(state => toText([state, new Date(7), 'name']) !== undefined),
    others,
  )
  .map(([state, rest]): TreeRow => ({ state: { ...state, at: new Date(7) } as unknown as Json, ...rest }))

function outcomeOf(read: () => unknown): unknown {
  try {
    return read()
  } catch (error) {
    return String(error)
  }
}

test('[VL9, VL11] both forms of a row give the same state, index entries and JSON', () => {
  fc.assert(
    fc.property(rows, rows, (row, next) => {
      const [text, tree] = [textRowOf(Note, row) as Row, encodeRow(row)]
      expect(text).toHaveProperty('$text')
      expect(JSON.stringify(shownValue(text))).toBe(JSON.stringify(tree))
      expect(decodeRow(text)).toEqual(decodeRow(tree))
      const seenIn = (kept: Row, after: Row): unknown[] => [
        outcomeOf(() => stateOf(Note, 'k/notes', kept)),
        Object.keys(Note.definition.index ?? {}).map(name =>
          positionsIn(Note, name, { row: 'k/notes', kept }),
        ),
        rowWrite(Note, 'k', kept, after).entryChanges,
      ]
      const expected = seenIn(tree, encodeRow(next))
      for (const after of [encodeRow(next), textRowOf(Note, next) as Row])
        expect(seenIn(text, after)).toEqual(expected)
    }),
    { numRuns: 300 },
  )
})

test.each<unknown>([
  { $text: 'hello' },
  { state: textOf({ a: 1, b: 2 }) },
  { $text: textOf({ a: 1 }), timers: 7 },
])('[AP37, VL8] %j is no row, and its index entries are unknown', value => {
  const kept = value as Row
  expect(isRow(kept)).toBe(false)
  expect(() => stateOf(Note, 'k/notes', kept)).toThrow('is not an actor state')
  for (const name of ['a', 'computed']) expect(positionsIn(Note, name, { row: 'k/notes', kept })).toBeNull()
})

const date = new Date(7)

function written(type: Actor, allowsText: boolean, a: Date | null = date): unknown {
  const now = () => ({ earliestMs: 0, latestMs: 0, wallMs: 0 })
  const draft = new Draft(type, 'k', { row: undefined, version: 0 }, { now, allowsText: () => allowsText })
  draft.run({ name: 'create', args: { a } })
  return Reflect.get(draft.operations()[0] as object, 'value')
}

test('[VL9] a write stores a text only if the cluster allows it, and never for plain JSON, a map or a record of the library', () => {
  const Plain = actor({ type: 'plain', state: () => ({ a: null, b: null }) }) as unknown as Actor
  const Poll = actor({ type: 'polls', state: () => ({ a: null, b: { votes: {} } }) }) as unknown as Actor
  expect(written(Plain, true)).toEqual({ $text: textOf({ a: date, b: null }) })
  expect(written(Plain, false)).toHaveProperty('state.a.$date')
  expect(written(Plain, true, null)).toEqual({ state: { a: null, b: null } })
  expect(written({ ...Plain, isInternal: true }, true)).toHaveProperty('state')
  expect(written(Poll, true)).toHaveProperty('state')
  expect(
    textRowOf(Note, {
      state: { date } as never,
      outbox: [{ type: 't', key: 'k', atMs: 0, args: 1n as never }],
    }),
  ).toBeUndefined()
})
