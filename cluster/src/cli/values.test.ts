import { expect, test } from 'vitest'
import { jsonOf } from './commands/kv.ts'
import { requestOf } from './commands/tx.ts'

test('a transaction is a list of operations, or the body of POST /tx', () => {
  const operations = [{ op: 'get', keyspace: 'kv', key: 'a' }]
  expect(requestOf(JSON.stringify(operations))).toEqual({ operations })
  expect(requestOf(JSON.stringify({ operations }))).toEqual({ operations })
})

test('a value that would come back changed is refused, as over HTTP', async () => {
  const big = '9007199254740993'
  for (const text of [big, `{"a":${big}}`]) {
    await expect(jsonOf(text)).rejects.toThrow(
      `contains ${big}, which would be read back as 9007199254740992: send it as a string`,
    )
  }
  expect(() => requestOf(`[{"op":"put","keyspace":"kv","key":"a","value":${big}}]`)).toThrow(
    `contains ${big}`,
  )
  expect(await jsonOf(`"${big}"`)).toBe(big)
})

test('values are JSON, or text', async () => {
  expect(await jsonOf('5')).toBe(5)
  expect(await jsonOf('{"a":[1]}')).toEqual({ a: [1] })
  expect(await jsonOf('hello')).toBe('hello')
  expect(await jsonOf('two words')).toBe('two words')
  expect(await jsonOf("it's 5 o'clock")).toBe("it's 5 o'clock")
  for (const broken of ['{a:1}', '[1,', '"open', '  '])
    await expect(jsonOf(broken)).rejects.toThrow('is not JSON')
  const huge = '1'.repeat(400)
  for (const text of [huge, `-${huge}`, `{"a":[${huge}]}`, '1e999']) {
    await expect(jsonOf(text)).rejects.toThrow('holds a number that is too large')
  }
})
