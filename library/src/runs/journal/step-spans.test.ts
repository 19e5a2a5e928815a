import { context, createTraceState, ROOT_CONTEXT, trace } from '@opentelemetry/api'
import { mark, registerSdk, request, retriesOf } from '@synod/cluster/client/tracing.fixture.ts'
import { expect, test } from 'vitest'
import { append, hang, withService } from '../worker/sagas.fixture.ts'
import type { Step } from './definition.ts'
import { Impossible } from './errors.ts'

const traced = { spanAttributes: {} }

test('[OT5] steps stay in their trace after a retry and a crash', async () => {
  const sdk = registerSdk()
  let attempts = 0
  const call = async () => {
    if (++attempts === 1) throw new RangeError('declined')
    return attempts === 2 ? hang() : mark('bank')
  }
  const steps = { hold: append('held'), charge: { call } }
  await withService(async service => {
    service.deploy(steps)
    void service.run()
    await service.until(() => attempts === 2)
    service.deploy(steps)
    await service.run()
  }, traced)
  expect(sdk.paths()).toContain('orders run > orders.charge > bank')
  const { traceId, spanId } = sdk.named('orders.hold')[0]?.parentSpanContext ?? {}
  const start = { traceId, spanId }
  expect(sdk.named('orders.charge')).toMatchObject([
    {
      parentSpanContext: start,
      links: [],
      attributes: { 'synod.saga.attempt': 1, 'error.type': 'RangeError' },
    },
    { parentSpanContext: start, links: [{ context: start }], attributes: { 'synod.saga.attempt': 3 } },
  ])
  expect(sdk.named('orders.charge').map(retriesOf)).toEqual([[], ['worker_lost']])
  expect(sdk.named('orders run').flatMap(({ links }) => links)).toMatchObject([{ context: start }])
})

test.each([0, 1])('[OT5] a delayed saga keeps the trace flags %i and the trace state', async traceFlags => {
  const sdk = registerSdk()
  const parent = {
    traceId: 'a'.repeat(32),
    spanId: 'b'.repeat(16),
    traceFlags,
    traceState: createTraceState('shop=1'),
  }
  const call = async () => {
    const ids = trace.getActiveSpan()?.spanContext()
    return [ids?.traceId, ids?.traceFlags, ids?.traceState?.serialize()]
  }
  await withService(async service => {
    service.deploy({ send: { call } })
    const results = await context.with(trace.setSpanContext(ROOT_CONTEXT, parent), () =>
      service.run('a', { delayMs: 500 }),
    )
    expect(results).toEqual({ send: [parent.traceId, traceFlags, 'shop=1'] })
    await service.sleep(500)
    const rows = JSON.stringify(service.app().wiring.groups.all[0].changeStream.snapshot())
    expect([rows.includes('$saga'), rows.includes('traceparent')]).toEqual([true, false])
  }, traced)
  expect(sdk.spans).toHaveLength(2 * traceFlags)
})

test('[OT5] an abandoned attempt, a compensation and the failure callback have spans', async () => {
  const sdk = registerSdk()
  let attempts = 0
  const call = () => (++attempts === 1 ? hang() : Promise.reject(new Impossible('declined')))
  await withService(async service => {
    service.exclusiveAttempts = false
    service.deploy({
      hold: { ...append('held'), undo: append('released') },
      charge: { call, timeoutMs: 100 },
    })
    await request('POST', () => service.run())
    await service.until(() => sdk.named('orders onFailure').length > 0)
  }, traced)
  expect(sdk.paths().slice(2)).toEqual(
    [' onFailure', '.charge', '.charge', '.hold', '.hold undo'].map(
      name => `POST > orders run > orders${name}`,
    ),
  )
  expect(sdk.spans.flatMap(({ attributes }) => attributes['error.type'] ?? [])).toEqual([
    'TimeoutError',
    'Impossible',
    'Undone',
  ])
  expect(sdk.spans.flatMap(retriesOf)).toEqual(['step_failed'])
})

test('[OT5] the steps of a journal without a trace context start new traces', () =>
  withService(async service => {
    service.deploy({ hold: append('held') })
    const done = service.run('a', { delayMs: 500 })
    const sdk = registerSdk()
    await done
    await service.until(() => sdk.spans.length > 0)
    expect(sdk.paths()).toEqual(['orders.hold'])
  }, traced))

test.each([undefined, 100])(
  '[OT10] a saga that starts its successor has bounded traces (delayMs: %s)',
  delayMs =>
    withService(async service => {
      const sdk = registerSdk()
      const renew = (at: number): Step => ({
        async change(tx, _, key) {
          if (Number(key) < 20) await tx.run(service.saga(at), `${Number(key) + 1}`, {} as never, { delayMs })
        },
      })
      service.deploy(at => ({ renew: renew(at) }))
      await service.run('1')
      await service.until(() => sdk.named('orders.renew').length === 20)
      const spans = sdk.named('orders.renew')
      const ids = spans.map(span => span.spanContext().traceId)
      expect([...new Set(ids)].map(id => ids.filter(other => other === id).length)).toEqual([8, 8, 4])
      expect(spans[8]?.links).toMatchObject([{ context: { spanId: spans[7]?.spanContext().spanId } }])
    }, traced),
)

test('[OT7] a delayed step has its link with an SDK that lacks addLink', () =>
  withService(async service => {
    const sdk = registerSdk()
    Object.assign(sdk.processor, { onStart: (span: object) => Object.assign(span, { addLink: undefined }) })
    service.deploy({ hold: append('held') })
    await service.run('a', { delayMs: 500 })
    await service.until(() => sdk.named('orders.hold').length > 0)
    expect(sdk.named('orders.hold')[0]?.links).toHaveLength(1)
  }, traced))
