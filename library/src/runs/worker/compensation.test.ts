import { expect, test, vi } from 'vitest'
import type { Step } from '../journal/definition.ts'
import { Impossible, ResultUnavailable } from '../journal/errors.ts'
import { append, withService } from './sagas.fixture.ts'

const hold = { ...append('held'), undo: append('released') }
const decline = { call: () => Promise.reject(new Impossible('declined')) }
const down = () => Promise.reject(new Error('service down'))

test('[SG2] a saga that failed in its first step is not reopened', () =>
  withService(async service => {
    const call = vi.fn(decline.call)
    service.deploy({ charge: { call } })
    const run = (cents: number) => service.run('a', { args: { cents } })
    expect([await run(10), await run(10)]).toMatchObject([{ name: 'Undone' }, { name: 'Undone' }])
    expect(await run(5_000)).toBeInstanceOf(TypeError)
    await expect(service.command('retry')).rejects.toThrow('saga orders a is failed, and retry applies')
    expect(call).toHaveBeenCalledOnce()
  }))

test('[SG11, SG14] compensations that throw delay no others, and are logged under their own step', () =>
  withService(async service => {
    const [refund, broken] = [vi.fn(), vi.fn<() => unknown>(down)]
    service.deploy({
      hold,
      charge: { call: () => 'c1', undo: { call: refund } },
      credit: { ...append('credited'), undo: { change: broken } },
      insure: { call: () => 1, undo: { call: broken } },
      decline,
    })
    expect((await service.run()).pendingSteps).toContain('credit')
    expect(await service.ledger()).toEqual(['held', 'credited', 'released'])
    await service.until(() => service.reports.length > 0)
    expect(refund).toHaveBeenCalledOnce()
    expect(service.logs).toContain('saga orders a: the compensation of step credit failed: service down')
    expect(service.logs).toContain('saga orders a failed at step decline: declined')
    broken.mockReturnValue(undefined)
    await service.reaches('compensated')
    expect(service.reports).toMatchObject([{ key: 'a', failure: { step: 'decline', cause: 'rejected' } }])
  }))

test('[SG12] a call in doubt is repeated before its compensating change runs', () =>
  withService(async service => {
    const call = vi.fn<() => unknown>(() => 'c1').mockImplementationOnce(down)
    service.deploy({ charge: { call, undo: append('credit note'), backoff: { initialMs: 60_000 } } })
    await service.run('a', { withinMs: 500 })
    await service.reaches('compensated')
    expect([call.mock.calls.length, await service.ledger()]).toEqual([2, ['credit note']])
  }))

test.each([
  ['retry', 2, 1],
  ['skip', 1, 0],
] as const)('[SG12, SG15] a call in doubt without attempts is parked until %s', (command, charges, refunds) =>
  withService(async service => {
    const [call, refund] = [vi.fn<() => unknown>(() => 'c1').mockImplementationOnce(down), vi.fn()]
    service.deploy({ hold, charge: { call, maxAttempts: 1, undo: { call: refund } } })
    await service.run()
    await service.until(() => service.reports.length > 0)
    const why = 'charge: its outcome is unknown, and no attempts are left: service down'
    expect(service.reports).toMatchObject([{ state: 'parked', waitingFor: why }])
    await service.sleep(500)
    expect(
      service
        .app(2)
        .wiring.openRuns()
        .filter(one => one.isStuck),
    ).toMatchObject([{ type: 'orders', key: 'a', waitingFor: why }])
    await service.command(command)
    await service.reaches('compensated')
    expect([call.mock.calls.length, refund.mock.calls.length]).toEqual([charges, refunds])
  }),
)

test('[SG12] with byKey, a call in doubt is compensated without being repeated', () =>
  withService(async service => {
    const [call, refund] = [vi.fn(down), vi.fn()]
    service.deploy({ charge: { call, maxAttempts: 1, undo: { call: refund, byKey: true } } })
    await service.run()
    await service.reaches('compensated')
    expect(call).toHaveBeenCalledOnce()
    expect(refund).toHaveBeenCalledExactlyOnceWith({}, 'orders/a/charge', expect.anything())
  }))

test.each([
  ['a Response', new Response('ok')],
  ['2 MiB', { id: 'c1', receipt: 'x'.repeat(2 << 20) }],
])('[SG13] a call that returns %s is not repeated', (_, value) =>
  withService(async service => {
    const [call, refund] = [vi.fn(() => value), vi.fn()]
    service.deploy({ charge: { call, undo: { call: () => refund() } } })
    await service.run()
    expect((await service.status())?.waitingFor).toContain('the result of step charge of orders')
    await service.command('cancel')
    await service.reaches('compensated')
    expect(refund).toHaveBeenCalledOnce()
    service.deploy({ mail: { call }, sell: append('sold') })
    const results = await service.run('b')
    expect(() => results.mail).toThrow(ResultUnavailable)
    expect([call.mock.calls.length, await service.ledger('b')]).toEqual([2, ['sold']])
  }),
)

test.each([
  ['compensated', { id: 'c1', created: new URL('https://example.com') }],
  ['parked', new Response('ok')],
] as const)('[SG13] a compensation that is retried without the original result ends %s', (state, value) =>
  withService(async service => {
    const undo: Step = {
      call: ({ charge }: { charge: { id: string } }, _, { attempt }) =>
        attempt > 1 && charge.id === 'c1' ? undefined : down(),
    }
    service.deploy({ charge: { call: () => value, undo } })
    await service.run()
    await service.command('cancel')
    await service.reaches(state)
    expect((await service.status())?.failure?.cause).toBe('cancelled')
  }),
)

test('[SG13] a compensation gets its result, not an argument with the same name', () =>
  withService(async service => {
    const refund = vi.fn().mockImplementationOnce(down)
    service.deploy({ charge: { call: () => 'c1', undo: { call: refund } } })
    await service.run('a', { args: { charge: 40 } })
    await service.command('cancel')
    await service.reaches('compensated')
    expect(refund.mock.calls.map(([{ charge }]) => charge)).toEqual(['c1', 'c1'])
  }))

test('[SG21] nothing is compensated while an irreversible call may have happened', () =>
  withService(async service => {
    const call = vi.fn(() => service.sleep(3_000))
    service.deploy({ hold, ship: { call, maxAttempts: 1, irreversible: true } })
    const slow = service.run('a', { withinMs: 1_500 })
    await service.until(() => call.mock.calls.length > 0)
    await expect(service.command('cancel')).rejects.toThrow('its irreversible step starts')
    expect(await slow).not.toBeInstanceOf(Error)
    call.mockImplementation(down)
    expect(await service.run('b')).toMatchObject({ name: 'SagaParked' })
    expect([await service.ledger('a'), await service.ledger('b')]).toEqual([['held'], ['held']])
    await service.command('cancel', 'b')
    await service.reaches('compensated', 'b')
  }))

test('[SG15] a scheduled saga can be cancelled, and a completed or unknown one cannot', () =>
  withService(async service => {
    const call = vi.fn()
    service.deploy({ charge: { call, undo: { call } } })
    const outcome = service.run('a', { delayMs: 60_000 })
    await service.reaches('running')
    await service.command('cancel')
    expect(await service.command('cancel')).toMatchObject({ state: 'compensated' })
    expect(await outcome).toMatchObject({ name: 'Undone' })
    expect(call).not.toHaveBeenCalled()
    await service.run('b')
    await expect(service.command('cancel', 'b')).rejects.toThrow('saga orders b is completed')
    await expect(service.command('cancel', 'c')).rejects.toThrow('there is no run orders c')
  }))
