import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test, vi } from 'vitest'
import type { Application } from '../../application/application.ts'
import { applicationMetrics } from '../../hosts/join/metrics.ts'
import { Impossible, job, saga, simulate, Undone, workflow } from '../../index.ts'
import { timerNames } from '../../runs/journal/journal-format.ts'
import { type Cluster, range, withCluster } from '../../runs/workflows/workflows.fixture.ts'
import { tombstoneRow } from '../erasure/model/tombstones.ts'
import { rowKey } from '../model/actors/keys.ts'
import { defaultPeriodsMs, idempotencyLimits, onceType } from './model/records.ts'

const dayMs = 86_400_000

function work({ fails }: { readonly fails?: boolean; readonly note?: string }): void {
  if (fails) throw new Impossible('declined')
}

const Mail = job({ type: 'mails', run: work })
const Brief = job({ type: 'briefs', retention: { completedMs: 2 * dayMs, failedMs: 3 * dayMs }, run: work })
const Order = saga({ type: 'orders', steps: { pay: { call: (args: { fails: boolean }) => work(args) } } })
const Flow = workflow({
  type: 'flows',
  async run(ctx, args: { readonly fails?: boolean; readonly note?: string }) {
    await ctx.step('note', () => args.note)
    await ctx.step('pay', () => work(args))
  },
})

/** Until the timer of a row, rounded. Undefined if the row has none. */
function daysLeft({ app }: Cluster, row: string): number | undefined {
  const { changeStream, now } = app.wiring.groups.of(row)
  const dueMs = changeStream.stored(row)?.row?.timers?.[timerNames.expire]
  return dueMs && Math.round((dueMs - now().earliestMs) / dayMs)
}

function samplesOf({ wiring }: Application, metric: string) {
  return applicationMetrics(wiring).find(({ name }) => name === metric)?.samples ?? []
}

/** Stores one record of each kind, and resolves to their rows. */
async function storeRecords(app: Application): Promise<Record<string, string>> {
  const rowOf = async (type: string, started: Promise<{ readonly key: string }>) =>
    rowKey(type, (await started).key)
  await app.once('acme/deposit', async () => 1)
  await app.transaction(tx => tx.signal(Flow, 'early', 'paid', true))
  await (await app.start(Mail, {}, { key: 'cancelled', delayMs: dayMs })).cancel()
  return {
    once: rowKey(onceType, 'acme/deposit'),
    signal: rowKey('flows', 'early'),
    cancelled: rowKey('mails', 'cancelled'),
    chosen: await rowOf('mails', app.start(Mail, {}, { key: 'chosen' })),
    generated: await rowOf('mails', app.start(Mail, {})),
    debounced: await rowOf('mails', app.start(Mail, {}, { debounce: 'digest' })),
    failedJob: await rowOf('mails', app.start(Mail, { fails: true })),
    failedSaga: await rowOf('orders', app.start(Order, { fails: true })),
    failedWorkflow: await rowOf('flows', app.start(Flow, { fails: true })),
    completedMs: await rowOf('briefs', app.start(Brief, {}, { key: 'a' })),
    failedMs: await rowOf('briefs', app.start(Brief, { fails: true })),
  }
}

const daysOf = (cluster: Cluster, rows: Record<string, string>) =>
  Object.fromEntries(Object.entries(rows).map(([kind, row]) => [kind, daysLeft(cluster, row)]))

const periods = (chosen: number, generated: number | undefined, failed: number) => ({
  once: chosen,
  signal: chosen,
  cancelled: chosen,
  chosen,
  generated,
  debounced: generated,
  failedJob: failed,
  failedSaga: failed,
  failedWorkflow: failed,
  completedMs: 2,
  failedMs: 3,
})

test.each([
  [undefined, periods(7, 1, 30)],
  [dayMs, periods(1, 1, 1)],
  [90 * dayMs, periods(90, 90, 90)],
])('[IK2, IK5] with retentionMs %s, the timer of each record covers its period', (retentionMs, expected) =>
  withCluster(
    async cluster => {
      cluster.deploy(Mail, Brief, Order, Flow)
      const rows = await storeRecords(cluster.connect())
      await cluster.sleep(3_000)
      expect(daysOf(cluster, rows)).toEqual(expected)
    },
    { idempotency: { retentionMs } },
  ),
)

test('[IK4] the default limit holds a week of 230 chosen keys a second', () => {
  expect(idempotencyLimits().maxKeys).toBeGreaterThan((230 * defaultPeriodsMs.chosenKey) / 1_000)
})

