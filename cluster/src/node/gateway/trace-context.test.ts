import fc from 'fast-check'
import { expect, test } from 'vitest'
import { parseTraceparent, TraceIds, traceparentOf } from './trace-context.ts'

const traceId = '0af7651916cd43dd8448eb211c80319c'
const spanId = 'b7ad6b7169203331'

test('a valid traceparent names the trace, the caller and its wish', () => {
  const written = `00-${traceId}-${spanId}-01`
  const context = parseTraceparent(written)
  expect(context?.isSampled).toBe(true)
  expect(traceparentOf(context?.trace ?? [], context?.parent ?? [], true)).toBe(written)
  expect(parseTraceparent(`00-${traceId}-${spanId}-00`)?.isSampled).toBe(false)
})

test('the reserved parent id samples a request without giving it a parent', () => {
  expect(parseTraceparent(`00-${traceId}-73796e6f64000000-01`)).toMatchObject({
    parent: undefined,
    isSampled: true,
  })
})

test.each([
  ['unknown flags', `00-${traceId}-${spanId}-fe`],
  ['a later version', `01-${traceId}-${spanId}-00`],
  ['a later version with more fields', `cc-${traceId}-${spanId}-00-what-the-future-brings`],
])('%s are accepted', (_, text) => {
  expect(parseTraceparent(text)).toEqual({ ...parseTraceparent(`00-${traceId}-${spanId}-00`) })
})

test.each([
  ['nothing', ''],
  ['capital letters', `00-${traceId.toUpperCase()}-${spanId}-01`],
  ['a trace id of zeros', `00-${'0'.repeat(32)}-${spanId}-01`],
  ['a span id of zeros', `00-${traceId}-${'0'.repeat(16)}-01`],
  ['the forbidden version', `ff-${traceId}-${spanId}-01`],
  ['more fields in version 00', `00-${traceId}-${spanId}-01-more`],
  ['no separator in a later version', `cc-${traceId}-${spanId}-01.more`],
  ['a short trace id', `00-${traceId.slice(1)}-${spanId}-01`],
  ['a space before it', ` 00-${traceId}-${spanId}-01`],
  ['an end of line after it', `00-${traceId}-${spanId}-01\n`],
  ['flags that are no digits', `00-${traceId}-${spanId}-.1`],
  ['two headers, as Node joins them', `00-${traceId}-${spanId}-01, 00-${traceId}-${spanId}-01`],
])('%s is no traceparent', (_, text) => {
  expect(parseTraceparent(text)).toBeUndefined()
})

test('any text is either ignored or a trace with an id', () => {
  const part = (length: number) => fc.string({ unit: fc.constantFrom(...'0af-F'), maxLength: length })
  fc.assert(
    fc.property(
      fc.oneof(
        fc.string(),
        fc.tuple(part(2), part(32), part(16), part(3)).map(all => all.join('-')),
      ),
      text => {
        const context = parseTraceparent(text)
        if (context === undefined) return
        expect(context.trace.some(word => word !== 0)).toBe(true)
        expect(context.parent?.some(word => word !== 0)).toBe(true)
      },
    ),
  )
})

test('new trace ids differ, within a process and between processes', () => {
  const [one, other] = [new TraceIds(), new TraceIds()]
  const ids = Array.from({ length: 1_000 }, () => [one.next().join(), other.next().join()]).flat()
  expect(new Set(ids).size).toBe(ids.length)
})

test('each word of a new trace id differs from the last ones, and is as often small as large', () => {
  const ids = new TraceIds()
  const words = Array.from({ length: 1_000 }, () => ids.next())
  for (const at of [0, 1, 2, 3]) {
    const starts = words.map(id => (id[at] ?? 0) >>> 4)
    expect(new Set(starts).size).toBe(1_000)
    const small = starts.filter(start => start < 2 ** 27).length
    expect(Math.abs(small - 500)).toBeLessThan(50)
  }
})
