/** Signals, dates and conditions, through the public API. */
import { expect, expectTypeOf, test, vi } from 'vitest'
import type { Transaction } from '../../data/model/transaction.ts'
import { attachAdmin } from '../../hosts/join/admin.ts'
import { append, Ledger, type Service, withService } from '../worker/sagas.fixture.ts'
import { type ArgsOf, type RescheduleOptions, type ResultsOf, type RunOptions, saga } from './definition.ts'

const hold = { ...append('hold'), undo: append('release') }
const ship = append('ship')
const paid = { wait: 'paid' } as const
const never = Date.UTC(2100, 0)

const signal = (service: Service, value?: unknown, { key = 'a', name = 'paid' } = {}) =>
  service.app(1).transaction(tx => tx.signal(service.saga(1), key, name, value))
const start = (service: Service, options?: RunOptions, key = 'a') =>
  service.app().transaction(tx => tx.run(service.saga(), key, {}, options))
const move = (service: Service, options: RescheduleOptions, key = 'a') =>
  service.app().transaction(tx => tx.reschedule(service.saga(), key, options))

test('[SG22] a waiting saga has no worker, is not stuck, and continues after a restart', () =>
  withService(async service => {
    const steps = { hold, paid: { ...paid, timeoutMs: 900_000 }, ship }
    service.deploy(steps)
    await start(service)
    await service.sleep(62_000)
    expect(service.app().wiring.openRuns()).toMatchObject([
      { state: 'waiting', waitingFor: 'paid: signal paid, timeout 900 s', isStuck: false },
    ])
    expect(service.apps.map(app => app.wiring.engine.activeCount)).toEqual([0, 0, 0])
    service.deploy({ ...steps, ship: { call: () => service.sleep(1_000) } })
    expect(await signal(service, 7)).toBe('accepted')
    await service.sleep(300)
    expect(service.app().wiring.openRuns()).toMatchObject([{ state: 'running', isStuck: false }])
    expect(await service.run()).toEqual({ paid: 7 })
  }))

test('[SG22] a timeout fails the saga, and the sender learns that its signal is late', () =>
  withService(async service => {
    service.deploy({ hold, paid: { ...paid, timeoutMs: 500, undo: append('refund') }, ship })
    expect(await service.run()).toMatchObject({ name: 'Undone', step: 'paid' })
    expect([await signal(service), await signal(service)]).toEqual(['late', 'late'])
    expect((await service.status())?.failure?.cause).toBe('timeout')
    expect(await service.ledger()).toEqual(['hold', 'release'])
  }))

test('[SG22] a wait that continues after its timeout starts after the delay, and its saga is counted once', () =>
  withService(async service => {
    service.deploy({ paid: { ...paid, timeoutMs: 500, onTimeout: 'continue' } })
    const startMs = service.nowMs()
    expect(await service.run('a', { delayMs: 1_000 })).toEqual({})
    expect(service.nowMs() - startMs).toBeGreaterThanOrEqual(1_500)
    expect(await signal(service)).toBe('late')
    await service.sleep(1_000)
    const counts = service.apps.map(app => app.wiring.engine.counters.get('orders')?.completed)
    expect([counts.sort(), service.reports]).toEqual([[0, 0, 1], []])
  }))

test('[SG23] a signal commits with its transaction, and repetitions are recognized', () =>
  withService(
    async service => {
      service.deploy({ paid, ship })
      await start(service)
      const aborted = service.app().transaction(async tx => {
        await tx.signal(service.saga(), 'a', 'paid', 0)
        throw new Error('aborted')
      })
      await expect(aborted).rejects.toThrow('aborted')
      const outcomes = await Promise.all([signal(service, { a: 1, b: 2 }), signal(service, { b: 2, a: 1 })])
      expect(outcomes.sort()).toEqual(['accepted', 'duplicate'])
      expect(await service.run()).toEqual({ paid: { a: 1, b: 2 } })
      expect(await signal(service, 3)).toBe('conflict')
      await expect(signal(service, 1, { name: 'payed' })).rejects.toThrow(
        'no step that waits for signal payed',
      )
      await expect(signal(service, new Map())).rejects.toThrow('the value of signal paid')
    },
    { replicas: 3 },
  ))

