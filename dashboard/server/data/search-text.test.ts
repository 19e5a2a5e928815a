import { expect, test } from 'vitest'
import { prefixCandidates, searchFirst } from './search-text.ts'

const stored = [' 8 ', '7', '70', '8', '9', 'orders/9']

test.each([
  [' 7\t', undefined, ['7', '70']],
  [' orders/7 ', undefined, ['7', '70']],
  ['orders 7', '7', ['70']],
  [' 8 ', undefined, [' 8 ']],
  ['orders/ 8 ', undefined, [' 8 ']],
  ['orders/9', undefined, ['orders/9']],
  [' 8 ', ' 8 ', []],
  ['stock/7', undefined, []],
])('the search for %j after %j finds %j', async (text, after, keys) => {
  const read = async (prefix: string, from = '') => ({
    keys: stored.filter(key => key.startsWith(prefix) && key > from),
  })
  expect(await searchFirst(prefixCandidates(text, 'orders'), after, read)).toEqual({ keys })
})
