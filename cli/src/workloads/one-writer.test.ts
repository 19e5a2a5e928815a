import { expect, test } from 'vitest'
import { OneWriter } from './one-writer.ts'

function written(...times: readonly number[]): OneWriter {
  const key = new OneWriter()
  for (const at of times) key.complete(key.begin(), at)
  return key
}

test('a read that misses a completed write is as old as the first write that it missed', () => {
  const key = written(10, 20, 30)
  expect([0, 1, 2, 3].map(value => key.outdatedMs(value, 50))).toEqual([40, 30, 20, undefined])
})

test('a write that was not complete when the read began is not missed', () => {
  const key = written(10, 20)
  expect(key.outdatedMs(1, 15)).toBeUndefined()
  key.begin()
  expect(key.outdatedMs(2, 50)).toBeUndefined()
})

test('a write without a known end may take effect late', () => {
  const key = written(10)
  const lost = key.begin()
  key.doubt(lost)
  key.complete(key.begin(), 20)
  expect([key.outdatedMs(lost, 50), key.outdatedMs(1, 50)]).toEqual([undefined, 30])
})

test('of a value that is older than all remembered writes, the least age is known', () => {
  const key = written(...Array.from({ length: 1_000 }, (_, at) => at))
  expect(key.outdatedMs(1, 1_000)).toBe(100)
})
