import { expect, test } from 'vitest'
import { job } from '../model/jobs/definition.ts'
import { queue } from '../model/queues/definition.ts'
import { defaultTimeout } from '../model/sagas/definition.ts'
import { workflow } from '../model/workflows/definition.ts'
import { type Cluster, overrideLimits, range, withCluster } from '../workflows/workflows.fixture.ts'
import { quarantineLimits } from './quarantine.ts'
import { hang } from './sagas.fixture.ts'

const startAll = (
  cluster: Cluster,
  Job: Parameters<Cluster['deploy']>[0],
  count: number,
  app = cluster.app,
) => app.startMany(Job, range(count).map(n => ({ key: `k${n}`, args: { n } })) as never)

const statesOf = (cluster: Cluster, count: number) =>
  Promise.all(range(count).map(async n => (await cluster.status(`k${n}`))?.state))

test.each([
  ['in a queue', queue({ name: 'renders', concurrency: 40 }), 'member'],
  ['without a queue', undefined, 'member'],
  ['that their worker has started', undefined, 'worker'],
])('[SG54] jobs that block their worker run once: %s', (_, queued, producer) =>
  withCluster(
    async cluster => {
      const ran: number[] = []
      const Job = job({
        type: 'renders',
        queue: queued,
        async run({ n }: { n: number }) {
          await cluster.sleep(300)
          ran.push(n)
          await worker.block(1_000)
        },
      })
      cluster.deploy(Job)
      cluster.restart({ worker: false })
      const worker = cluster.startWorker({ isPaced: true })
      await startAll(cluster, Job, 14, producer === 'worker' ? worker.app : cluster.app)
      await cluster.until(async () => (await statesOf(cluster, 14)).every(state => state === 'completed'))
      expect(ran.sort((a, b) => a - b)).toEqual(range(14))
      expect(worker.longestStallMs).toBeLessThanOrEqual(3_000)
    },
    { leaseMs: 10_000 },
  ),
)

test('[SG54] jobs that only wait reach their whole concurrency', () =>
  withCluster(async cluster => {
    let running = 0
    const Job = job({ type: 'calls', run: () => ++running && hang() })
    cluster.deploy(Job)
    cluster.restart({ worker: false })
    cluster.startWorker({ isPaced: true })
    await startAll(cluster, Job, 60)
    await cluster.sleep(3_000)
    expect(running).toBe(60)
  }))

test.each([2, 3, undefined])(
  '[SG8] a job that crashes its worker costs each other job one attempt (maxAttempts: %s)',
  maxAttempts =>
    withCluster(async cluster => {
      const starts = range(8).map(() => 0)
      const Job = job({
        type: 'images',
        queue: queue({ name: 'images', concurrency: 8 }),
        maxAttempts,
        async run({ n }: { n: number }) {
          const own = worker
          starts[n] = (starts[n] as number) + 1
          await cluster.sleep(n === 3 ? 300 : 600)
          if (n !== 3) return
          own.kill()
          worker = cluster.startWorker()
        },
      })
      cluster.deploy(Job)
      cluster.restart({ worker: false })
      let worker = cluster.startWorker()
      await startAll(cluster, Job, 8)
      const expected = range(8).map(n => (n !== 3 ? 'completed' : maxAttempts ? 'compensated' : 'parked'))
      await cluster.until(async () => String(await statesOf(cluster, 8)) === String(expected))
      expect(starts).toEqual(range(8).map(n => (n === 3 ? (maxAttempts ?? 4) : 2)))
    }),
)

test('[SG8] the suspects of a failed machine share the quarantine as they wait', () =>
  withCluster(async cluster => {
    overrideLimits(quarantineLimits, { doublingMs: 2_000 })
    const counts: number[] = []
    let running = 0
    const Job = job({
      type: 'exports',
      run: (_, { attempt }) => {
        running += attempt - 1
        return hang()
      },
    })
    cluster.deploy(Job)
    cluster.restart({ worker: false })
    const first = cluster.startWorker()
    await startAll(cluster, Job, 8)
    await cluster.sleep(1_000)
    first.kill()
    cluster.startWorker()
    await cluster.until(() => counts.push(running) && running === 8)
    expect([...new Set(counts)].filter(count => [1, 2, 4, 8].includes(count))).toEqual([1, 2, 4, 8])
  }))

test.each([undefined, 2_000])(
  '[SG55] progress restarts only the default timeout (timeoutMs: %s)',
  timeoutMs =>
    withCluster(async cluster => {
      overrideLimits(defaultTimeout, { ms: 2_000 })
      const Job = job({
        type: 'exports',
        timeoutMs,
        maxAttempts: 1,
        async run(_args, { progress, signal }) {
          for (const at of range(5)) {
            await cluster.sleep(1_000)
            signal.throwIfAborted()
            progress(at)
          }
          return 'done'
        },
      })
      cluster.deploy(Job)
      expect(String(await cluster.run())).toContain(timeoutMs ? 'timed out after 2000 ms' : 'done')
    }),
)

