import { expect, test, vi } from 'vitest'
import { saga } from '../journal/definition.ts'
import { SagaCommandRejected } from '../journal/errors.ts'
import type { Workflow } from '../workflows/model/definition.ts'
import { decline, flow, flows, loseResponse, withCluster } from '../workflows/workflows.fixture.ts'
import { append } from './sagas.fixture.ts'

const Checked = saga({
  type: 'checks',
  steps: {
    check: {
      change(_tx, { fails }: { fails?: boolean; note?: string }) {
        if (fails) throw new TypeError('bad release', { cause: new RangeError('root cause') })
      },
    },
  },
})

test.each([undefined, 3])(
  '[SG44] runs are listed by type, state and time, in pages (replicas: %s)',
  replicas =>
    withCluster(
      async cluster => {
        const Waiting = flow(ctx => ctx.receive('go'))
        cluster.deploy(Checked, Waiting)
        const { sagas } = cluster.app
        for (const key of 'abcd') {
          await cluster.run(key, { fails: key === 'b' })
          await cluster.sleep(50)
        }
        await cluster.app.transaction(tx => tx.run(Waiting, 'w'))
        const keys = async (options: Parameters<typeof sagas.list>[0]): Promise<string> =>
          (await sagas.list(options)).runs.map(({ key }) => key).join('')
        await cluster.until(async () => (await keys({ state: 'waiting' })) === 'w')
        expect(await keys({ type: Checked })).toBe('dcba')
        expect(await keys({ state: 'failed' })).toBe('b')
        expect(
          await keys({
            since: (await cluster.status('b'))?.endedAt,
            until: (await cluster.status('d'))?.endedAt,
          }),
        ).toBe('cb')
        expect(await keys({ limit: 2 })).toBe('wd')
        expect(await keys({ after: (await sagas.list({ limit: 2 })).next })).toBe('cba')
      },
      { replicas },
    ),
)

test('[SG44] a failed run reports its stack and causes, and keeps its arguments when results expire', () =>
  withCluster(
    async cluster => {
      const note = 'x'.repeat(3_000)
      const stack = expect.stringMatching(
        /TypeError: bad release.*restart\.test\.ts.*Caused by: RangeError: root cause/s,
      )
      cluster.deploy(Checked)
      expect(await cluster.run('a', { fails: true, note })).toHaveProperty('cause.stack', stack)
      await cluster.run('b', { note })
      await cluster.sleep(60_000)
      await cluster.until(async () => (await cluster.status('b'))?.args === undefined)
      expect(await cluster.status()).toMatchObject({ args: { note }, stack })
    },
    { idempotency: { maxResultBytes: 0 } },
  ))

test.each([
  ['rejected', decline, 2],
  ['in doubt', loseResponse, 1],
])('[SG45] a restart repeats compensated steps, and a call that was %s', (_, failure, shipKeys) =>
  withCluster(async cluster => {
    const service = () => vi.fn(async (_args: object, _key: string) => 1)
    const [mail, charge, ship] = [service(), service(), service().mockImplementationOnce(failure)] as const
    const steps = {
      mail: { call: mail },
      hold: { ...append('held'), undo: append('released') },
      charge: { call: charge, undo: { call: () => 1 } },
      ship: { call: ship, maxAttempts: 1 },
    }
    cluster.deploy(saga({ ...flows, steps: steps as never }))
    await cluster.start()
    await cluster.settles('compensated')
    await cluster.app.sagas.restart(flows, 'a')
    expect((await cluster.settles('completed')).restarts).toBe(1)
    const callsAndKeys = [mail, charge, ship].map(({ mock: { calls } }) => [
      calls.length,
      new Set(calls.map(([, key]) => key)).size,
    ])
    expect(callsAndKeys).toEqual([
      [1, 1],
      [2, 2],
      [2, shipKeys],
    ])
    expect(await cluster.ledger()).toEqual(['held', 'released', 'held'])
    await expect(cluster.app.sagas.restart(flows, 'a')).rejects.toThrow(SagaCommandRejected)
  }),
)

test('[SG46] a bulk restart omits cancelled runs and children', () =>
  withCluster(async cluster => {
    let isFixed = false
    const Flow: Workflow = flow(async ctx => {
      if (ctx.key === 'cancelled') await ctx.receive('go')
      if (ctx.key === 'parent') await ctx.child('child', Flow)
      await ctx.step('work', () => isFixed || decline())
    })
    cluster.deploy(Flow)
    const { sagas } = cluster.app
    const keys = ['a', 'parent', 'cancelled']
    for (const key of keys) await cluster.start(key)
    await sagas.cancel(flows, 'cancelled')
    for (const key of keys) await cluster.settles('compensated', key)
    isFixed = true
    expect(await sagas.restartAll(flows, { until: 1 })).toEqual({ restarted: 0, skipped: 0 })
    expect(await sagas.restartAll(flows)).toEqual({ restarted: 2, skipped: 2 })
    for (const key of keys) await cluster.settles(key === 'cancelled' ? 'compensated' : 'completed', key)
  }))

test.each([
  ['effect', append('noted')],
  ['key', { call: vi.fn().mockImplementationOnce(loseResponse), maxAttempts: 1 }],
  ['signal', { wait: 'go' }],
])('[SG47] a step that keeps its %s after another result parks the saga until skip', (kept, middle) =>
  withCluster(async cluster => {
    let reservations = 0
    const steps = {
      reserve: { call: () => Math.min(++reservations, 2), undo: { call() {} } },
      middle,
      finish: { call: () => reservations > 1 || decline() },
    }
    cluster.deploy(saga({ ...flows, steps: steps as never }))
    const { sagas } = cluster.app
    if (kept === 'signal') await cluster.signal('go')
    await cluster.start()
    for (const command of ['cancel', 'skip'] as const) {
      await cluster.settles('compensated')
      await sagas.restart(flows, 'a')
      await cluster.settles('parked')
      await sagas.retry(flows, 'a')
      expect((await cluster.settles('parked')).waitingFor).toMatch(/^middle: .*confirm that with skip$/)
      expect((await cluster.settles('parked')).needsConfirmation).toBe(true)
      await sagas[command](flows, 'a')
    }
    await cluster.settles('completed')
    expect(await cluster.ledger()).toEqual(kept === 'effect' ? ['noted'] : [])
  }),
)

test('[SG44] the attempts of compensations have times', () =>
  withCluster(async cluster => {
    const refund = vi.fn().mockImplementationOnce(loseResponse)
    const steps = {
      hold: { ...append('held'), undo: append('released') },
      charge: { call() {}, undo: { call: refund } },
      ship: { call: decline },
    }
    cluster.deploy(saga({ ...flows, steps: steps as never }))
    await cluster.start()
    const period = { startedAt: expect.any(Number), endedAt: expect.any(Number) }
    const status = await cluster.settles('compensated')
    expect(status.steps.map(step => step.undoAttempts)).toEqual([[period], [period, period], undefined])
  }))
