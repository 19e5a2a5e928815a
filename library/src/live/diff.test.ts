import fc from 'fast-check'
import { expect, test } from 'vitest'
import { applyPatch, decode, encode } from '../browser/protocol.ts'
import { share } from '../browser/structural-sharing.ts'
import { diff } from './diff.ts'

const row = fc.record({
  id: fc.nat(9),
  text: fc.string({ unit: 'binary' }),
  at: fc.date({ noInvalidDate: true }),
  more: fc.jsonValue(),
})
const versions = fc
  .array(row, { maxLength: 20 })
  .chain(rows => fc.tuple(fc.shuffledSubarray(rows), fc.shuffledSubarray([...rows, ...rows])))

test('[LQ21] a patch gives the new text, and sharing gives the new value', () =>
  fc.assert(
    fc.property(fc.oneof(versions, fc.tuple(fc.jsonValue(), fc.jsonValue())), ([first, second]) => {
      const [before, after] = [encode(first), encode(second)]
      const sent = Buffer.from(JSON.stringify(diff(before, after)))
      expect(applyPatch(before, JSON.parse(String(sent)))).toBe(after)
      const previous = decode(before)
      expect([encode(share(previous, decode(after))), encode(previous)]).toEqual([after, before])
      expect(share(previous, decode(before))).toBe(previous)
    }),
    { numRuns: 300 },
  ))

test('[LQ21] a page keeps its cursor, and rows without an ID keep their identity when they move', () => {
  const page = (next: string, ...names: string[]) =>
    decode(
      encode(
        Object.assign(
          names.map(name => ({ name })),
          { next },
        ),
      ),
    ) as object[]
  const previous = page('x', 'b', 'c')
  expect(share(previous, page('y', 'b', 'c'))).toHaveProperty('next', 'y')
  expect((share(previous, page('x', 'a', 'b')) as object[])[1]).toBe(previous[0])
})
