import { request as send } from 'node:http'
import type { AddressInfo } from 'node:net'
import { serve } from '@hono/node-server'
import type { Outcome } from '@synod/actors'
import { Hono } from 'hono'
import { expect, test } from 'vitest'
import { setPrincipal } from '../gateway/principal.ts'
import { gateway, nodeWhere, problemOf } from '../gateway.fixture.ts'
import { type Idempotency, idempotency, recordedIdempotency, retentionMs } from './idempotency.ts'

const app = new Hono()
app.all('*', async c => c.json((await idempotency(c)) ?? null))

/** The idempotency data of a request to `/tx`. */
async function of(key: string, more: { method?: string; token?: string; body?: string } = {}) {
  const { method = 'POST', token, body = '{}' } = more
  const headers = {
    'Idempotency-Key': key,
    ...(token === undefined ? {} : { Authorization: `Bearer ${token}` }),
  }
  return (await (await app.request('/tx', { method, headers, body })).json()) as Idempotency
}

test('[GW11] the same request under the same key has the same id, and its answer is kept for a day', async () => {
  const one = await of('k', { token: 'a' })
  expect(await of('k', { token: 'a' })).toEqual(one)
  expect(one.retainMs).toBe(retentionMs)
  expect(retentionMs).toBe(7 * 24 * 60 * 60 * 1_000)
})

test('[GW11] two callers can use the same key without a conflict', async () => {
  const ids = await Promise.all([
    of('k'),
    of('k', { token: 'a' }),
    of('k', { token: 'b' }),
    of('l', { token: 'a' }),
  ])
  expect(new Set(ids.map(({ id }) => id.session)).size).toBe(4)
})

test('[GW11] a different method or body under the same key is a different request', async () => {
  const requests = await Promise.all([
    of('k', { method: 'PUT' }),
    of('k', { method: 'DELETE' }),
    of('k'),
    of('k', { body: '[]' }),
  ])
  expect(new Set(requests.map(({ fingerprint }) => fingerprint)).size).toBe(4)
  expect(new Set(requests.map(({ id }) => id.session)).size).toBe(1)
})

/** The ids that released versions gave to these two headers, without an `Authorization`. */
const released = { bare: 'key.WnaFJvAite9n1EJiUpQ7lTHoQRv', quoted: 'key.5I6G0NWJY5gfo71kV-eAqWPCnA6' }

test.each([
  ['"k9"', 'k9'],
  ['"k9";of="a proxy"', 'k9'],
  [String.raw`"a \"b\" \\c"`, String.raw`a "b" \c`],
  ['"é"', 'é'],
])('[GW31] %s is the key %j', async (header, key) => {
  expect(await of(header)).toEqual(await of(key))
})

test('[GW31] spaces between the quotes belong to the key', async () => {
  expect((await of('" k9"')).id).not.toEqual((await of('"k9"')).id)
})

/** Asks a gateway whose groups know the requests with these ids, and returns all that reached the node. */
async function asked(header: string, known: readonly string[], path: string, outcome?: Outcome) {
  const ok: Outcome = { status: 'committed', results: [{ ok: true }, { version: 1 }] }
  const unheard: Outcome = { status: 'unavailable', detail: 'nothing is known of it' }
  const { app, asked } = gateway(({ type, id }: { type: string; id: Idempotency['id'] }) =>
    type !== 'lookup' && path !== '/tx'
      ? { status: 'ok', body: 'done' }
      : {
          type: 'transacted',
          id,
          outcome: type !== 'lookup' || known.includes(id.session) ? ok : (outcome ?? unheard),
        },
  )
  const body = '{"operations":[{"op":"put","keyspace":"kv","key":"a","value":1}]}'
  const response = await app.request(path, {
    method: 'POST',
    headers: { 'Idempotency-Key': header },
    body: path === '/tx' ? body : '',
  })
  return { response, ids: asked.map(({ request }) => (request.id as Idempotency['id']).session) }
}

