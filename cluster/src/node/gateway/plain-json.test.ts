import { deepest } from '@synod/runtime/protocol'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { gateway, problemOf } from '../gateway.fixture.ts'
import { parseTransaction } from './operations.ts'
import { changedInteger, unfitText } from './plain-json.ts'

function nested(levels: number): unknown {
  let value: unknown = 1
  for (let level = 0; level < levels; level++) value = level % 2 === 0 ? [value] : { inner: value }
  return value
}

test('a value may be as deep as the limit, but no deeper', () => {
  const why = 'body is nested deeper than 64 levels: make it flatter, or store it as text'
  expect(unfitText('body', '', nested(deepest))).toBeUndefined()
  for (const levels of [deepest + 1, 100_000]) expect(unfitText('body', '', nested(levels))).toBe(why)
})

test('an invalid operation is refused with its place', () => {
  const on = { keyspace: 'kv', key: 'a' }
  const refused = (...operations: object[]) => expect(() => parseTransaction({ operations }))
  refused({ op: 'put', ...on, value: nested(100_000) }).toThrow(
    'operations[0].value: is nested deeper than 64 levels',
  )
  refused({ op: 'get', ...on }, { op: 'get', keyspace: 'kv', key: '\ud800' }).toThrow(
    'operations[1].key: holds half of a surrogate pair',
  )
})

test.each([
  ['"\ud800"', 'body holds half of a surrogate pair'],
  ['{"\udfff":1}', 'body holds half of a surrogate pair'],
  ['{"a":[1,1e999]}', 'body.a[1] holds a number that is too large: send it as a string'],
  ['[{"__proto__":1}]', 'body[0] holds the name __proto__'],
  ['{"constructor":["\u{1f375}",-0,1e308,null,true]}', undefined],
])('%j', (text, why) => {
  expect(unfitText('body', text, JSON.parse(text))).toEqual(why && expect.stringContaining(why))
})

test('values from other clients that JSON cannot express are refused with their place', () => {
  const put = (value: unknown) =>
    parseTransaction({ operations: [{ op: 'put', keyspace: 'kv', key: 'a', value }] })
  expect(() => put({ items: [{ when: new Date(0) }] })).toThrow(
    'operations[0].value.items[0].when: is a Date: use its text (toISOString) or its milliseconds (getTime)',
  )
  expect(() => put(undefined)).toThrow('operations[0].value is missing')
  expect(put({ a: undefined, b: [{ c: undefined }] })).toMatchObject([{ value: { b: [{}] } }])
  expect(Object.keys((put({ a: undefined })[0] as { value: object }).value)).toEqual([])
})

test.each([
  ['12345678901234567890', '12345678901234567890'],
  ['9007199254740993', '9007199254740993'],
  ['[{"a":-9007199254740993}]', '-9007199254740993'],
  ['1180591620717411303424', '1180591620717411303424'],
  ['9007199254740992', undefined],
  ['[1180591620717411300000,-100000000000000000000000,"12345678901234567890"]', undefined],
  ['[0.12345678901234567890,12345678901234567890e1]', undefined],
])('the whole numbers of %s', (text, changed) => {
  expect(changedInteger(text)).toBe(changed)
})

test('all numbers that JavaScript writes are accepted, and whole numbers only if they come back unchanged', () => {
  fc.assert(
    fc.property(fc.double({ noNaN: true, noDefaultInfinity: true }), value => {
      expect(changedInteger(JSON.stringify(value))).toBeUndefined()
    }),
  )
  fc.assert(
    fc.property(fc.bigInt({ min: -(10n ** 30n), max: 10n ** 30n }), value => {
      const back = BigInt(Number(value).toLocaleString('fullwide', { useGrouping: false }))
      expect(changedInteger(String(value)) === undefined).toBe(back === value)
    }),
  )
})

test.each([
  ['PUT', '/kv/kv/big', '12345678901234567890'],
  ['POST', '/kv/kv/big/cas', '{"expect":null,"value":[12345678901234567890]}'],
  [
    'POST',
    '/tx',
    '{"operations":[{"op":"put","keyspace":"kv","key":"a","value":{"n":12345678901234567890}}]}',
  ],
])('a body of %s %s with a whole number that would change is refused', async (method, path, body) => {
  const { app, asked } = gateway()
  expect(await problemOf(await app.request(path, { method, body }))).toMatchObject({
    status: 400,
    detail:
      'body contains 12345678901234567890, which would be read back as 12345678901234567000: send it as a string',
  })
  expect(asked).toEqual([])
})

test.each([
  ['PUT', '/kv/kv/name', '"M\xfcller"'],
  ['POST', '/kv/kv/name/cas', '{"expect":null,"value":"M\xfcller"}'],
  ['POST', '/tx', '{"operations":[{"op":"put","keyspace":"kv","key":"M\xfcller","value":1}]}'],
])('a body of %s %s in Latin-1 is refused', async (method, path, text) => {
  const { app, asked } = gateway()
  const body = Buffer.from(text, 'latin1')
  expect(await problemOf(await app.request(path, { method, body }))).toMatchObject({
    status: 400,
    detail: 'the body is not UTF-8: send JSON in that encoding',
  })
  expect(asked).toEqual([])
})

test.each(['"a"', '\ufeff"a"'])('a body in UTF-16 is rejected for its encoding: %j', async text => {
  const response = await gateway().app.request('/kv/kv/a', {
    method: 'PUT',
    body: Buffer.from(text, 'utf16le'),
  })
  expect((await problemOf(response)).detail).toContain('not UTF-8')
})
