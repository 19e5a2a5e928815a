import fc from 'fast-check'
import { expect, test } from 'vitest'
import { mayChange, type RangeRead, RangeSearch } from './ranges.ts'

const text = fc.string({ unit: fc.constantFrom('a', 'b', 'c'), maxLength: 3 })
const range = fc.record(
  { type: fc.constant('t'), index: fc.nat(1), from: text, to: text, position: fc.constant(0) },
  { requiredKeys: ['type', 'index', 'from', 'position'] },
)

test('[TX55] a search of many ranges finds the writes that a comparison with each would find', () => {
  const property = fc.property(fc.array(range), text, text, (ranges, first, second) => {
    const labels = [0, first, 1, second]
    const isHit = ranges.some(one => mayChange(labels, one.index, one))
    expect(new RangeSearch(ranges as RangeRead[]).isHit(labels)).toBe(isHit)
  })
  fc.assert(property, { numRuns: 2_000 })
})
