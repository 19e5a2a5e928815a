/**
 * Which values can be stored, and the explanations for those that cannot. The node behind the client is the real
 * gateway's socket.
 */
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { Operation } from '@synod/actors'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { nodeWhere } from '../node/gateway.fixture.ts'
import { serveClients } from '../node/socket/socket.ts'
import { type Client, connect, DefiniteError, type Json } from './index.ts'

let asked: Operation[] = []
let db: Client
let end: () => void
beforeEach(async () => {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  asked = []
  const node = nodeWhere((_to, message) => {
    const { type, operations = [] } = message as { type: string; operations?: readonly Operation[] }
    asked.push(...operations)
    const results = operations.map(() => ({ version: asked.length }))
    const outcome = { status: 'committed', results }
    const read = { type: 'read', status: 'ok', values: [{ value: { seats: [1] }, version: 1 }] }
    const result = type === 'read' ? read : { type: 'transacted', id: {}, outcome }
    return Promise.resolve({ outcome: 'answered', result })
  })
  const stop = serveClients(server, node, error => {
    throw error
  })
  db = connect([`http://127.0.0.1:${(server.address() as AddressInfo).port}`], { deadlineMs: 60_000 })
  end = () => {
    db.close()
    stop()
    server.close()
  }
})
afterEach(() => end())

class Money {
  readonly cents = 5
}
const circle: { self?: unknown } = {}
circle.self = { deeper: circle }
const odd: readonly (readonly [value: unknown, why: string])[] = [
  [{ items: [{}, { when: new Date(0) }] }, '.items[1].when is a Date: use its text (toISOString)'],
  [{ seats: new Map([[1, 2]]) }, '.seats is a Map: use an object (Object.fromEntries)'],
  [{ price: new Money() }, '.price is a Money: use a plain object with its fields'],
  [{ id: 5n }, '.id is a bigint: use a string'],
  [[1, undefined], '[1] is undefined: use null'],
  [[Number.NaN], '[0] is NaN, which is not a number'],
  [{ later: Promise.resolve(1) }, '.later is a promise: await it first'],
  [{ f: () => 1 }, '.f is a function'],
  [{ pattern: /a/ }, '.pattern is a RegExp'],
  [{ cause: new Error('x') }, '.cause is a Error'],
  [Symbol('a'), ' is a symbol'],
  [circle, '.self.deeper refers to an object that contains it'],
  [{ text: 'a\ud800' }, '.text holds half of a surrogate pair'],
  [{ text: `${'a'.repeat(100)}\ud800` }, '.text holds half of a surrogate pair'],
  [{ a: JSON.parse('{"__proto__":1}') }, '.a holds the name __proto__'],
]

test.each(odd)('[CL8] %o is refused wherever it is given, with its place', async (given, why) => {
  const value = given as Json
  const on = { keyspace: 'kv', key: 'a' }
  const calls: readonly (readonly [name: string, call: Promise<unknown>])[] = [
    ['value', db.put('kv', 'a', value)],
    ['value', db.cas('kv', 'a', null, value)],
    ['expect', db.cas('kv', 'a', value, 1)],
    [
      'operations[1].value',
      db.run([
        { op: 'get', ...on },
        { op: 'append', ...on, value },
      ]),
    ],
    ['operations[0].equals', db.run([{ op: 'check', ...on, equals: value }])],
    ['value', db.transaction(tx => tx.put('kv', 'a', value))],
  ]
  // A value that cannot be stored affects no other call, not even one in the same frame.
  const fine = db.put('kv', 'fine', 1)
  const errors = await Promise.all(calls.map(([, call]) => call.catch((error: unknown) => error)))
  for (const [at, error] of errors.entries()) {
    expect(error).toBeInstanceOf(DefiniteError)
    expect((error as Error).message).toContain(`invalid: ${calls[at]?.[0]}${why}`)
  }
  await fine
  expect(asked).toMatchObject([{ key: 'fine' }])
})

test('[CL8] undefined fields are left out, as in JSON', async () => {
  const value = { paid: undefined, seats: [{ row: 1, note: undefined }] }
  await db.put('kv', 'a', value as never)
  await db.transaction(tx => tx.put('kv', 'a', value as never))
  for (const operation of asked) {
    expect(JSON.stringify(operation)).toContain('{"seats":[{"row":1}]}')
    expect('value' in operation && Object.keys(operation.value as object)).toEqual(['seats'])
  }
})

