import { expect, test, vi } from 'vitest'
import { ByteBudget, ByteThrottle, smallBytes } from './byte-budget.ts'

const mebibyte = 1024 * 1024

test('only a few large values continue in one round of the event loop', async () => {
  const pace = new ByteThrottle()
  let written = 0
  const write = () => {
    if (pace.take(mebibyte, write)) written++
  }
  for (let at = 0; at < 10; at++) write()
  expect(written).toBe(4)
  await new Promise(resolve => setImmediate(resolve))
  expect(written).toBe(8)
  await vi.waitFor(() => expect(written).toBe(10))
})

test('small values, and a value that is alone, always find room', () => {
  const room = new ByteBudget(mebibyte)
  expect(room.take(2 * mebibyte)).toBe(true)
  expect(room.take(smallBytes + 1)).toBe(false)
  expect(room.take(smallBytes)).toBe(true)
  let again = 0
  room.onRelease(() => again++)
  expect(room.isWanted).toBe(true)
  room.give(2 * mebibyte)
  expect(room.isWanted).toBe(false)
  expect(room.take(smallBytes + 1)).toBe(true)
})
