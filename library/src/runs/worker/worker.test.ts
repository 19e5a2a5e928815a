/** Slow, paused, crashing and limited workers. */
import { describe, expect, test, vi } from 'vitest'
import { keyIn } from '../../app.fixture.ts'
import type { Transaction } from '../../data/model/transaction.ts'
import type { Step, StepContext } from '../journal/definition.ts'
import { Impossible } from '../journal/errors.ts'
import { append, hang, Ledger, type Service, untilAborted, withService } from './sagas.fixture.ts'

const hold = { ...append('held'), undo: append('released') }
const decline = { call: () => Promise.reject(new Impossible('declined')) }

test('[SG1] a worker that wakes after a takeover cannot fail the saga', () =>
  withService(
    async service => {
      const charged = Promise.withResolvers<void>()
      const refund = vi.fn()
      const stale = async () => {
        service.pause(0, charged.promise)
        await charged.promise
        throw new Error('the seat is taken')
      }
      const charge = async () => {
        charged.resolve()
        await service.sleep(3_000)
      }
      service.deploy(at => ({
        hold: at === 0 ? { change: stale } : hold,
        charge: { call: charge, undo: { call: refund } },
        sell: append('sold'),
      }))
      await service.app().transaction(tx => tx.run(service.saga(), 'a', {} as never))
      expect(await service.run()).not.toBeInstanceOf(Error)
      expect(await service.ledger()).toEqual(['held', 'sold'])
      expect(refund).not.toHaveBeenCalled()
    },
    { deadlineMs: 60_000 },
  ))

test('[SG2] a late failure does not revive a finished saga', () =>
  withService(async service => {
    const finished = Promise.withResolvers<void>()
    const stale = () => {
      service.pause(0, finished.promise)
      return finished.promise.then(decline.call)
    }
    service.deploy(at => ({ hold, charge: { call: at === 0 ? stale : () => 'c1' } }))
    const first = service.run()
    await service.sleep(2_000)
    await service.run('a', { at: 1 })
    const status = await service.status('a', 1)
    finished.resolve()
    expect(await first).toEqual({ charge: 'c1' })
    await service.sleep(12_000)
    expect([await service.status(), await service.ledger()]).toEqual([status, ['held']])
  }))

test('[SG6] a slow call runs once, however often the request is repeated', () =>
  withService(async service => {
    const call = vi.fn(() => service.sleep(36_000))
    service.deploy({ ask: { call } })
    const first = service.run()
    await service.sleep(2_000)
    await Promise.all([first, ...[0, 1, 2].map(at => service.run('a', { at }))])
    expect(call).toHaveBeenCalledOnce()
  }))

test('[SG6] a worker that has lost its lease aborts its signal', () =>
  withService(async service => {
    const aborted = Promise.withResolvers<Error>()
    const call: typeof untilAborted = (...args) => {
      service.pause(0, service.sleep(25_000))
      return untilAborted(...args).finally(() => aborted.resolve(args[2].signal.reason))
    }
    service.deploy(at => ({ ask: { call: at === 0 ? call : () => 1 } }))
    await service.run()
    expect((await aborted.promise).message).toMatch(/took over|could not be renewed/)
  }))

test('[SG7] at the deadline, holds are released at once, and the compensation waits for its call', () =>
  withService(async service => {
    const events: string[] = []
    const call = () => service.sleep(20_000).then(() => events.push('put'))
    service.deploy({ hold, rent: { call, undo: { call: () => events.push('delete') } } })
    expect(await service.run('a', { withinMs: 3_000 })).toMatchObject({
      name: 'Undone',
      pendingSteps: ['rent'],
    })
    expect([await service.ledger(), events]).toEqual([['held', 'released'], []])
    await service.reaches('compensated')
    expect(events).toEqual(['put', 'delete'])
  }))

test('[SG4, SG7] a call is aborted at its timeout, and retried with backoff up to maxAttempts', () =>
  withService(async service => {
    const starts: number[] = []
    const call: typeof untilAborted = (...args) => {
      starts[args[2].attempt - 1] = service.nowMs()
      return untilAborted(...args)
    }
    const backoff = { initialMs: 1_000, factor: 3, maxMs: 4_000 }
    service.deploy({ hold, ask: { call, timeoutMs: 1_000, maxAttempts: 4, backoff } })
    expect(await service.run()).toMatchObject({ message: 'no attempts are left: it timed out after 1000 ms' })
    expect(starts.slice(1).map((ms, at) => Math.floor((ms - (starts[at] ?? 0)) / 1_000))).toEqual([2, 4, 5])
    expect(await service.ledger()).toEqual(['held', 'released'])
  }))