test('[SG24] signals before the start are kept within limits, and outlive the retention once it has started', () =>
  withService(
    async service => {
      service.deploy({ gate: { wait: 'gate' }, paid })
      expect([await signal(service, 1), await signal(service, 1), await signal(service, 2)]).toEqual([
        'buffered',
        'duplicate',
        'conflict',
      ])
      await signal(service, 1, { key: 'b' })
      await service.sleep(300)
      await expect(signal(service, 1, { key: 'c' })).rejects.toThrow('limit of 2')
      await expect(signal(service, 'x'.repeat(40_000))).rejects.toThrow('exceeds 32768 bytes')
      expect((await service.run('a', { args: { text: 'x'.repeat(1_020_000) } })).message).toContain(
        'space for its signals',
      )
      expect((await service.run('a', { args: { paid: 1 } })).message).toContain('would replace the argument')
      await start(service)
      await service.until(() =>
        service.logs.includes('signal paid expired, because run orders b did not start'),
      )
      await service.until(() => service.app(1).wiring.groups.all[0].keyCount === 1)
      expect(await signal(service, 2, { key: 'b' })).toBe('buffered')
      expect((await service.status())?.unusedSignals).toEqual({ paid: 1 })
      await signal(service, undefined, { name: 'gate' })
      expect(await service.run()).toEqual({ gate: true, paid: 1 })
    },
    { idempotency: { retentionMs: 3_000, maxKeys: 2 } },
  ))

test('[SG25] an accepted signal is compensated although the saga fails before its step', () =>
  withService(async service => {
    const change = (tx: Transaction, args: { paid: number }) =>
      tx.get(Ledger, 'a').append(`refund ${args.paid}`)
    service.deploy({ gate: { wait: 'gate' }, paid: { ...paid, undo: { change } } })
    await start(service)
    await signal(service, 7)
    await service.command('cancel')
    await service.reaches('compensated')
    expect([await service.ledger(), await signal(service, 7)]).toEqual([['refund 7'], 'duplicate'])
  }))

test('[SG26] a decision survives retries and deployments, and an omitted step is not compensated', () =>
  withService(async service => {
    const call = vi.fn().mockRejectedValueOnce(new Error('down'))
    const steps = (flag: boolean) => ({
      hold: { ...hold, when: () => !flag },
      review: { wait: 'review', when: () => !flag },
      mail: { call, when: () => flag },
      paid,
    })
    service.deploy(steps(true))
    await start(service)
    await service.until(async () => (await service.status())?.waitingFor === 'mail: down')
    service.deploy(steps(false))
    await service.reaches('waiting')
    expect(await signal(service, 1, { name: 'review' })).toBe('unexpected')
    const status = await service.command('cancel')
    expect(status.steps.map(({ state }) => state)).toEqual(['omitted', 'omitted', 'done', 'pending'])
    expect([status.state, await service.ledger()]).toEqual(['compensated', []])
  }))

test('[SG26] an asynchronous condition or an invalid date parks the saga until it is fixed', () =>
  withService(async service => {
    service.deploy({ due: { when: (async () => false) as never, at: () => 1 } })
    expect(await service.run()).toMatchObject({ name: 'SagaParked' })
    await service.sleep(300)
    service.deploy({ due: { when: () => true, at: () => new Date('soon') } })
    await service.command('retry')
    expect((await service.run()).message).toContain('the date of step due is Invalid Date')
    await move(service, { at: 1 })
    await service.command('retry')
    expect(await service.run()).toEqual({})
  }))

