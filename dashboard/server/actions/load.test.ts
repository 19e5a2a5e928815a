import { expect, test } from 'vitest'
import { loadSchema } from './load.ts'

test('a load that a page starts ends after five minutes', () => {
  expect(loadSchema.parse({}).seconds).toBe(300)
})