test('[SG7] an attempt that outlives its compensation is compensated again', () =>
  withService(async service => {
    const events: string[] = []
    const rent: Step = {
      call: (_, _key, { attempt }) =>
        service.sleep(attempt === 1 ? 20_000 : 1).then(() => events.push('put')),
      timeoutMs: 1_000,
      undo: { call: () => events.push('delete') },
    }
    service.exclusiveAttempts = false
    service.deploy({ rent, decline })
    await service.run()
    await service.reaches('parked')
    expect(events).toEqual(['put', 'delete'])
    await service.reaches('compensated')
    expect(events).toEqual(['put', 'delete', 'put', 'delete'])
  }))

test('[SG8] a step that crashes its process is parked, and the sagas beside it complete', () =>
  withService(async service => {
    let crashes = 0
    let isFixed = false
    const stepsOf = (at: number): Record<string, Step> => ({
      read: {
        async call(_, key) {
          if (!key.includes('poison') || isFixed) return service.sleep(1_000)
          await service.sleep(500)
          crashes++
          service.restart(at, stepsOf(at))
          return hang()
        },
      },
    })
    service.deploy(stepsOf)
    for (const key of ['a', 'poison', 'b']) void service.run(key)
    await service.until(() => service.reports.length > 0)
    expect(crashes).toBe(6)
    expect(await service.run('poison')).toMatchObject({ name: 'SagaParked', code: 'SYNOD_SAGA_PARKED' })
    for (const key of ['a', 'b']) await service.reaches('completed', key)
    isFixed = true
    await service.command('retry', 'poison')
    await service.reaches('completed', 'poison')
  }))

test('[SG9] a process runs no more instances of a step than its concurrency', () =>
  withService(async service => {
    const peaks = [0, 0, 0]
    service.deploy(at => {
      let running = 0
      const call = async () => {
        peaks[at] = Math.max(peaks[at] ?? 0, ++running)
        await service.sleep(100)
        running--
        return 'sent'
      }
      return { hold, send: { call, concurrency: 3 } }
    })
    const runs = Array.from({ length: 40 }, (_, n) => service.run(`${n}`, n % 2 ? { delayMs: 100 } : {}))
    expect(await Promise.all(runs)).toEqual(Array(40).fill({ send: 'sent' }))
    expect(Math.max(...peaks)).toBe(3)
  }))

test('[SG9] a saga that times out while it waits for a slot never makes its call', () =>
  withService(async service => {
    const call = vi.fn(() => service.sleep(5_000))
    service.deploy(at => (at === 0 ? { send: { call, concurrency: 1, undo: { call } } } : undefined))
    const first = service.run('a')
    await service.until(() => call.mock.calls.length > 0)
    expect(await service.run('b', { withinMs: 1_000 })).toMatchObject({
      pendingSteps: [],
    })
    await first
    await service.sleep(2_000)
    expect(call).toHaveBeenCalledOnce()
  }))

test.each([
  ['returns in time', 1, undefined],
  ['obeys its signal', 2, untilAborted],
  ['hangs', 2, hang],
])('[SG10] a process leaves while its call %s, and another one completes the saga', (_, calls, first) =>
  withService(async service => {
    const call = vi
      .fn<NonNullable<Step['call']>>()
      .mockImplementationOnce(first ?? (() => service.sleep(3_000)))
    service.deploy({ send: { call }, sell: append('sold') })
    const waiting = service.run()
    await service.until(() => call.mock.calls.length > 0)
    await service.app().wiring.end()
    expect(await waiting).toMatchObject({ name: 'IndefiniteError' })
    await service.run('a', { at: 1 })
    expect([call.mock.calls.length, await service.ledger('a', 1)]).toEqual([calls, ['sold']])
  }),
)

