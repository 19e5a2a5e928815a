/** Retention of an `Idempotency-Key`, on each family of write routes. */
import type { Outcome } from '@synod/actors'
import { describe, expect, test } from 'vitest'
import { gateway, problemOf } from '../gateway.fixture.ts'

const id = { session: 's', sequence: 1 }
const expired = { status: 'expired', committed: true, detail: '' } as const
const operations = [{ op: 'put', keyspace: 'kv', key: 'a', value: 1 }]

describe.each([
  ['PUT', '/kv/kv/a', '1', 1],
  ['POST', '/tx', JSON.stringify({ operations }), 1],
  ['POST', '/payment/create_user', null, 1],
  ['POST', '/payment/batch_init/5/10', null, 2],
])('%s %s', (method, path, body, sequence) => {
  async function retry(settings: object, recorded: Outcome = expired) {
    const { app, node, asked } = gateway(({ type }: { type: string }) => {
      if (type === 'lookup') return { type: 'transacted', id, outcome: recorded }
      return type === 'transact' ? { type: 'transacted', id, outcome: expired } : expired
    })
    Object.assign(node, settings)
    const response = await app.request(path, { method, body, headers: { 'Idempotency-Key': 'k' } })
    return { problem: await problemOf(response), requests: asked.map(({ request }) => request) }
  }

  test('uses the configured retention', async () => {
    expect((await retry({ idempotencyRetentionMs: 5_000 })).requests).toMatchObject([{ retainMs: 5_000 }])
  })

  test('[GW38] reports that a request with an expired result took effect', async () => {
    const type = 'urn:synod:problem:result-expired'
    expect((await retry({})).problem).toMatchObject({ status: 410, type, outcome: 'committed' })
  })

  test.each<[Outcome, number, number]>([
    [{ status: 'committed', results: [] }, 410, 2],
    [{ status: 'unavailable', detail: '' }, 507, 1],
    [{ status: 'unknown', detail: '' }, 503, 1],
  ])('[GW37] a full node admits only recorded keys: %o', async (recorded, status, count) => {
    const capacityErrorFor = ({ type }: { type: string }) => (type === 'lookup' ? undefined : 'full')
    const { problem, requests } = await retry({ capacityErrorFor }, recorded)
    expect([problem.status, requests.length]).toEqual([status, count])
    expect(requests[0]).toMatchObject({ type: 'lookup', id: { sequence } })
  })
})
