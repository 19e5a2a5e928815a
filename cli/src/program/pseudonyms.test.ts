import type { Noted, Requested } from '@synod/runtime/recording'
import { expect, test } from 'vitest'
import { Pseudonyms } from './pseudonyms.ts'

const names = new Pseudonyms()
const pathOf = (route: string, path: string, status = 200) =>
  names.path({ route, path, status } as Requested).replaceAll(/k-[\da-f]{12}/g, 'KEY')

test.each([
  ['PUT /kv/:keyspace/:key', '/kv/users/ann', '/kv/users/KEY'],
  ['POST /stock/add/:item_id/:amount', '/stock/add/apple/5', '/stock/add/KEY/KEY'],
  ['GET unknown', '/any/thing', '/KEY/KEY'],
])('of %s, only the form of the path stays', (route, path, expected) => {
  expect(pathOf(route, path)).toBe(expected)
})

test('on the client socket, only the keyspace stays', () => {
  expect(pathOf('transact', 'users/ann/1', 0)).toBe('users/KEY')
  expect(pathOf('scan', 'users', 0)).toBe('users')
})

test('a key and a session have one name each, in paths and in notes, and another in the next file', () => {
  const noted = {
    attributes: {
      waits: { 'ann:7': { group: 'kv.0', items: ['kv/caf\u00e9'], holders: ['bob:1'], waitedMs: 3 } },
      promised: { 'stock/apple': { down: 1 } },
    },
  } as unknown as Noted
  const [, key] =
    /(k-.*)/.exec(names.path({ route: 'PUT /kv/:keyspace/:key', path: '/kv/kv/caf%C3%A9' } as Requested)) ??
    []
  const { waits, promised } = names.attributes(noted) as Record<string, object>
  expect(waits).toEqual({
    [`${names.session('ann')}:7`]: {
      group: 'kv.0',
      items: [`kv/${key}`],
      holders: [`${names.session('bob')}:1`],
      waitedMs: 3,
    },
  })
  expect(Object.keys(promised ?? {})).toEqual([expect.stringMatching(/^stock\/k-[\da-f]{12}$/)])
  expect(new Pseudonyms().session('ann')).not.toBe(names.session('ann'))
})

test("the key of an application's call is replaced", () => {
  for (const client of ['application', 'connect']) {
    const request = { route: 'wallets.withdraw', path: 'alice', status: 0, client }
    expect(new Pseudonyms().path(request as never)).not.toContain('alice')
  }
})
