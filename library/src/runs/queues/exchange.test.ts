import { afterEach, expect, test, vi } from 'vitest'
import { job, queue, saga, workflow } from '../../index.ts'
import { beforeShortJournals, startInChunk } from '../jobs/forms.fixture.ts'
import type { ChunkOutcome } from '../jobs/model/chunk-transitions.ts'
import { chunkIn, chunkRow, placeOf } from '../jobs/model/chunks.ts'
import { GrantedJobs } from '../worker/granted-jobs.ts'
import { hang, Ledger } from '../worker/sagas.fixture.ts'
import { aborted, type Cluster, overrideLimits, range, withCluster } from '../workflows/workflows.fixture.ts'
import { initialState, queueActor, queueKey, queueRow, slotsRow, stateIn } from './model/queue-actor.ts'
import { admissionLimits } from './selection.ts'

type Run = Parameters<typeof job>[0]['run']

const Mail = queue({ name: 'mail', concurrency: 2 })
const mails = (run: Run, options = {}) => job({ type: 'mails', queue: Mail, run, ...options })
const digests = (run: Run) => job({ type: 'digests', queue: Mail, run })
const stored = ({ app }: Cluster, row: string) => app.wiring.groups.of(row).changeStream.stored(row)?.row
const headOf = (cluster: Cluster, key: string) =>
  chunkIn(stored(cluster, chunkRow(placeOf(key)?.chunkKey ?? '')))
type Start = (cluster: Cluster, Job: ReturnType<typeof mails>) => ReturnType<typeof startInChunk>
const startWithKey: Start = ({ app }, Job) => app.start(Job, {}, { key: 'a' })
const forms: [form: string, start: Start, options: object][] = [
  ['a short journal', startWithKey, {}],
  ['a full journal', startWithKey, beforeShortJournals],
  ['a chunk', ({ app }, Job) => startInChunk(app, Job, Mail), {}],
]
const statusOf = async ({ app }: Cluster) => (await app.queues.list())[0]

afterEach(() => void vi.restoreAllMocks())

/** Collects the rows of jobs that the log of the group writes. */
function writesIn({ app }: Cluster): string[] {
  const rows: string[] = []
  app.wiring.groups.all[0].changeStream.follow({
    changed: ({ changes }) => void rows.push(...changes.map(({ row }) => row)),
    skipped() {},
    ended() {},
  })
  return rows
}

test.each(['members', 'a client'])(
  '[QU15] a job with a journal on %s writes it for its start, its grant and its outcome',
  worker =>
    withCluster(
      async cluster => {
        const run = vi.fn()
        const Job = mails(run, { queue: queue({ name: 'mail', concurrency: 10 }) })
        cluster.deploy(Job)
        if (worker === 'a client') cluster.connect({ worker: true })
        await cluster.run('warm-up')
        const rows = writesIn(cluster)
        const handles = await cluster.app.startMany(
          Job,
          range(20).map(n => ({ key: `k${n}` })),
        )
        await Promise.all(handles.map(handle => handle.result()))
        await cluster.sleep(200)
        expect(rows.filter(row => row.startsWith('k'))).toHaveLength(60)
        expect(rows.filter(row => row === slotsRow('mail')).length).toBeLessThan(10)
        expect(run).toHaveBeenCalledTimes(21)
        await cluster.until(
          () =>
            !JSON.stringify(cluster.app.wiring.groups.all[0].changeStream.stored(slotsRow('mail'))).includes(
              'mails',
            ),
        )
      },
      { worker: worker === 'members' },
    ),
)

test.each([
  ['one attempt', { maxAttempts: 1 }, {}],
  ['a deduplication ID', {}, { dedupe: 'a' }],
  ['a deadline', {}, { withinMs: 9_000 }],
])('[QU15] a job with %s has its claim in the journal before it runs', (_, options, start) =>
  withCluster(
    async cluster => {
      const Mails = mails(hang)
      cluster.deploy(Mails)
      const run: Run = async () => (await cluster.app.sagas.list()).runs[0]?.state
      // Only the worker's code has the options.
      cluster.connect({ worker: true, runs: [mails(run, options)] })
      expect(await (await cluster.app.start(Mails, {}, start)).result()).toBe('running')
    },
    { worker: false },
  ),
)

