import { expect, test } from 'vitest'
import { isLongerThan } from './encoded-size.ts'

test('a value is measured without encoding it, even if it contains itself', () => {
  const loop: unknown[] = []
  loop.push(loop, loop)
  expect(isLongerThan(100, loop)).toBe(true)
  expect(isLongerThan(100, { a: ['x'.repeat(60), new Uint8Array(30)], b: null, c: undefined })).toBe(false)
  expect(isLongerThan(100, { a: ['x'.repeat(60), new Uint8Array(40)] })).toBe(true)
})
