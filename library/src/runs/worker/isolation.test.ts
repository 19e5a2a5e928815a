import { expect, test } from 'vitest'
import { job } from '../jobs/model/definition.ts'
import { defaultTimeout } from '../journal/definition.ts'
import { queue } from '../queues/model/definition.ts'
import { workflow } from '../workflows/model/definition.ts'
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
  ['in a queue', queue({ name: 'renders', concurrency: 40 }), 'member', 'return'],
  ['without a queue', undefined, 'member', 'return'],
  ['that their worker has started', undefined, 'worker', 'return'],
  ['that then report progress', undefined, 'member', 'progress'],
  ['that then start a transaction', undefined, 'member', 'transaction'],
])('[SG54] jobs that block their worker run once: %s', (_, queued, producer, checkpoint) =>
  withCluster(
    async cluster => {
      const ran: number[] = []
      const Job = job({
        type: 'renders',
        queue: queued,
        async run({ n }: { n: number }, { progress, transaction }) {
          await cluster.sleep(300)
          ran.push(n)
          await worker.block(1_000)
          if (checkpoint === 'return') return
          if (checkpoint === 'progress') progress(n)
          else await transaction('save', () => n)
          await worker.responsive()
        },
      })
      cluster.deploy(Job)
      cluster.restart({ worker: false })
      const worker = cluster.startWorker({ deadlineMs: 60_000 })
      await cluster.sleep(1_000)
      await startAll(cluster, Job, 14, producer === 'worker' ? worker.app : cluster.app)
      await cluster.until(async () => (await statesOf(cluster, 14)).every(state => state === 'completed'))
      expect(ran.sort((a, b) => a - b)).toEqual(range(14))
      expect(worker.longestStallMs).toBeGreaterThan(10_000)
      expect(cluster.logs.join()).not.toContain('leaseMs')
    },
    { leaseMs: 10_000 },
  ),
)

test('[SG54] a step that blocks for longer than its lease names the settings', () =>
  withCluster(async cluster => {
    const Job = job({ type: 'renders', run: () => worker.block(5_000) })
    cluster.deploy(Job)
    cluster.restart({ worker: false })
    const worker = cluster.startWorker({ leaseMs: 3_000 })
    await cluster.start()
    await cluster.until(() =>
      /renders a ended before .* concurrency, or raise leaseMs/.test(cluster.logs.join()),
    )
  }))

test('[SG9] jobs start at once, up to their concurrency, beside one that blocks', () =>
  withCluster(async cluster => {
    let running = 0
    const Job = job({
      type: 'calls',
      run: ({ n }: { n: number }) => (n < 0 ? worker.block(700) : ++running && hang()),
    })
    cluster.deploy(Job)
    cluster.restart({ worker: false })
    const worker = cluster.startWorker()
    await cluster.run('blocks', { n: -1 })
    await startAll(cluster, Job, 60)
    await cluster.sleep(500)
    expect(running).toBe(60)
  }))

/** Kills the worker this often, each time when `count` attempts have started on it. Returns the last worker. */
async function killWorkers(cluster: Cluster, kills: number, count: number, starts: () => number) {
  for (const kill of range(kills)) {
    const worker = cluster.startWorker()
    await cluster.until(() => starts() >= (kill + 1) * count)
    await cluster.sleep(500)
    worker.kill()
  }
  return cluster.startWorker()
}

test.each([
  ['job', undefined],
  ['job', queue({ name: 'calls', concurrency: 8 })],
  ['workflow', undefined],
])('[SG8] two kills cost a %s neither an attempt nor its concurrency: %#', (kind, queued) =>
  withCluster(async cluster => {
    const attempts: number[] = []
    const options = { queue: queued, maxAttempts: 2 }
    const work = ({ attempt }: { attempt: number }) => attempts.push(attempt) && hang()
    const Type =
      kind === 'job'
        ? job({ type: 'calls', ...options, run: (_, context) => work(context) })
        : workflow({ type: 'calls', run: ctx => ctx.step('work', work, options) })
    cluster.deploy(Type)
    cluster.restart({ worker: false })
    await startAll(cluster, Type, 8)
    await killWorkers(cluster, 2, 8, () => attempts.length)
    await cluster.until(() => attempts.length > 16)
    await cluster.sleep(900)
    expect(attempts).toEqual(range(24).map(at => 1 + Math.floor(at / 8)))
  }),
)

