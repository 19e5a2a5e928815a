import { expect, test } from 'vitest'
import { exceedsEncodedSize } from './encoded-size.ts'

test('a value is measured without encoding it, even if it contains itself', () => {
  const loop: unknown[] = []
  loop.push(loop, loop)
  expect(exceedsEncodedSize(100, loop)).toBe(true)
  expect(exceedsEncodedSize(100, { a: ['x'.repeat(60), new Uint8Array(30)], b: null, c: undefined })).toBe(
    false,
  )
  expect(exceedsEncodedSize(100, { a: ['x'.repeat(60), new Uint8Array(40)] })).toBe(true)
})
