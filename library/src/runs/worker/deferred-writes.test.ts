/** Failures while the start of a saga, or the result of a call, waits for the commit of a change. */

import { IndefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import { afterEach, expect, test, vi } from 'vitest'
import { Store } from '../../data/store/store.ts'
import type { Step, Steps } from '../journal/definition.ts'
import { saga } from '../journal/definition.ts'
import { withCluster } from '../workflows/workflows.fixture.ts'
import { JournalStore } from './journal-store.ts'
import { append, hang, Ledger, type Service, withService } from './sagas.fixture.ts'

const debit = { ...append('debited'), undo: append('refunded') }
const credit = append('credited')

afterEach(() => void vi.restoreAllMocks())

/** A change that waits for `before`, and then appends. */
function after(before: (key: string) => unknown, entry: string): Step {
  return {
    async change(tx, _, key) {
      await before(key)
      await tx.get(Ledger, key).append(entry)
    },
  }
}

async function statesOf(service: Service): Promise<string[] | undefined> {
  return (await service.status('a', 1))?.steps.map(({ state }) => state)
}

type Commit = () => ReturnType<Store['commitAlone']>

/** Replaces the next commits that write a journal, one for each fault. */
function injectFaults(...faults: ((commit: Commit) => ReturnType<Commit>)[]): void {
  const { commitAlone } = Store.prototype
  vi.spyOn(Store.prototype, 'commitAlone').mockImplementation(function (this: Store, ...args) {
    const commit: Commit = () => commitAlone.apply(this, args)
    const fault = args[0].some(({ op, key }) => op === 'put' && key.includes('orders'))
      ? faults.shift()
      : undefined
    return fault === undefined ? commit() : fault(commit)
  })
}

const lostRequest = (): Promise<never> => Promise.reject(new IndefiniteError('no response'))
const lostResponse = (commit: Commit): Promise<never> => commit().then(lostRequest)
const unavailable = (): Promise<never> => Promise.reject(new Unavailable('no leader'))

test.each([
  ['the start', 0, lostRequest],
  ['the start', 0, lostResponse],
  ['the start', 0, unavailable],
  ['the result', 1, lostRequest],
  ['the result', 1, lostResponse],
  ['the result', 1, unavailable],
])('[SG3, SG37] every step runs once if the commit with %s fails (%#)', (_, skipped, fault) =>
  withService(async service => {
    const call = vi.fn(() => 'c1')
    service.deploy({ debit, charge: { call }, credit })
    injectFaults(...Array(skipped).fill((commit: Commit) => commit()), fault)
    expect(await service.run()).toEqual({ charge: 'c1' })
    expect([await service.ledger(), call.mock.calls.length]).toEqual([['debited', 'credited'], 1])
  }),
)

test.each([
  [unavailable, 'Unavailable'],
  [lostRequest, 'IndefiniteError'],
])('[SG38] if both commits of a start fail, the error is definite only if both are (%#)', (fault, name) =>
  withService(async service => {
    const call = vi.fn()
    service.deploy({ debit, charge: { call } })
    injectFaults(fault, unavailable)
    expect(await service.run()).toMatchObject({ name })
    await service.until(() => service.app().wiring.engine.activeCount === 0)
    expect([await service.status(), await service.ledger(), call.mock.calls, service.logs]).toEqual([
      undefined,
      [],
      [],
      [],
    ])
  }),
)

test('[SG38] a start that fails alone waits for its commit with the change', () =>
  withService(async service => {
    service.deploy({ debit })
    injectFaults(commit => service.sleep(6_000).then(commit), unavailable)
    expect(await service.run()).toEqual({})
    expect(await service.ledger()).toEqual(['debited'])
  }))

test('[SG38] a saga does not start again if its key expires before its first commit is acknowledged', () =>
  withService(
    async service => {
      service.deploy({ debit })
      injectFaults(commit =>
        commit()
          .then(() => service.sleep(5_000))
          .then(lostRequest),
      )
      expect(await service.run()).toMatchObject({ name: 'IndefiniteError' })
      await service.sleep(12_000)
      expect(await service.ledger()).toEqual(['debited'])
    },
    { idempotency: { retentionMs: 1_000 } },
  ))

test('[SG38, JB10] a saga does not start again if its own retention ends before that acknowledgement', () =>
  withCluster(
    async cluster => {
      cluster.deploy(saga({ type: 'orders', retention: { completedMs: 1_000 }, steps: { debit } }))
      injectFaults(commit =>
        commit()
          .then(() => cluster.sleep(5_000))
          .then(lostRequest),
      )
      const outcome = await cluster.run()
      await cluster.sleep(2_000)
      expect([await cluster.ledger(), outcome]).toMatchObject([['debited'], { name: 'IndefiniteError' }])
    },
    { leaseMs: 10_000 },
  ))

test('[SG38] a worker continues a saga whose start was in doubt, without losing an attempt', () =>
  withService(
    async service => {
      service.deploy({ debit, charge: { call: () => 'c1', maxAttempts: 1 } })
      injectFaults(lostResponse)
      expect(await service.run()).toMatchObject({ name: 'IndefiniteError' })
      expect(await service.run()).toEqual({ charge: 'c1' })
    },
    { idempotency: { retentionMs: 5_000 } },
  ))

test('[SG35] a change does not commit after a cancellation that its worker has not seen', () =>
  withService(async service => {
    const refund = vi.fn()
    service.deploy({ debit, charge: { call: () => 'c1', undo: { call: refund } }, credit })
    injectFaults(
      commit => commit(),
      commit => service.command('cancel').then(commit),
    )
    expect(await service.run()).toMatchObject({ name: 'Undone', message: 'it was cancelled' })
    await service.reaches('compensated')
    expect(await service.ledger()).toEqual(['debited', 'refunded'])
    expect(refund.mock.calls).toMatchObject([[{ charge: 'c1' }, 'orders/a/charge', {}]])
  }))

test('[SG1, SG35] the change of a worker that was replaced does not commit', () =>
  withService(
    async service => {
      service.deploy(at => ({
        charge: { call: () => at },
        credit: append(`credited by ${at === 0 ? 'first' : 'other'}`),
      }))
      injectFaults(
        commit => commit(),
        commit => {
          const completed = service.until(async () => (await service.status('a', 1))?.state === 'completed')
          service.pause(0, completed)
          return completed.then(commit)
        },
      )
      expect(await service.run()).not.toMatchObject({ charge: 0 })
      await service.until(() => service.app().wiring.engine.activeCount === 0)
      expect(await service.ledger()).toEqual(['credited by other'])
    },
    { deadlineMs: 60_000 },
  ))

test('[SG3, SG37] a change that throws runs once, and the write before it is kept', () =>
  withService(async service => {
    const [call, refund] = [vi.fn(() => 'c1'), vi.fn()]
    const change = vi.fn<NonNullable<Step['change']>>(async (tx, _, key) => {
      await tx.get(Ledger, key).append('partial')
      throw new Error('sold out')
    })
    service.deploy({ sell: { change } })
    expect(await service.run('b')).toMatchObject({ name: 'Undone', step: 'sell' })
    service.deploy({ charge: { call, undo: { call: refund } }, sell: { change } })
    expect(await service.run()).toMatchObject({ name: 'Undone', step: 'sell', pendingSteps: ['charge'] })
    await service.reaches('compensated')
    expect([change, call, refund].map(({ mock }) => mock.calls.length)).toEqual([2, 1, 1])
    expect([await service.ledger('a'), await service.ledger('b')]).toEqual([[], []])
  }))

test('[SG37] a slow change runs once, and the write before it commits meanwhile', () =>
  withService(async service => {
    const slow = vi.fn(() => service.sleep(2_000))
    service.deploy({
      debit: after(slow, 'debited'),
      charge: { call: () => 'c1' },
      credit: after(slow, 'credited'),
    })
    const outcome = service.run()
    for (const [index, states] of ['pending,pending,pending', 'done,done,pending'].entries()) {
      await service.until(() => slow.mock.calls.length > index)
      await service.sleep(400)
      expect((await statesOf(service))?.join()).toBe(states)
    }
    expect(await outcome).toEqual({ charge: 'c1' })
    expect([slow.mock.calls.length, await service.ledger()]).toEqual([2, ['debited', 'credited']])
  }))

test('[SG37] a result commits with the renewal of the lease if the commit of the change hangs', () =>
  withService(async service => {
    service.deploy({ charge: { call: () => 'c1' }, credit })
    injectFaults(commit => commit(), hang)
    void service.run()
    await service.sleep(6_000)
    expect(await statesOf(service)).toEqual(['done', 'pending'])
  }))

test('[SG37] a first change counts towards the deadline of the saga', () =>
  withService(async service => {
    service.deploy({ debit: after(() => service.sleep(450), 'debited') })
    expect(await service.run('a', { withinMs: 300 })).toMatchObject({ name: 'Undone' })
    expect(await service.ledger()).toEqual([])
  }))

test('[SG37] a saga starts although its first change has exceeded the timeout of the call', () =>
  withService(
    async service => {
      const wait = vi.fn().mockImplementationOnce(() => service.sleep(1_000))
      service.deploy({ debit: after(wait, 'debited') })
      await service.sleep(2_000)
      expect(await service.run()).toEqual({})
    },
    { deadlineMs: 200 },
  ))

test.each([1_000, 10_000])('[SG37] without a quorum, a start fails at its deadline of %i ms', deadlineMs =>
  withService(
    async service => {
      service.deploy({ debit })
      await service.sleep(2_000)
      await service.ledger()
      vi.spyOn(Store.prototype, 'commitAlone').mockImplementation((_, { dueAt }) =>
        service.sleep(Math.max(0, dueAt - service.nowMs())).then(unavailable),
      )
      const beganMs = service.nowMs()
      expect(await service.run()).toMatchObject({ name: 'Unavailable' })
      expect(service.nowMs() - beganMs).toBeLessThan(deadlineMs + 100)
    },
    { deadlineMs },
  ),
)

test('[SG36] a slow read of the key does not postpone the deadline of a start', () =>
  withService(
    async service => {
      service.deploy({ debit })
      await service.sleep(2_000)
      vi.spyOn(JournalStore.prototype, 'isUnused').mockReturnValue(service.sleep(3_000).then(() => true))
      vi.spyOn(Store.prototype, 'commitAlone').mockImplementation((_, { dueAt }) =>
        service.sleep(Math.max(0, dueAt - service.nowMs())).then(unavailable),
      )
      const beganMs = service.nowMs()
      expect(await service.run()).toMatchObject({ name: 'Unavailable' })
      expect(service.nowMs() - beganMs).toBeLessThan(5_100)
    },
    { deadlineMs: 5_000 },
  ))

test('[SG37] a saga starts within a short deadline if the commit of its first change hangs', () =>
  withService(
    async service => {
      service.deploy({ debit })
      await service.sleep(2_000)
      injectFaults(hang)
      void service.run()
      await service.sleep(1_000)
      expect(await statesOf(service)).toEqual(['pending'])
    },
    { deadlineMs: 1_000 },
  ))

test('[SG20, SG37] a saga starts if its process is paused beyond the deadline during the first change', () =>
  withService(async service => {
    const pause = vi.fn().mockImplementationOnce(() => {
      const resumed = service.sleep(25_000)
      service.pause(0, resumed)
      return resumed
    })
    service.deploy({ debit: after(pause, 'debited') })
    expect([await service.run(), await service.ledger()]).toEqual([{}, ['debited']])
  }))

test('[SG8, SG35] a change that crashes its process is parked, and repeats the call before it only once', () =>
  withService(async service => {
    const call = vi.fn(() => 'c1')
    const stepsOf = (at: number): Steps => ({
      charge: { call },
      credit: after(() => {
        service.restart(at, stepsOf(at))
        return hang()
      }, 'credited'),
    })
    service.deploy(stepsOf)
    void service.run()
    await service.until(() => service.reports.length > 0)
    expect(service.reports[0]?.steps).toMatchObject([{ state: 'done' }, { isParked: true }])
    expect(call).toHaveBeenCalledTimes(2)
  }))

test('[SG36] a crash in the first change leaves nothing, and the key can be used again', () =>
  withService(async service => {
    const crash = vi.fn(() => {
      service.restart(0, { debit })
      return hang()
    })
    service.deploy({ debit: after(crash, 'debited') })
    void service.run()
    await service.until(() => crash.mock.calls.length > 0)
    await service.sleep(1_000)
    expect([await service.status(), await service.run(), await service.ledger()]).toEqual([
      undefined,
      {},
      ['debited'],
    ])
  }))

test('[SG2, SG36] a repeated run does not execute the first change, on a member or a client', () =>
  withService(async service => {
    const seen = vi.fn()
    service.deploy({ debit: after(seen, 'debited') })
    await service.run()
    await service.sleep(1_000)
    for (const at of [0, 1, service.connect()]) expect(await service.run('a', { at })).toEqual({})
    expect(seen).toHaveBeenCalledOnce()
  }))

test('[SG2, SG36] of concurrent starts with other arguments, one runs, and the others are rejected', () =>
  withService(async service => {
    service.deploy({ debit })
    const outcomes = await Promise.all(
      [0, 0, 1, service.connect()].map((at, n) => service.run('a', { at, args: { n } })),
    )
    expect(outcomes.map(({ code }) => code).sort()).toEqual([...Array(3).fill('SYNOD_KEY_REUSED'), undefined])
    expect([await service.ledger(), service.logs]).toEqual([['debited'], []])
  }))

test('[SG36] a first change can signal its own saga', () =>
  withService(async service => {
    const approve: Step = { change: (tx, _, key) => tx.signal(service.saga(), key, 'approved') }
    service.deploy({ approve, approval: { wait: 'approved' } })
    expect(await service.run()).toEqual({ approve: 'accepted', approval: true })
  }))

test('[SG9, SG35, SG36] changes that share a commit keep to their concurrency', () =>
  withService(async service => {
    const peaks = { debit: 0, credit: 0 }
    const limited = (name: keyof typeof peaks): Step => {
      let running = 0
      const work = async (): Promise<void> => {
        peaks[name] = Math.max(peaks[name], ++running)
        await service.sleep(10)
        running--
      }
      return { ...after(work, name), concurrency: name === 'debit' ? 4 : 2 }
    }
    service.deploy(at =>
      at === 0
        ? { debit: limited('debit'), charge: { call: () => 1 }, credit: limited('credit') }
        : undefined,
    )
    const outcomes = await Promise.all(Array.from({ length: 12 }, (_, n) => service.run(`${n}`)))
    expect([outcomes, peaks]).toEqual([Array(12).fill({ charge: 1 }), { debit: 4, credit: 2 }])
  }))