test('[SG8] a job with one attempt is not repeated after a kill', () =>
  withCluster(async cluster => {
    let starts = 0
    cluster.deploy(job({ type: 'calls', maxAttempts: 1, run: () => ++starts && hang() }))
    cluster.restart({ worker: false })
    await cluster.start()
    await killWorkers(cluster, 1, 1, () => starts)
    await cluster.settles('compensated')
    expect(starts).toBe(1)
  }))

test.each([
  ['job', 2, 'compensated'],
  ['job', 5, 'parked'],
  ['job', undefined, 'parked'],
  ['workflow', 2, 'compensated'],
  ['workflow', undefined, 'parked'],
])('[SG8] a %s that crashes its worker ends alone (maxAttempts: %s)', (kind, maxAttempts, state) =>
  withCluster(async cluster => {
    let crashes = 0
    const options = { queue: queue({ name: 'images', concurrency: 8 }), maxAttempts }
    const work = async (n: number) => {
      const own = worker
      await cluster.sleep(n === 3 ? 1_500 : 2_500)
      if (n !== 3 || own.isDead) return
      crashes += 1
      own.kill()
      worker = cluster.startWorker()
    }
    const Type =
      kind === 'job'
        ? job({ type: 'images', ...options, run: ({ n }: { n: number }) => work(n) })
        : workflow({
            type: 'images',
            run: (ctx, { n }: { n: number }) => ctx.step('work', () => work(n), options),
          })
    cluster.deploy(Type)
    cluster.restart({ worker: false })
    let worker = cluster.startWorker()
    await startAll(cluster, Type, 8)
    for (const count of range(6)) await cluster.until(() => crashes > count)
    const expected = range(8).map(n => (n === 3 ? state : 'completed'))
    await cluster.until(async () => String(await statesOf(cluster, 8)) === String(expected))
    expect(crashes).toBe(6)
  }),
)

test('[SG8] a suspect that waits for other suspects does not deadlock', () =>
  withCluster(async cluster => {
    let [starts, ended] = [0, 0]
    const Job = job({
      type: 'parts',
      async run({ n }: { n: number }) {
        if (++starts <= 12) await hang()
        if (n === 0) await cluster.until(() => ended === 3)
        ended += 1
      },
    })
    cluster.deploy(Job)
    cluster.restart({ worker: false })
    await startAll(cluster, Job, 4)
    await killWorkers(cluster, 3, 4, () => starts)
    await cluster.until(async () => (await statesOf(cluster, 4)).every(state => state === 'completed'))
    expect(starts).toBe(16)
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
    expect(journal?.steps[0]).toMatchObject({ crashes: 1, timeouts: 1, failures: 1 })
  }))

test.each([undefined, queue({ name: 'exports', concurrency: 6 })])(
  '[SG8] waiting suspects say why they wait, and new jobs pass them: %#',
  queued =>
    withCluster(async cluster => {
      overrideLimits(quarantineLimits, { gapsMs: [600_000] as never })
      let starts = 0
      const Job = job({
        type: 'exports',
        queue: queued,
        run: ({ n }: { n: number }) => (n < 0 ? n : ++starts && hang()),
      })
      cluster.deploy(Job)
      cluster.restart({ worker: false })
      await startAll(cluster, Job, 6)
      await killWorkers(cluster, 3, 6, () => starts)
      await cluster.until(() => starts > 18)
      await cluster.sleep(1_000)
      const statuses = await Promise.all(range(6).map(n => cluster.status(`k${n}`)))
      expect(new Set(statuses.map(status => status?.phase))).toEqual(new Set(['retrying']))
      expect(
        statuses.filter(status => status?.waitingFor?.includes('3 times in a row, so it waits')),
      ).toHaveLength(5)
      expect([await cluster.run('new', { n: -1 }), starts]).toEqual([-1, 19])
    }),
)

test('[SG8] waiting suspects do not use up the rate of their queue', () =>
  withCluster(async cluster => {
    overrideLimits(quarantineLimits, { gapsMs: [600_000] as never })
    let starts = 0
    const Job = job({
      type: 'exports',
      queue: queue({ name: 'exports', concurrency: 4, rate: { count: 13, perMs: 3_600_000 } }),
      run: ({ n }: { n: number }) => (n < 0 ? n : ++starts <= 9 ? hang() : cluster.sleep(7_000)),
    })
    cluster.deploy(Job)
    cluster.restart({ worker: false })
    await startAll(cluster, Job, 3)
    await killWorkers(cluster, 3, 3, () => starts)
    await cluster.until(async () => (await statesOf(cluster, 3)).every(state => state === 'completed'))
    expect(await cluster.run('new', { n: -1 })).toBe(-1)
  }))