test('[SG27] a date can be moved before and during its wait, or cancelled, but not afterwards', () =>
  withService(async service => {
    service.deploy({ due: { at: () => 1 }, ship })
    await start(service, { at: new Date(never) })
    expect(await service.status()).toMatchObject({ state: 'waiting', at: never })
    await move(service, { step: 'due', at: never })
    await move(service, { at: 1 })
    await service.until(
      async () => (await service.status())?.waitingFor === 'due: until 2100-01-01T00:00:00.000Z',
    )
    await expect(move(service, { at: 1 })).rejects.toThrow('no longer waits for this date')
    await expect(move(service, { step: 'ship', at: 1 })).rejects.toThrow('set `step` to due')
    await move(service, { step: 'due', at: 1 })
    await service.reaches('completed')
    await start(service, { at: never }, 'b')
    expect(await service.command('cancel', 'b')).toMatchObject({ state: 'compensated' })
    await expect(move(service, { at: 1 }, 'b')).rejects.toThrow('is cancelled')
    await expect(start(service, { at: 1, delayMs: 1 }, 'c')).rejects.toThrow('either delayMs')
  }))

test.each([
  ['its signal is renamed', { paid: { wait: 'settled' }, ship }, 'settled'],
  ['its step is renamed', { payment: paid, ship }, 'paid'],
  ['it is retired', { paid: { ...paid, retired: true }, ship }, 'paid'],
  ['it is removed', { ship }, 'paid'],
])('[SG28] a wait still gets its signal after %s', (_, steps, name) =>
  withService(async service => {
    service.deploy({ paid, ship })
    await start(service)
    service.deploy(steps)
    expect(await signal(service, 7, { name })).toBe('accepted')
    expect(await service.run()).toEqual({ paid: 7 })
  }),
)

test('[SG28] an added wait applies to new sagas, and code without the condition leaves their step alone', () =>
  withService(async service => {
    service.deploy({ ship })
    await start(service, { delayMs: 500 }, 'old')
    const steps = { paid, ship: { ...ship, when: () => false } }
    service.deploy(steps)
    expect(await signal(service, 1, { key: 'old' })).toBe('unexpected')
    await start(service)
    await service.run('old')
    service.deploy({ paid, ship })
    await signal(service)
    await service.sleep(1_000)
    service.deploy(steps)
    await service.run()
    expect([await service.ledger('old'), await service.ledger()]).toEqual([['ship'], []])
  }))

test.each([
  [{ wait: '' }, 'use a signal name'],
  [{ wait: 'first' }, 'an earlier step waits for signal first'],
  [{ ...paid, ...ship }, 'cannot have `change`'],
  [{ ...paid, timeout: 900_000 }, 'cannot have `timeout`'],
  [{ ...paid, timeoutMs: 0 }, 'at least 1'],
  [{ ...paid, timeoutMs: 1, at: () => 1 }, 'either timeoutMs'],
  [{ ...paid, onTimeout: 'continue' }, 'add timeoutMs'],
  [{ at: 5 }, 'use a function'],
  [{ ...ship, when: false }, 'when is false (a boolean): use a function'],
])('[SG16] the step %j is invalid', (step, message) => {
  expect(() => saga({ type: 'orders', steps: { first: { wait: 'first' }, step } as never })).toThrow(message)
})

test('[SG16] the compiler knows signals, and results that may be missing', () => {
  const Order = saga({
    type: 'orders',
    steps: {
      payment: { wait: 'paid', at: ({ due }: { due: number }) => due, onTimeout: 'continue' },
      ship: {
        when: ({ payment }: { payment?: number }) => payment !== undefined,
        call: ({ payment }: { payment: number }) => `${payment}`,
      },
      log: { call: (_: { payment?: number }) => {} },
      approval: { wait: 'approved' },
    },
  })
  expectTypeOf<ArgsOf<typeof Order>>().toEqualTypeOf<{ due: number }>()
  expectTypeOf<ResultsOf<typeof Order>['payment']>().toEqualTypeOf<number | undefined>()
  expectTypeOf<ResultsOf<typeof Order>['ship']>().toEqualTypeOf<string | undefined>()
  void ((tx: Transaction) => [
    tx.signal(Order, 'a', 'paid', 7),
    tx.signal(Order, 'a', 'approved'),
    // @ts-expect-error: another type
    tx.signal(Order, 'a', 'paid', '7'),
    // @ts-expect-error: an unknown signal
    tx.signal(Order, 'a', 'payment', 7),
  ])
  const tax = { when: () => false, call: () => 19 }
  // @ts-expect-error: the result may be missing
  saga({ type: 'orders', steps: { tax, bill: { call: (args: { tax: number }) => args.tax } } })
})

