import { Readable } from 'node:stream'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { staged } from './import.fixture.ts'
import { readJsonArray } from './json-array.ts'

test('an array gives its elements, however it is divided into chunks', async () => {
  const elements = fc.array(fc.record({ value: fc.jsonValue({ maxDepth: 2 }) }), { maxLength: 3 })
  await fc.assert(
    fc.asyncProperty(elements, fc.nat(2), fc.integer({ min: 1, max: 30 }), async (values, indent, size) => {
      const text = JSON.stringify(values, null, indent)
      const chunks = text.match(new RegExp(`.{1,${size}}`, 'gs')) ?? []
      const found: unknown[] = []
      for await (const rows of readJsonArray(Readable.from(chunks)))
        found.push(...rows.map(row => row.fields()))
      expect(found).toEqual(JSON.parse(text))
    }),
  )
})

test.for<[RegExp, string]>([
  [/^line 2: .*not closed after element 2.*truncated/, '[{"id":1},\n{"id":2}'],
  [/^line 2: text follows/, '[{"id":1}]\n[{"id":2}]'],
  [/^line 1: .*extra comma/, '[{"id":1},]'],
  [/^line 1: a string is not closed/, '[{"id":"1},\n{"id":2}]'],
  [/^line 1: element 1: invalid JSON/, '[{"id":1} {"id":2}]'],
  [/^line 1: element 1: expected a JSON object/, '[["id"]]'],
  [/^line 2: element 1: .*would be rounded/, '[\n{"id":1,"n":12345678901234567891}]'],
])('an array is rejected with %s', async ([message, input]) => {
  const { result, messages } = await staged(input, { skipInvalid: true })
  expect([result, messages[0]]).toEqual([undefined, expect.stringMatching(message)])
})
