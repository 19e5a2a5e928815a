/** Queues at cluster version 7, and the leases that a leader of 0.7.0 has left in their rows. */
import { afterEach, expect, test, vi } from 'vitest'
import type { Application } from '../application/application.ts'
import { keyspace, rowKey } from '../data/model/actors/keys.ts'
import { actor, job, queue, range as rangeOf } from '../index.ts'
import { chunkType, placeOf } from '../runs/jobs/model/chunks.ts'
import type { StoredJournal } from '../runs/journal/journal-format.ts'
import { type QueueState, slotsRow, stateIn } from '../runs/queues/model/queue-actor.ts'
import { QueueStore } from '../runs/queues/queue-store.ts'
import { type Cluster, range, withCluster } from '../runs/workflows/workflows.fixture.ts'
import type { LeasedJob, QueueLease } from './queue-leases.ts'

const Mail = queue({ name: 'mail', concurrency: 2 })
const run = vi.fn((_: object, { key, attempt }: { key: string; attempt: number }) => `${key} ${attempt}`)
const Mails = job({ type: 'mails', queue: Mail, run })
const fence = { owner: 'released.1', attempt: 1 }
const durationMs = 10_000
const unfinalized = { clusterVersion: () => 7, worker: false, deadlineMs: 60_000 }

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
      state.$saga.isLeasable = true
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

test('[QU25] status, delete, drain, cancel and erase treat a job that 0.7.0 has leased as running', () =>
  withCluster(async cluster => {
    await lease(cluster, [['a', 'acme/b']], ['c'])
    const { app } = cluster
    expect(await cluster.status('a')).toMatchObject({ state: 'running' })
    expect(await cluster.status('c')).toMatchObject({ state: 'waiting' })
    await expect(app.sagas.delete(Mails, 'a')).rejects.toThrow('an attempt may be running')
    expect(await app.queues.drain(Mail)).toEqual({ cancelled: 1 })
    expect(await app.sagas.cancel(Mails, 'a')).toMatchObject({ steps: [{ state: 'inDoubt' }] })
    const erased = app.erase('acme/', { cancelSagas: true })
    await cluster.until(async () => (await cluster.status('acme/b'))?.steps[0]?.state === 'inDoubt')
    cluster.connect({ worker: true })
    await erased
    expect(run).not.toHaveBeenCalled()
  }, unfinalized))

test.each([undefined, 3])(
  '[QU1, QU25] the leases of 0.7.0 keep their slots and their fence, and expire in their journals (replicas: %s)',
  replicas =>
    withCluster(
      async cluster => {
        const resume = await lease(cluster, [['a', 'b']], ['c', 'd'])
        cluster.connect({ worker: true })
        resume()
        await cluster.sleep(durationMs / 2)
        expect(run).not.toHaveBeenCalled()
        expect(await cluster.app.queues.list()).toMatchObject([{ depth: 2, ready: 0, running: 2 }])

        const { journals } = cluster.app.wiring
        const name = { type: 'mails', key: 'a' }
        const { id } = (await journals.read(name)) as StoredJournal
        const renewed = await journals.apply(name, { id, events: [{ type: 'renew', ...fence }] })
        expect(renewed.isAccepted).toBe(true)
        const results = await Promise.all([...'abcd'].map(key => cluster.app.handle(Mails, key).result()))
        expect(results.map(result => result.at(-1))).toEqual(['2', '2', '1', '1'])
        expect(run).toHaveBeenCalledTimes(4)
      },
      { ...unfinalized, replicas },
    ),
)

test('[QU25] a leader records more leased jobs than fit into one transaction', () =>
  withCluster(async cluster => {
    const leased = range(8).map(list => range(128).map(at => `k${list}-${at}`))
    ;(await lease(cluster, leased))()
    await cluster.until(() => queueState(cluster)?.leases === undefined)
    expect(await cluster.app.queues.list()).toMatchObject([{ depth: 0, running: 1_024 }])
  }, unfinalized))

test.each(['member', 'client'])(
  '[LV1, JB70, QU15, OQ37] a %s writes chunks, grants and new cursors only after the finalization',
  role => {
    let version = 7
    const Item = actor({ type: 'items', state: () => ({ isNew: true }), index: { by: 'isNew' } })
    return withCluster(
      async cluster => {
        cluster.deploy(Mails)
        const app: Application = role === 'client' ? cluster.connect({ worker: true }) : cluster.follower
        let hasGrants = false
        let hasChunks = false
        cluster.app.wiring.groups.all[0].changeStream.follow({
          changed({ changes }) {
            for (const { row, kept } of changes) {
              hasGrants ||= row === slotsRow('mail') && stateIn(kept)?.grants !== undefined
              hasChunks ||= row.includes(chunkType)
            }
          },
          skipped() {},
          ended() {},
        })
        for (const key of ['a', 'b']) await app.get(Item, key).create({})
        const use = async (): Promise<object> => {
          const keys = [
            (await app.start(Mails, {})).key,
            (await app.startMany(Mails, [{}, {}]))[1]?.key as string,
            await app.transaction(tx => tx.start(Mails, {})),
          ]
          await Promise.all(keys.map(key => app.handle(Mails, key).result()))
          const { next } = await app.find(Item, 'by', rangeOf({}), { limit: 1 })
          const hasNewCursor = next !== Buffer.from('items/by\0b1\0a').toString('base64url')
          return { hasChunks, hasGrants, hasNewCursor, chunkedJobs: keys.filter(placeOf).length }
        }
        expect(await use()).toEqual({
          hasChunks: false,
          hasGrants: false,
          hasNewCursor: false,
          chunkedJobs: 0,
        })
        version = 8
        // A client repeats its handshake every second.
        await cluster.sleep(2_000)
        expect(await use()).toEqual({ hasChunks: true, hasGrants: true, hasNewCursor: true, chunkedJobs: 3 })
      },
      { actors: [Item], clusterVersion: () => version, worker: role === 'member' },
    )
  },
)
