/** The leases that a leader of 0.7.0 has left in their rows. */
import { afterEach, expect, test, vi } from 'vitest'
import { keyspace, rowKey } from '../data/model/actors/keys.ts'
import { job, queue } from '../index.ts'
import { decodeJournal, type StoredJournal } from '../runs/journal/journal-format.ts'
import { type QueueState, slotsRow, stateIn } from '../runs/queues/model/queue-actor.ts'
import { QueueStore } from '../runs/queues/queue-store.ts'
import { type Cluster, range, withCluster } from '../runs/workflows/workflows.fixture.ts'
import type { LeasedJob, QueueLease } from './queue-leases.ts'

const Mail = queue({ name: 'mail', concurrency: 2 })
const run = vi.fn((_: object, { key, attempt }: { key: string; attempt: number }) => `${key} ${attempt}`)
const Mails = job({ type: 'mails', queue: Mail, run })
const durationMs = 10_000
const withoutWorker = { worker: false, deadlineMs: 60_000 }

afterEach(() => {
  vi.restoreAllMocks()
  run.mockClear()
})

async function rewrite<State>(cluster: Cluster, key: string, change: (state: State) => void): Promise<State> {
  const { store } = cluster.app.wiring
  const caller = { dueAt: cluster.nowMs() + 10_000 }
  const [found] = await store.readRows([{ keyspace, key }], caller)
  const value = structuredClone(found?.value) as { state: State }
  change(value.state)
  await store.commit(
    [{ op: 'put', keyspace, key, value: value as never, version: found?.version ?? 0 }],
    caller,
  )
  return value.state
}

/** Starts the jobs, and leases each list of them as 0.7.0 does. No leader admits anything until the result is called. */
async function lease(cluster: Cluster, leased: string[][], waiting: string[] = []): Promise<() => void> {
  cluster.deploy(Mails)
  for (const key of waiting) await cluster.app.start(Mails, {}, { key })
  for (const keys of leased)
    await cluster.app.startMany(
      Mails,
      keys.map(key => ({ key })),
    )
  await cluster.sleep(3_000)
  const exchange = vi.spyOn(QueueStore.prototype, 'exchange').mockResolvedValue({ grants: [], recorded: [] })
  await cluster.sleep(500)
  const mark = async (key: string): Promise<LeasedJob> => {
    const row = rowKey('mails', key)
    const { $saga } = await rewrite<{ $saga: StoredJournal }>(cluster, row, state => {
      const journal = decodeJournal(state)
      for (const field of Object.keys(state)) Reflect.deleteProperty(state, field)
      state.$saga = { ...(journal as StoredJournal), isLeasable: true }
    })
    return [row, $saga.id, '']
  }
  await Promise.all(waiting.map(mark))
  const leases: QueueLease[] = []
  for (const keys of leased) {
    const jobs = await Promise.all(keys.map(mark))
    leases.push({
      worker: 'released',
      sequence: leases.length + 1,
      sinceMs: 0,
      durationMs,
      startedAtMs: 1,
      jobs,
    })
  }
  await rewrite<QueueState>(cluster, slotsRow('mail'), state => {
    state.leases = leases
  })
  return () => exchange.mockRestore()
}

function queueState({ app }: Cluster): QueueState | undefined {
  return stateIn(app.wiring.groups.of(slotsRow('mail')).changeStream.stored(slotsRow('mail'))?.row)
}

test('[QU25] a leased job that is cancelled or deleted before its lease has moved leaves no slot taken', () =>
  withCluster(async cluster => {
    const resume = await lease(cluster, [['a', 'b']], ['c'])
    await cluster.app.sagas.cancel(Mails, 'a')
    await cluster.app.sagas.delete(Mails, 'b')
    cluster.connect({ worker: true })
    resume()
    await cluster.app.handle(Mails, 'c').result()
    await cluster.sleep(2 * durationMs)
    expect(run).toHaveBeenCalledTimes(1)
    expect(await cluster.app.queues.list()).toMatchObject([{ depth: 0, running: 0 }])
  }, withoutWorker))

test.each([undefined, 3])(
  '[QU1, QU25] the leases of 0.7.0 keep their slots, and expire in their journals (replicas: %s)',
  replicas =>
    withCluster(
      async cluster => {
        const resume = await lease(cluster, [['a', 'b']], ['c', 'd'])
        cluster.connect({ worker: true })
        resume()
        await cluster.sleep(durationMs / 2)
        expect(run).not.toHaveBeenCalled()
        expect(await cluster.app.queues.list()).toMatchObject([{ depth: 2, ready: 0, running: 2 }])
        const results = await Promise.all([...'abcd'].map(key => cluster.app.handle(Mails, key).result()))
        expect(results.map(result => result.at(-1))).toEqual(['2', '2', '1', '1'])
        expect(run).toHaveBeenCalledTimes(4)
      },
      { ...withoutWorker, replicas },
    ),
)

test('[QU25] a leader records more leased jobs than fit into one transaction', () =>
  withCluster(async cluster => {
    const leased = range(8).map(list => range(128).map(at => `k${list}-${at}`))
    ;(await lease(cluster, leased))()
    await cluster.until(() => queueState(cluster)?.leases === undefined)
    expect(await cluster.app.queues.list()).toMatchObject([{ depth: 0, running: 1_024 }])
  }, withoutWorker))