test('[SG10] a leaving process accepts the calls of a running step, and rejects all others', () =>
  withService(async service => {
    const call = vi.fn(async () => {
      await service.sleep(2_000)
      await service.app().get(Ledger, 'a').append('called')
      await service.app().transaction(tx => tx.get(Ledger, 'a').append('committed'))
      return (await service.app().list(Ledger, '')).length
    })
    service.deploy({ send: { call, maxAttempts: 1 } })
    void service.run()
    await service.until(() => call.mock.calls.length > 0)
    const ended = service.app().wiring.end()
    await expect(service.ledger()).rejects.toThrow('has left its cluster')
    await ended
    expect(await service.run('a', { at: 1 })).toEqual({ send: 1 })
    expect([call.mock.calls.length, await service.ledger('a', 1)]).toEqual([1, ['called', 'committed']])
  }))

test('[SG10] a process that has left rejects the calls of a step that it has abandoned', () =>
  withService(async service => {
    const late = Promise.withResolvers<unknown>()
    const call = vi.fn(async () => {
      await service.sleep(8_000)
      await service.app().get(Ledger, 'a').append('late').then(late.resolve, late.resolve)
    })
    service.deploy({ send: { call, maxAttempts: 1 } })
    void service.run()
    await service.until(() => call.mock.calls.length > 0)
    await service.app().wiring.end()
    expect(await late.promise).toMatchObject({ name: 'Unavailable' })
  }))

test('[SG10] a shutdown waits for a call that a step has made without waiting for it', () =>
  withService(async service => {
    const append = async (tx: Transaction) => {
      await service.sleep(2_000)
      await tx.get(Ledger, 'a').append('late')
    }
    const committed = vi.fn()
    const call = vi.fn(async () => {
      await service.sleep(2_000)
      void service.app().transaction(append).then(committed)
    })
    service.deploy({ send: { call } })
    void service.run()
    await service.until(() => call.mock.calls.length > 0)
    await service.app().wiring.end()
    expect(committed).toHaveBeenCalledOnce()
  }))

test('[SG10] a shutdown ends a subscription whose step has returned', () =>
  withService(async service => {
    const follow = async () => {
      for await (const _ of service.app().watch(Ledger, 'never'));
      return 'ended'
    }
    let loop: Promise<string> | undefined
    const call = () => {
      loop = follow()
    }
    service.deploy({ send: { call } })
    await service.run()
    await service.app().wiring.end()
    expect(await loop).toBe('ended')
  }))

test('[SG10, SG14] a leaving process accepts the calls of onFailure', () =>
  withService(async service => {
    const call = vi.fn(() => service.sleep(300).then(decline.call))
    service.onFailure = () => service.app().get(Ledger, 'a').append('reported')
    service.deploy({ send: { call } })
    void service.run()
    await service.until(() => call.mock.calls.length > 0)
    await service.app().wiring.end()
    expect(await service.ledger('a', 1)).toEqual(['reported'])
  }))

test.each([
  { process: 'member', cause: 'a shutdown' },
  { process: 'client', cause: 'a shutdown' },
  { process: 'member', cause: 'its timeout' },
])('[SG72] a step on a $process does not continue after its loop if $cause aborts it', ({ process, cause }) =>
  withService(async service => {
    let at = 0
    const continued = vi.fn()
    const call = vi
      .fn<NonNullable<Step['call']>>()
      .mockImplementationOnce(async (_, _key, { signal }: StepContext) => {
        for await (const _ of service.app(at).watch(Ledger, 'never', { signal }));
        continued()
      })
    service.deploy({ send: { call, timeoutMs: 20_000 } })
    if (process === 'client') at = service.connect()
    void service.run('a', { at })
    await service.until(() => call.mock.calls.length > 0)
    if (cause === 'a shutdown') await service.app(at).wiring.end()
    await service.run('a', { at: 1 })
    expect([call.mock.calls.length, continued.mock.calls.length]).toEqual([2, 0])
  }),
)

test('[SG72] a step that aborts its own subscription continues', () =>
  withService(async service => {
    const call = async (_: unknown, _key: string, context: StepContext) => {
      const own = new AbortController()
      const signal = AbortSignal.any([context.signal, own.signal])
      for await (const _ of service.app().watch(Ledger, 'never', { signal })) own.abort()
      return 'continued'
    }
    service.deploy({ send: { call, maxAttempts: 1 } })
    expect(await service.run()).toEqual({ send: 'continued' })
  }))