test('[QU14] steps without a worker hold no slots', () =>
  withCluster(
    async cluster => {
      const [Old, New] = ['old', 'new'].map(type =>
        saga({ type, steps: { send: { queue: Mail, call: () => 1 } } }),
      )
      cluster.deploy(New as never, Old as never)
      cluster.connect({ worker: true, runs: [Old as never] })
      for (const key of 'abc') await cluster.start(key)
      expect(await cluster.app.run(Old as never, 'a')).toEqual({ send: 1 })
      expect(await statusOf(cluster)).toMatchObject({ depth: 3, ready: 0, running: 0 })
      cluster.connect({ worker: true })
      await cluster.settles('completed', 'c')
    },
    { worker: false },
  ))

test('[QU14] a busy worker takes no further slots', () =>
  withCluster(
    async cluster => {
      const Digest = digests(() => 'sent')
      cluster.deploy(mails(hang, { concurrency: 1 }), Digest)
      cluster.connect({ worker: true })
      for (const key of 'abc') await cluster.start(key)
      expect(await cluster.app.run(Digest, 'a')).toBe('sent')
      expect(await statusOf(cluster)).toMatchObject({ depth: 2, ready: 0, running: 1 })
    },
    { worker: false },
  ))

test.each(['job', 'workflow'])('[QU14] a rollback frees the slots of a %s whose code is gone', kind =>
  withCluster(async cluster => {
    const run = vi.fn(hang)
    const Digest = digests(() => 'sent')
    cluster.deploy(
      kind === 'job'
        ? mails(run)
        : workflow({ type: 'mails', run: ctx => ctx.step('send', run, { queue: Mail }) }),
    )
    for (const key of 'abc') await cluster.start(key)
    await cluster.until(() => run.mock.calls.length === 2)
    cluster.deploy(Digest)
    await cluster.start()
    await cluster.settles('completed')
    if (kind === 'workflow') return
    await cluster.sleep(50_000)
    await cluster.until(() =>
      cluster.logs.join().includes('runs of mails are waiting in queue mail, but no worker'),
    )
  }),
)

test.each(forms)(
  '[QU16] a job in %s runs once although responses are lost and repeated',
  (_, start, options) =>
    withCluster(async cluster => {
      const { receive } = GrantedJobs.prototype
      let count = 0
      vi.spyOn(GrantedJobs.prototype, 'receive').mockImplementation(async function (
        this: GrantedJobs,
        response,
      ) {
        if (!response.grants?.length || count++ === 0) return
        await receive.call(this, response)
        void cluster.sleep(200).then(() => receive.call(this, response))
      })
      const run = vi.fn<Run>((_, { attempt }) => attempt)
      const Job = mails(run)
      cluster.deploy(Job)
      expect(await (await start(cluster, Job)).result()).toBe(1)
      await cluster.sleep(500)
      expect([count, run.mock.calls.length]).toEqual([2, 1])
    }, options),
)

test.each(forms)(
  '[QU16] a worker that leaves declines its grant of a job in %s, even if that is slow',
  (_, start, options) =>
    withCluster(
      async cluster => {
        const Job = mails((_, { attempt }) => attempt)
        cluster.deploy(Job)
        const client = cluster.connect({ worker: true })
        await cluster.run('warm-up')
        const receive = vi.spyOn(GrantedJobs.prototype, 'receive').mockImplementation(() => cluster.sleep(50))
        const handle = await start(cluster, Job)
        await cluster.until(async () => (await statusOf(cluster))?.running === 1)
        const { journals } = client.wiring
        const command = journals.command.bind(journals)
        vi.spyOn(journals, 'command').mockImplementation((...input) =>
          cluster.sleep(2_000).then(() => command(...input)),
        )
        await client.wiring.end()
        expect(await statusOf(cluster)).toMatchObject({ depth: 0, ready: 1, running: 0 })
        receive.mockRestore()
        cluster.connect({ worker: true })
        expect(await handle.result()).toBe(1)
      },
      { worker: false, leaseMs: 10_000, ...options },
    ),
)