test.each(['/tx', '/payment/pay/u/5'])(
  '[GW31] a retry of %s finds what a released version recorded, with quotes or without',
  async path => {
    const { bare, quoted } = released
    expect((await asked('k9', [bare], path)).ids).toEqual([bare])
    expect((await asked('"k9"', [], path)).ids).toEqual([quoted, bare])
    expect((await asked('"k9"', [bare], path)).ids).toEqual([quoted, bare])
    expect((await asked('"k9"', [quoted], path)).ids).toEqual([quoted, quoted])
    const silent: Outcome = { status: 'unknown', detail: 'the group did not answer in time' }
    const { ids, response } = await asked('"k9"', [], path, silent)
    expect(ids).toEqual([quoted])
    expect(await problemOf(response)).toMatchObject({ status: 503 })
  },
)

test.each(['""', '"k9', '"k9" x', '"a", "b"', String.raw`"a\b"`, '"'])(
  '[GW31] %s is no key, and the answer says what one looks like',
  async header => {
    const { response, ids } = await asked(header, [], '/tx')
    expect(await problemOf(response)).toMatchObject({ status: 400, detail: /^Idempotency-Key / })
    expect(ids).toEqual([])
  },
)

test('[GW31] a request with several keys is refused, also if they are the same', async () => {
  const { app, asked } = gateway(() => ({ status: 'ok', body: 'done' }))
  const server = serve({ fetch: app.fetch, hostname: '127.0.0.1', port: 0 })
  await new Promise(resolve => server.once('listening', resolve))
  const { port } = server.address() as AddressInfo
  const status = await new Promise((resolve, reject) => {
    const headers = { 'Idempotency-Key': ['k9', 'k9'] }
    send({ port, method: 'POST', path: '/payment/pay/u/5', headers, agent: false }, answer => {
      answer.resume()
      resolve(answer.statusCode)
    })
      .on('error', reject)
      .end()
  })
  server.close()
  expect(status).toBe(400)
  expect(asked).toEqual([])
})

/** The ID under which key `k` runs for this caller, or the status of its rejection. */
async function idFor(name: string, token: string, recorded?: string, found = 'committed') {
  const node = {
    ...nodeWhere(async (_to, request) => {
      const status = (request as Idempotency).id.session === recorded ? found : 'unavailable'
      return { outcome: 'answered', result: { type: 'transacted', outcome: { status } } }
    }),
    operatorTokens: ['new', 'old'],
  }
  const server = new Hono().post('/', async c => {
    const reply = await recordedIdempotency(c, node, 0)
    return c.text(reply.status === 'answered' ? `${reply.result?.id.session}` : reply.status)
  })
  const headers = { 'idempotency-key': 'k', authorization: `Bearer ${token}` }
  setPrincipal(headers, { name, role: 'operator' })
  return (await server.request('/', { method: 'POST', headers }, { incoming: { headers } })).text()
}

test.each(['operator', 'access'])(
  '[GW39] the %s token keeps its keys across a rotation and an upgrade',
  async name => {
    const stable = await idFor(name, 'first')
    expect(await idFor(name, 'new')).toBe(stable)
    const { session } = (await of('k', { token: 'old' })).id
    expect(await idFor(name, 'old', session)).toBe(session)
  },
)

test('[GW39] only the operator finds the keys of the previous operator token', async () => {
  const { session } = (await of('k', { token: 'old' })).id
  expect(await idFor('operator', 'new', session)).toBe(session)
  const others = await Promise.all(['access', 'web'].map(name => idFor(name, 'own', session)))
  expect(new Set([...others, session, await idFor('operator', 'new')]).size).toBe(4)
})

test('[GW39] the operator finds the key of an identical request that was sent without a token', async () => {
  const { session } = (await of('k')).id
  expect(await idFor('operator', 'new', session)).toBe(session)
  expect(await idFor('operator', 'new', session, 'conflictingRequest')).toBe(await idFor('operator', 'new'))
  expect(await idFor('web', 'own', session)).not.toBe(session)
})