describe.each([0, 8_000])(
  'a transaction that takes %i ms starts a run while its process leaves',
  durationMs => {
    const kinds = {
      call: (run: () => void) => ({ call: run, maxAttempts: 1 }),
      change: (run: () => void) => ({ change: run }),
    }

    test.each(['call', 'change'] as const)(
      '[SG71] another process runs its %s, without waiting for a lease',
      kind =>
        withService(async service => {
          const ranAt: number[] = []
          service.deploy(at => ({ send: kinds[kind](() => void ranAt.push(at)) }))
          const client = service.connect()
          const claimed = Promise.withResolvers<void>()
          const started = service.app(client).transaction(async tx => {
            await tx.run(service.saga(client), 'a', {} as never)
            claimed.resolve()
            await service.sleep(durationMs)
          })
          await claimed.promise
          await Promise.all([started, service.app(client).wiring.end()])
          await service.sleep(2_000)
          expect(await service.status()).toMatchObject({ state: 'completed' })
          expect(ranAt).toHaveLength(1)
        }),
    )
  },
)

test.each<[string, (service: Service, at: number) => Promise<unknown>]>([
  [
    'another run',
    (service, at) => service.app(at).run(service.saga(at), 'other', { isOther: true } as never),
  ],
  [
    'another run, and wraps its error',
    (service, at) =>
      service
        .app(at)
        .run(service.saga(at), 'other', { isOther: true } as never)
        .catch(cause => Promise.reject(new Error('it has failed', { cause }))),
  ],
  [
    'an update',
    async (service, at) => {
      for await (const _ of service.app(at).watch(Ledger, 'never'));
    },
  ],
])('[SG10, SG40] a step that waits for %s loses no attempt when its process leaves', (_, wait) =>
  withService(async service => {
    const attempts: number[] = []
    service.deploy(at => ({
      send: {
        maxAttempts: 2,
        async call({ isOther }) {
          if (isOther) return hang()
          attempts.push(at)
          if (attempts.length === 1) await wait(service, at)
          if (attempts.length === 2) throw new Error('the service is down')
          return attempts.length
        },
      },
    }))
    void service.run()
    await service.until(() => attempts.length > 0)
    await service.sleep(500)
    await service.app().wiring.end()
    expect(await service.run('a', { at: 1 })).toEqual({ send: 3 })
  }),
)

test('[SG15, AP76] cancel reaches a worker that has no replica of its journal', () =>
  withService(
    async service => {
      const call = vi.fn(untilAborted)
      service.deploy({ hold, send: { call } })
      const outcome = service.run(keyIn(1))
      await service.until(() => call.mock.calls.length > 0)
      await service.command('cancel', keyIn(1), 4)
      expect(await outcome).toMatchObject({ name: 'Undone', message: 'it was cancelled' })
      expect(call.mock.calls[0]?.[2].signal.aborted).toBe(true)
      expect(await service.ledger(keyIn(1))).toEqual(['held', 'released'])
    },
    { replicas: 3 },
  ))

test('[SG18] a started saga records its calls while the cluster is full', () => {
  let isFull = false
  const capacityError = (left: number) => (isFull && left > 1 ? 'full' : undefined)
  return withService(
    async service => {
      const call = vi.fn(() => {
        isFull = true
        return 'x'.repeat(5_000)
      })
      service.deploy({ charge: { call } })
      expect(await service.run()).toHaveProperty('charge')
      expect(await service.run('b')).toMatchObject({ name: 'Refused' })
      expect(call).toHaveBeenCalledOnce()
    },
    { capacityError },
  )
})

test('run resolves with the last commit of its own worker, without waiting for the local replica', () =>
  withService(async service => {
    service.deploy({ hold, sell: append('sold') })
    await service.run('first')
    const at = (service.leader + 1) % 3
    const [{ changeStream }] = service.app(at).wiring.groups.all
    vi.spyOn(changeStream, 'changed').mockReturnValue()
    const stalled = service.sleep(2_000).then(() => 'stalled')
    expect(await Promise.race([service.run('a', { at }), stalled])).toEqual({})
    expect(await service.ledger('a', at)).toEqual(['held', 'sold'])
  }))
