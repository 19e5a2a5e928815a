import { Hono } from 'hono'
import { expect, test, vi } from 'vitest'
import { jsonBody } from '../gateway/body.ts'
import { setPrincipal } from '../gateway/principal.ts'
import { auditActions, auditWrites } from './audit-log.ts'

async function logged(name: string, init: RequestInit) {
  const log = vi.fn()
  const app = new Hono().use(auditActions(log)).all('/admin/nodes', async c => c.json([await jsonBody(c)]))
  app.onError((_, c) => c.body(null, 400))
  const incoming = { headers: {} }
  setPrincipal(incoming.headers, { name, role: 'operator' })
  await app.request('/admin/nodes', { headers: { 'Synod-On-Behalf-Of': 'bob' }, ...init }, { incoming })
  return log.mock.calls.map(([, , fields]) => fields)
}

test('[ND42] an action is logged before and after it runs, without tokens', async () => {
  expect(await logged('alice', { method: 'POST', body: `"synod_${'x'.repeat(40)}"` })).toMatchObject([
    { action: 'POST /admin/nodes', tokenName: 'alice', onBehalfOf: undefined },
    { status: 200, parameters: '"[redacted]"' },
  ])
  expect(await logged('alice', { method: 'GET' })).toEqual([])
})

test('[ND42] a forwarded action names its caller, also if it fails', async () => {
  const [, result] = await logged('operator', { method: 'POST', body: '{'.repeat(9_000) })
  expect(result).toMatchObject({ onBehalfOf: 'bob', status: 400, parameters: '{'.repeat(500) })
})

test.each([
  ['app', 2],
  ['other', 0],
])('a call with write permission on %s has %i entries', async (keyspace, count) => {
  const log = vi.fn()
  const incoming = { headers: {} }
  setPrincipal(incoming.headers, { role: 'client', token: { read: ['app'], write: [keyspace] } } as never)
  await new Hono().use(auditWrites(log, 'app')).request('/app/call', { method: 'POST' }, { incoming })
  expect(log).toHaveBeenCalledTimes(count)
})