test('[IK5] a record of 0.7.0 gets the rest of its period, also as a tombstone', () =>
  withCluster(async cluster => {
    cluster.deploy(Mail, Brief, Order, Flow)
    // Like 0.7.0, a process with this option sets one timer for all records, and does not mark them.
    cluster.restart({ idempotency: { retentionMs: 10_000 } })
    const rows = await storeRecords(cluster.app)
    await cluster.app.once('erased/deposit', async () => 1)
    await cluster.app.once('ann/~live/mutation', async () => 1)
    await cluster.sleep(3_000)
    cluster.restart()
    await cluster.app.erase('erased/')
    await cluster.sleep(12_000)
    expect(daysOf(cluster, rows)).toEqual(periods(6, undefined, 29))
    expect(daysLeft(cluster, tombstoneRow(onceType, 'erased/deposit') as string)).toBe(6)
    expect(daysLeft(cluster, rowKey(onceType, 'ann/~live/mutation'))).toBeUndefined()
  }))

test('[IK2] a failed job can be restarted for 30 days, and each record expires at the end of its period', () =>
  simulate(
    { actors: [], runs: [Mail], seeds: 1, faults: false, failOnBackgroundErrors: false },
    async app => {
      const keys = ['chosen', 'restarted', 'failed']
      for (const key of keys) await app.start(Mail, { fails: key !== 'chosen' }, { key })
      const remainingAfter = async (days: number) => {
        await sleep(days * dayMs)
        const { runs } = await app.sagas.list()
        return keys.filter(key => runs.some(run => run.key === key))
      }
      expect(await remainingAfter(6.9)).toEqual(keys)
      expect(await remainingAfter(0.2)).toEqual(['restarted', 'failed'])
      expect(await remainingAfter(22.8)).toEqual(['restarted', 'failed'])
      await app.sagas.restart(Mail, 'restarted')
      expect(await remainingAfter(0.2)).toEqual(['restarted'])
    },
  ))

test('[IK6] above maxFailedBytes the oldest failed runs expire, but a chosen key stays', () =>
  withCluster(
    async cluster => {
      const run = vi.fn(work)
      const Counted = job({ type: 'mails', run })
      cluster.deploy(Counted, Brief, Flow)
      const { app } = cluster
      const args = { fails: true, note: 'x'.repeat(20_000) }
      const starts = [
        () => app.start(Brief, args),
        () => app.start(Flow, args),
        () => app.start(Counted, args),
        () => app.start(Flow, args, { key: 'chosen' }),
        () => app.start(Counted, args, { key: 'chosen' }),
        () => app.start(Counted, args),
      ]
      const handles: Awaited<ReturnType<(typeof starts)[number]>>[] = []
      for (const start of starts) {
        handles.push(await start())
        await cluster.sleep(1_000)
      }
      const kept = () => Promise.all(handles.map(async handle => (await handle.status())?.args !== undefined))
      await cluster.sleep(45_000)
      expect(await kept()).toEqual(range(6).map(() => true))
      await cluster.sleep(20_000)
      expect(await kept()).toEqual([true, false, false, false, false, true])
      expect([await handles[1]?.status(), await handles[2]?.status()]).toEqual([undefined, undefined])
      expect(samplesOf(app, 'synod_app_failed_runs_expired_total')).toMatchObject([{ value: 4 }])
      expect(samplesOf(app, 'synod_app_failed_run_bytes')[0]?.value).toBeGreaterThan(20_000)
      await expect(app.run(Counted, 'chosen', args)).rejects.toThrow(Undone)
      await expect(app.sagas.restart(Counted, 'chosen')).rejects.toThrow('maxFailedBytes')
      expect(run).toHaveBeenCalledTimes(3)
      expect(['mails', 'flows'].map(type => daysLeft(cluster, rowKey(type, 'chosen')))).toEqual([7, 7])
    },
    { idempotency: { maxFailedBytes: 35_000 } },
  ))

const failedTypes = (app: Application) =>
  samplesOf(app, 'synod_sagas_recently_failed').map(({ labels }) => labels?.type)

test('[IK7] the members report an unhandled failure of a client until its run is restarted or deleted', () =>
  withCluster(async cluster => {
    let isDown = true
    const Flaky = job({ type: 'mails', run: () => work({ fails: isDown }) })
    const Parent = workflow({
      type: 'parents',
      run: ctx => ctx.child('order', Order, { fails: true }).catch(() => 0),
    })
    cluster.deploy()
    const client = cluster.connect({ runs: [Flaky, Order, Parent] })
    const reported = async () => {
      await cluster.sleep(3_000)
      return failedTypes(cluster.follower)
    }
    await (await client.start(Flaky, {}, { delayMs: dayMs })).cancel()
    await expect(client.run(Order, 'awaited', { fails: true })).rejects.toThrow(Undone)
    await client.run(Parent, 'a', {})
    expect(await reported()).toEqual([])
    await client.start(Flaky, {}, { key: 'a' })
    await client.start(Order, { fails: true }, { key: 'a' })
    expect(await reported()).toEqual(['mails', 'orders'])
    isDown = false
    await client.sagas.restart(Flaky, 'a')
    expect(await reported()).toEqual(['orders'])
    const { records, now } = cluster.follower.wiring.groups.all[0]
    expect(records.typesFailedSince(now().wallMs - 1_000)).toEqual([])
    await client.sagas.delete(Order, 'a')
    expect(await reported()).toEqual([])
  }))
