import { expect, test } from 'vitest'
import type { EdgeRequest } from './edge-request.ts'
import { recorded } from './recorder.fixture.ts'

const request: EdgeRequest = {
  event: 7,
  beganMs: 1_002,
  endedMs: 1_005.5,
  trace: [0x0af76519, 0x16cd43dd, 0x8448eb21 | 0, 0x1c80319c],
  span: [-1, 7],
  parent: [0x0b7ad6b7, 0x169203331 | 0],
  isSampled: true,
  route: 'POST /orders/checkout/:order_id',
  path: '/orders/checkout/é',
  client: 'curl',
  status: 503,
  outcome: 'overloaded',
  transaction: { session: 'c.1', sequence: 2 ** 40 },
}

test('the record of a request has all that its edge knows', () => {
  const { recorder, sink } = recorded()
  recorder.request(request)
  recorder.request({ ...request, parent: undefined, isSampled: false, transaction: undefined })
  recorder.flush()
  const [full, bare] = sink.entries()
  expect(full).toEqual({
    kind: 'request',
    kept: false,
    node: 'n1',
    process: 'p',
    event: 7,
    atMs: 5_001_002,
    tookMs: 3.5,
    status: 503,
    traceId: '0af7651916cd43dd8448eb211c80319c',
    spanId: 'ffffffff00000007',
    parentId: '0b7ad6b769203331',
    sampled: true,
    route: 'POST /orders/checkout/:order_id',
    path: '/orders/checkout/é',
    client: 'curl',
    outcome: 'overloaded',
    subject: { transaction: { session: 'c.1', sequence: 2 ** 40 } },
  })
  expect(bare).toMatchObject({ parentId: undefined, sampled: false, subject: {} })
})

test('a tracestate is recorded with or without a label, and truncated between its entries', () => {
  const { recorder, sink } = recorded()
  const long = `a=${'x'.repeat(250)},b=${'y'.repeat(250)}`
  recorder.request({ ...request, traceState: 'a=1', label: 'job mails' })
  recorder.request({ ...request, traceState: `${long},c=truncated`, transaction: undefined })
  recorder.flush()
  expect(sink.entries()).toMatchObject([{ traceState: 'a=1', label: 'job mails' }, { traceState: long }])
})

test('a label follows the subject', () => {
  const { recorder, sink } = recorded()
  recorder.request({ ...request, label: 'method wallets.withdraw', sharedBy: 3 })
  recorder.request({ ...request, transaction: undefined, label: 'job mails' })
  recorder.flush()
  expect(sink.entries()).toMatchObject([
    { label: 'method wallets.withdraw', sharedBy: 3, subject: { transaction: request.transaction } },
    { label: 'job mails', sharedBy: 1 },
  ])
})