test('[QU16] a worker that leaves with an open poll costs no job an attempt', () =>
  withCluster(
    async cluster => {
      cluster.deploy(mails((_, { attempt }) => attempt))
      const client = cluster.connect({ worker: true })
      await cluster.run('warm-up')
      await Promise.all([cluster.start(), client.wiring.end()])
      await cluster.start('b')
      cluster.connect({ worker: true })
      expect([await cluster.run(), await cluster.run('b')]).toEqual([1, 1])
    },
    { worker: false },
  ))

test.each(forms)(
  '[QU15, JB73] the crash of a granted job in %s is recorded, and uses no attempt',
  (_, start, options) =>
    withCluster(async cluster => {
      const run = vi
        .fn<Run>((_, { attempt }) => attempt)
        .mockImplementationOnce(async () => {
          await cluster.sleep(100)
          cluster.restart()
          return hang()
        })
      const Job = mails(run)
      cluster.deploy(Job)
      const { key } = await start(cluster, Job)
      const { steps } = await cluster.settles('completed', key)
      expect(run.mock.calls.map(([, { attempt }]) => attempt)).toEqual([1, 2])
      expect(steps[0]?.failedAttempts).toBe(0)
    }, options),
)

test.each(forms)(
  '[QU15] status, drain and cancel treat a granted job in %s as running',
  (form, start, options) =>
    withCluster(
      async cluster => {
        const run = vi.fn<Run>((_, context) => aborted(context))
        const Job = mails(run)
        cluster.deploy(Job)
        const { key } = await start(cluster, Job)
        await cluster.until(() => run.mock.calls.length > 0)
        expect(await cluster.status(key)).toMatchObject({ state: 'running' })
        expect(await statusOf(cluster)).toMatchObject({ depth: 0, running: 1, oldestAgeMs: 0 })
        expect(await cluster.app.queues.drain(Mail)).toEqual({ cancelled: 0 })
        expect(headOf(cluster, key)?.leases.length).toBe(form === 'a chunk' ? 1 : undefined)
        expect(await cluster.app.sagas.cancel(Job, key)).toMatchObject({ steps: [{ state: 'inDoubt' }] })
        await cluster.settles('compensated', key)
        expect(run.mock.calls[0]?.[1].signal.reason.message).toContain('cancelled')
        expect(await statusOf(cluster)).toMatchObject({ running: 0 })
      },
      { leaseMs: 10_000, ...options },
    ),
)

test('[QU1, JB74] the admission that completes jobs gives their slots to the next ones', () =>
  withCluster(async cluster => {
    const Job = mails(() => 'sent')
    cluster.deploy(Job)
    await cluster.run('warm-up')
    const rows = writesIn(cluster)
    const handles = await cluster.app.startMany(
      Job,
      range(10).map(() => ({})),
    )
    expect(await Promise.all(handles.map(handle => handle.result()))).toEqual(range(10).map(() => 'sent'))
    // The start, the first lease, and five pairs of outcomes.
    expect(rows.filter(row => row.endsWith('/synod.chunk'))).toHaveLength(7)
    expect(rows.filter(row => row.endsWith('/mails'))).toEqual([])
  }))

test('[JB74] the leader records an outcome once, and only from the holder of the lease', () =>
  withCluster(
    async cluster => {
      const Job = mails(hang)
      cluster.deploy(Job)
      const { key } = await startInChunk(cluster.app, Job, Mail)
      await cluster.until(() => headOf(cluster, key)?.leases.length)
      const [chunkKey, owner] = [placeOf(key)?.chunkKey ?? '', headOf(cluster, key)?.leases[0]?.owner ?? '']
      const own: ChunkOutcome = { chunkKey, owner, positions: [0], results: {} }
      const report = (...outcomes: ChunkOutcome[]) =>
        cluster.app.wiring.groups.all[0].offers.exchange?.complete({ queue: 'mail', outcomes })
      expect(await report({ ...own, owner: 'other.1' })).toEqual([])
      expect(await cluster.status(key)).toMatchObject({ state: 'running' })
      expect(await Promise.all([report(own, own), report(own)])).toEqual([[[0], []], [[]]])
      expect(await cluster.status(key)).toMatchObject({ state: 'completed' })
    },
    { leaseMs: 10_000 },
  ))