test('[SG24] erasure removes waiting sagas and buffered signals, and rejects a late signal', () =>
  withService(async service => {
    service.deploy({ paid })
    await start(service, {}, 'acme/1')
    await start(service, { at: never }, 'acme/2')
    await signal(service, 1, { key: 'acme/3' })
    expect(await service.app().erase('acme/', { cancelSagas: true })).toMatchObject({ rows: 3 })
    await expect(signal(service, 1, { key: 'acme/1' })).rejects.toThrow('erased')
  }))

test('[SG30] monitoring counts waiting sagas without reading them', () =>
  withService(async service => {
    service.deploy({ paid, gate: { call: () => Promise.reject(new Error('down')) } })
    await Promise.all(Array.from({ length: 20 }, (_, at) => start(service, {}, `k${at}`)))
    await signal(service, 1, { key: 'k7' })
    await service.command('cancel', 'k8')
    await service.sleep(500)
    const attach = vi.fn()
    attachAdmin({ attach } as never, service.app())
    const admin = attach.mock.lastCall?.[0]
    const reads = vi.spyOn(service.app().wiring.groups.all[0].changeStream, 'stored')
    expect(admin.stuck(10)).toEqual({ sagas: [], count: 0 })
    expect(admin.metrics()[0].samples).toContainEqual({
      labels: { type: 'orders', state: 'waiting' },
      value: 18,
    })
    const list = (query: object) => admin.sagas.list({ limit: 2, ...query }).replicas[0]
    expect(list({})).toMatchObject({ total: 19, sagas: [{ key: 'k7' }, { state: 'waiting' }] })
    expect(reads.mock.calls.length).toBeLessThan(10)
    const queries = [{ state: 'waiting' }, { state: 'running' }, { type: 'orders' }, { type: 'other' }]
    expect(queries.map(query => list(query).total)).toEqual([18, 1, 19, 0])
  }))

test('[SG28] a saga keeps the order of its waits and conditions when a deployment reverses it', () =>
  withService(async service => {
    const [gate, gift] = [{ wait: 'gate' }, { ...append('gift'), when: () => true }]
    service.deploy({ gate, hold, paid, gift, ship })
    await start(service)
    service.deploy({ ship: { ...ship, when: () => false }, gift, paid, hold, gate })
    await signal(service)
    await service.sleep(500)
    expect(await service.ledger()).toEqual([])
    await signal(service, 1, { name: 'gate' })
    await service.run()
    expect(await service.ledger()).toEqual(['hold', 'gift', 'ship'])
  }))

test('[SG28] a condition does not mistake a renamed wait for a timeout', () =>
  withService(async service => {
    service.deploy({ paid, ship: { ...ship, when: (args: { paid?: true }) => args.paid === true } })
    await start(service)
    service.deploy({
      payment: paid,
      ship: { ...ship, when: (args: { payment?: true }) => args.payment === true },
    })
    await signal(service)
    expect((await service.run()).message).toContain('reads the result of payment')
  }))

test('[SG25] a signal that races a timeout and a cancellation is shipped, refunded or late', () =>
  withService(async service => {
    const pack = { call: () => service.sleep(30) }
    service.deploy({ paid: { ...paid, timeoutMs: 500, undo: append('refund') }, pack, ship })
    const race = async (_: unknown, at: number) => {
      const key = `k${at}`
      await start(service, {}, key)
      const [outcome] = await Promise.all([
        service.sleep(380 + 4 * at).then(() => signal(service, 1, { key })),
        at % 2 === 0 &&
          Promise.allSettled([service.sleep(400 + 3 * at).then(() => service.command('cancel', key, 2))]),
      ])
      await service.run(key)
      return `${outcome}: ${await service.ledger(key)}`
    }
    const seen = new Set(await Promise.all(Array.from({ length: 40 }, race)))
    expect([...seen].sort()).toEqual(['accepted: refund', 'accepted: ship', 'late: '])
  }))
