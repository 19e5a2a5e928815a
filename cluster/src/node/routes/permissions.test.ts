import { expect, test } from 'vitest'
import { setPrincipal } from '../gateway/principal.ts'
import { gateway } from '../gateway.fixture.ts'
import { writeHandle } from './tx-id.ts'

function client(read: string[], write: string[], name = 'web') {
  const { app, asked } = gateway(undefined, { outcome: 'timeout' })
  const token = { name, role: 'client', read, write, hash: name, signingKey: name, createdMs: 0 } as const
  const principal = { name, role: token.role, token }
  const send = (route: string, body?: unknown, headers: Record<string, string> = {}) => {
    const [method = '', path = ''] = route.split(' ')
    setPrincipal(headers, principal)
    return app.request(
      path,
      { method, headers, ...(body !== undefined && { body: JSON.stringify(body) }) },
      { incoming: { headers } },
    )
  }
  return { send, asked, principal }
}

const operations = (op: object) => ({
  operations: [
    { op: 'put', keyspace: 'a', key: 'k', value: 1 },
    { keyspace: 'b', key: 'k', ...op },
  ],
})

const requests: [route: string, read: string[], write: string[], body?: unknown][] = [
  ['GET /kv/a', ['a'], []],
  ['GET /kv/a/k', ['a'], []],
  ['GET /kv/a/k?maxAgeMs=1000', ['a'], []],
  ['PUT /kv/a/k', [], ['a'], 1],
  ['DELETE /kv/a/k', [], ['a']],
  ['POST /kv/a/k/cas', [], ['a'], { expect: 1, value: 2 }],
  ['POST /tx', ['b'], ['a'], operations({ op: 'get' })],
  ['POST /tx', ['b'], ['a'], operations({ op: 'scan', prefix: '' })],
  ['POST /tx', ['b'], [], { operations: [{ op: 'check', keyspace: 'b', key: 'k', exists: false }] }],
  ['POST /tx', [], ['a', 'b'], operations({ op: 'add', amount: 1 })],
  ['POST /tx', [], ['a', 'b'], operations({ op: 'append', value: 1 })],
  ['GET /orders/find/1', ['orders'], []],
  ['POST /orders/addItem/1/1', ['stock'], ['orders']],
  ['POST /orders/checkout/1', [], ['orders', 'stock', 'payment']],
  ['POST /stock/batch_init/1/1/1', [], ['stock']],
  ['POST /payment/pay/1/1', [], ['payment']],
  ['POST /payment/pay/1/1/1', [], ['payment', 'orders']],
  ['POST /payment/cancel/1/1', [], ['payment', 'orders']],
  ['POST /payment/status/1/1', ['payment', 'orders'], []],
]

test.each(requests)('%s needs read on %j and write on %j', async (route, read, write, body) => {
  for (const headers of [{}, { 'idempotency-key': 'k' }]) {
    for (const allowed of [client(read, write), client([], ['*'])]) {
      await allowed.send(route, body, headers)
      expect(allowed.asked).toHaveLength(1)
    }
    for (const keyspace of [...read, ...write]) {
      const without = (list: string[]) => list.filter(other => other !== keyspace)
      const access = write.includes(keyspace) ? 'write' : 'read'
      const { send, asked } = client(access === 'write' ? ['*'] : without(read), without(write))
      expect(await (await send(route, body, headers)).json()).toMatchObject({
        status: 403,
        detail: `token web lacks ${access} permission on keyspace ${keyspace}`,
      })
      expect(asked).toEqual([])
    }
  }
})

test('[TK4] a token can look up only the transaction IDs that were issued to it', async () => {
  const { send, asked, principal } = client(['a'], [])
  const handle = { id: { session: 'n1', sequence: 1 }, keyspace: 'a', key: 'k' }
  for (const other of [undefined, client(['a'], [], 'other').principal])
    expect((await send(`GET /tx/${writeHandle(handle, other)}`)).status).toBe(403)
  expect(asked).toEqual([])
  await send(`GET /tx/${writeHandle(handle, principal)}`)
  expect(asked).toMatchObject([{ request: handle }])
})

test('no spelling of the path gives metrics to a client token', async () => {
  expect((await client(['*'], []).send('GET /%6detrics')).status).toBe(403)
})

test('the Idempotency-Key of a read-only token is ignored', async () => {
  const body = { operations: [{ op: 'get', keyspace: 'a', key: 'k' }] }
  for (const route of ['POST /tx', 'POST /payment/status/1/1']) {
    const { send, asked } = client(['*'], [])
    await send(route, body, { 'idempotency-key': 'k' })
    await send(route, body)
    expect(asked).toEqual([asked[1], asked[1]])
  }
})