test.each(['job', 'workflow'])(
  '[SG55] an exclusive attempt that ignores its timeout runs alone, and blocks no other %s',
  kind =>
    withCluster(async cluster => {
      const events: string[] = []
      const options = { queue: queue({ name: 'single', concurrency: 1 }), timeoutMs: 500 }
      const work = async (n: number) => {
        events.push(`start ${n}`)
        await cluster.sleep(n === 0 ? 15_000 : 10)
        events.push(`end ${n}`)
      }
      const common = { type: 'exports', exclusiveAttempts: true }
      const Type =
        kind === 'job'
          ? job({ ...common, ...options, concurrency: 1, run: ({ n }: { n: number }) => work(n) })
          : workflow({
              ...common,
              run: (ctx, { n }: { n: number }) => ctx.step('work', () => work(n), options),
            })
      cluster.deploy(Type)
      await cluster.start('k0', { n: 0 })
      await cluster.until(() => events.length === 1)
      await cluster.start('k1', { n: 1 })
      await cluster.until(() => events.includes('end 1'))
      expect(await cluster.status('k0')).toMatchObject({
        state: 'running',
        waitingFor: expect.stringContaining('has not returned'),
      })
      await cluster.settles('completed', 'k0')
      expect(events).toEqual(['start 0', 'start 1', 'end 1', 'end 0'])
    }),
)

test('[SG55] an overdue attempt is repeated once its worker is lost, and the last attempt fails at its timeout', () =>
  withCluster(async cluster => {
    let starts = 0
    const Job = job({
      type: 'exports',
      queue: queue({ name: 'single', concurrency: 1 }),
      exclusiveAttempts: true,
      timeoutMs: 500,
      maxAttempts: 2,
      run: () => ++starts && hang(),
    })
    cluster.deploy(Job)
    await cluster.start()
    await cluster.sleep(14_000)
    expect(starts).toBe(1)
    cluster.restart()
    expect((await cluster.settles('compensated')).failure?.message).toContain('ignored the abort signal')
    expect(starts).toBe(2)
  }))

test('[SG55] the loss of an overdue attempt does not add to earlier crashes', () =>
  withCluster(async cluster => {
    let starts = 0
    const Job = job({
      type: 'exports',
      exclusiveAttempts: true,
      timeoutMs: 500,
      run: () => ++starts && hang(),
    })
    cluster.deploy(Job)
    await cluster.start()
    for (const [at, aliveMs] of [200, 11_000].entries()) {
      await cluster.until(() => starts > at)
      await cluster.sleep(aliveMs)
      cluster.restart()
    }
    await cluster.until(() => starts === 3)
    const journal = await cluster.app.wiring.journals.read({ type: 'exports', key: 'a' })
    expect(journal?.steps[0]).toMatchObject({ crashes: 1, timeouts: 1, failures: 2 })
  }))

test.each([undefined, queue({ name: 'exports', concurrency: 20 })])(
  '[SG8] waiting suspects are shown as retrying, and new jobs pass them: %#',
  queued =>
    withCluster(async cluster => {
      const Job = job({ type: 'exports', queue: queued, run: ({ n }: { n: number }) => (n < 0 ? n : hang()) })
      cluster.deploy(Job)
      cluster.restart({ worker: false })
      const first = cluster.startWorker()
      await startAll(cluster, Job, 8)
      await cluster.sleep(1_000)
      first.kill()
      cluster.startWorker({ isPaced: true })
      await cluster.sleep(6_000)
      const phases = await Promise.all(range(8).map(async n => (await cluster.status(`k${n}`))?.phase))
      expect(new Set(phases)).toEqual(new Set(['retrying']))
      const startedMs = cluster.nowMs()
      expect(await cluster.run('new', { n: -1 })).toBe(-1)
      expect(cluster.nowMs() - startedMs).toBeLessThan(3_000)
    }),
)

test('[SG8] suspects that fill a queue leave slots to new jobs, and still share the quarantine in time', () =>
  withCluster(async cluster => {
    overrideLimits(quarantineLimits, { doublingMs: 8_000 })
    let repeated = 0
    const Job = job({
      type: 'exports',
      queue: queue({ name: 'exports', concurrency: 6 }),
      run: ({ n }: { n: number }, { attempt }) => {
        repeated += attempt - 1
        return n < 0 ? n : hang()
      },
    })
    cluster.deploy(Job)
    cluster.restart({ worker: false })
    const first = cluster.startWorker()
    await startAll(cluster, Job, 6)
    await cluster.sleep(1_000)
    first.kill()
    cluster.startWorker()
    await cluster.until(() => repeated === 1)
    await cluster.sleep(1_000)
    expect([await cluster.run('new', { n: -1 }), repeated]).toEqual([-1, 1])
    await cluster.until(() => repeated === 6)
  }))

test('[SG8] waiting suspects do not use up the rate of their queue', () =>
  withCluster(async cluster => {
    const Job = job({
      type: 'exports',
      queue: queue({ name: 'exports', concurrency: 4, rate: { count: 7, perMs: 3_600_000 } }),
      run: ({ n }: { n: number }, { attempt }) => (n < 0 ? n : attempt === 1 ? hang() : cluster.sleep(7_000)),
    })
    cluster.deploy(Job)
    cluster.restart({ worker: false })
    const first = cluster.startWorker()
    await startAll(cluster, Job, 3)
    await cluster.sleep(1_000)
    first.kill()
    cluster.startWorker()
    await cluster.until(async () => (await statesOf(cluster, 3)).every(state => state === 'completed'))
    expect(await cluster.run('new', { n: -1 })).toBe(-1)
  }))