test('[JB74] the leader rejects the outcomes of a queue whose state it does not have', () =>
  withCluster(async cluster => {
    cluster.deploy(mails(() => 'sent'))
    await cluster.run()
    const outcomes = [{ chunkKey: '00000000~a', owner: 'other.1', positions: [0], results: {} }]
    const { exchange } = cluster.app.wiring.groups.all[0].offers
    expect(await exchange?.complete({ queue: 'unknown', outcomes })).toEqual([])
  }))

test('[QU7] the arguments of chunks count towards the size of an admission', () => {
  overrideLimits(admissionLimits, { bytes: 10_000 })
  return withCluster(
    async cluster => {
      const receive = vi.spyOn(GrantedJobs.prototype, 'receive')
      const run = vi.fn()
      const Job = mails(run, { queue: queue({ name: 'mail', concurrency: 10 }), concurrency: 10 })
      cluster.deploy(Job)
      const args = { text: 'x'.repeat(3_000) }
      for (const _ of range(4)) await cluster.app.startMany(Job, [{ args }, { args }])
      cluster.connect({ worker: true })
      await cluster.until(() => run.mock.calls.length === 8)
      const grants = receive.mock.calls.flatMap(([response]) => response.grants ?? [])
      expect(grants[0]?.grant.rows).toHaveLength(2)
    },
    { worker: false },
  )
})

test('[QU19] a queue continues while the group that lists all queues is unavailable', () =>
  withCluster(
    async cluster => {
      cluster.deploy()
      const { groups } = cluster.app.wiring
      const lost = groups.of(queueRow('')).replica.members.slice(0, 2)
      const isAvailable = (row: string) => !lost.every(node => groups.of(row).replica.members.includes(node))
      const name = [...'abcdefgh'].find(one => isAvailable(slotsRow(one))) as string
      const Job = mails(() => 'sent', { queue: queue({ name, concurrency: 1 }) })
      cluster.deploy(Job)
      await cluster.run('warm-up')
      await cluster.sleep(2_000)
      // The new processes have yet to publish their limits.
      cluster.restart()
      cluster.isolate(lost)
      const app = cluster.members.find(({ wiring }) => !lost.includes(wiring.groups.all[0].replica.node))
      const keys = [...'abcdefgh'].filter(key => isAvailable(`${key}/mails`))
      expect(keys.length).toBeGreaterThan(1)
      expect(await Promise.all(keys.map(key => cluster.run(key, {}, app)))).toEqual(keys.map(() => 'sent'))
    },
    { replicas: 3 },
  ))

test('[QU3, QU19] the rate log of a stored queue survives the move to its own partition', () => {
  return withCluster(
    async cluster => {
      const starts: number[] = []
      const slow = queue({ name: 'slow', rate: { count: 1, perMs: 3_000 } })
      cluster.deploy(job({ type: 'others', run() {} }))
      const { app } = cluster
      await app.get(Ledger, 'a').append('starts the clock')
      const group = app.wiring.groups.of(queueRow('slow'))
      await group.timeFor(undefined, { dueAt: cluster.nowMs() + 10_000 })
      starts.push(cluster.nowMs())
      const log = [[Math.ceil(group.now().latestMs), 1]] as const
      const stored = { ...initialState(), limits: slow.limits, sequence: 2, admitted: 1, log }
      await app.transaction(tx => tx.get(queueActor, queueKey('slow')).moveIn(stored))
      cluster.deploy(
        saga({ type: 'mails', steps: { send: { queue: slow, call: () => starts.push(cluster.nowMs()) } } }),
      )
      await cluster.sleep(500)
      await cluster.run('b')
      expect(Math.floor(((starts[1] as number) - (starts[0] as number) + 50) / 1_000)).toBe(3)
      expect(await statusOf(cluster)).toMatchObject({ admitted: 2 })
      const listed = () =>
        cluster.members.map(
          ({ wiring }) => wiring.groups.of(queueRow('slow')).changeStream.stored(queueRow('slow'))?.row,
        )
      await cluster.until(() => listed().some(row => stateIn(row)?.admitted === 2))
    },
    { replicas: 3 },
  )
})
