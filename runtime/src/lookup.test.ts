import { expect, test } from 'vitest'
import { getOrCreate, partitionPoint } from './lookup.ts'

test('a binary search finds each boundary, and tests only indexes that exist', () => {
  for (let length = 0; length < 10; length++) {
    for (let boundary = 0; boundary <= length; boundary++) {
      const tested: number[] = []
      const found = partitionPoint(length, index => tested.push(index) > 0 && index < boundary)
      expect(found).toBe(boundary)
      expect(tested.filter(index => index < 0 || index >= length)).toEqual([])
    }
  }
})

test('a value is created once, even if it is falsy', () => {
  const map = new Map<string, number>()
  expect(['a', 'b', 'a'].map(key => getOrCreate(map, key, () => map.size))).toEqual([0, 1, 0])
})