test('[CL8] a value is stored as it was when the call was made', async () => {
  const row = { id: 0 }
  const puts = []
  for (; row.id < 3; row.id++) puts.push(db.put('kv', `${row.id}`, row))
  await Promise.all(puts)
  await db.transaction(tx => {
    tx.put('kv', 'own', row)
    row.id = 7
  })
  expect(asked.map(operation => 'value' in operation && operation.value)).toEqual(
    [0, 1, 2, 3].map(id => ({ id })),
  )
})

test('[CL8] a caller may change the values that a transaction read', async () => {
  const seen = await db.transaction(async tx => {
    const first = (await tx.get('kv', 'a')) as { seats: number[] }
    first.seats.push(2)
    return tx.get('kv', 'a')
  })
  expect(seen).toEqual({ seats: [1] })
})

test('[CL8] a value that only looks suspicious is stored', async () => {
  const text = 'a replacement character \ufffd, as somebody else’s mistake'
  const bare = Object.assign(Object.create(null), { text })
  await db.put('kv', 'a', bare)
  expect(asked).toMatchObject([{ value: { text } }])
})

interface Booking {
  readonly id: string
  readonly seat: { readonly row: number }
  readonly note?: string | undefined
}

test('[CL8] values keep the caller’s types, and those that cannot be stored do not compile', async () => {
  const booking: Booking = { id: 'b1', seat: { row: 1 }, note: undefined }
  const maybe = booking as Booking | null
  const keep = <T extends Json>(value: T) => db.put('kv', 'generic', value)
  await Promise.all([db.put('kv', 'a', booking), db.put('kv', 'b', [maybe]), keep({ a: [1] })])
  await db.cas('kv', 'a', booking, { booking })
  const found = await db.transaction(tx => {
    tx.put('kv', 'a', booking)
    return tx.get<Booking>('kv', 'a')
  })
  expect(found?.seat.row).toBe(1)
  // Never run: these lines must not compile.
  const _wrong = (): void => {
    // @ts-expect-error A Date must be text or milliseconds.
    void db.put('kv', 'a', { when: new Date() })
    // @ts-expect-error A Map must be an object or a list.
    void db.put('kv', 'a', new Map())
    // @ts-expect-error A promise that nobody awaited is not a value.
    void db.cas('kv', 'a', 1, Promise.resolve(1))
    // @ts-expect-error Neither is a function.
    void db.transaction(tx => tx.put('kv', 'a', [() => 1]))
  }
  expect(_wrong).toBeTypeOf('function')
})

test('[CL8] null is not a value: to remove a value, delete its key', async () => {
  const say = 'invalid: value: must not be null: delete the key instead'
  await expect(db.put('kv', 'a', null)).rejects.toThrow(say)
  await expect(db.put('kv', '', 1)).rejects.toThrow('invalid: key: must not be empty')
})

test('[CL9] a call on an ended transaction is an error, and not lost silently', async () => {
  let late: Promise<unknown> | undefined
  await db.transaction(async tx => {
    tx.put('kv', 'a', 1)
    // Like `forEach` with an async function: nobody awaits it.
    late = tx.get('kv', 'b').then(() => tx.put('kv', 'b', 1))
  })
  await expect(late).rejects.toThrow('this transaction has ended: await everything in its body')
  expect(asked.filter(({ op }) => op === 'put')).toMatchObject([{ key: 'a' }])
})

test('[CL3] a call on a closed client says that it was closed', async () => {
  db.close()
  const calls = [db.get('kv', 'a'), db.put('kv', 'a', 1), db.transaction(tx => tx.get('kv', 'a'))]
  for (const call of calls) await expect(call).rejects.toThrow('the client was closed')
})

test('[CL8] a key that is not a string is refused with an explanation', async () => {
  await expect(db.get('kv', 5 as never)).rejects.toThrow('key: must be a string, not a number')
  await expect(db.put('kv', undefined as never, 1)).rejects.toThrow('invalid: key is missing')
  await expect(db.run([null as never])).rejects.toThrow('operations[0]: must be an object, not null')
})
