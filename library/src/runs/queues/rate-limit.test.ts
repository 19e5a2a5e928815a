import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { rowKey } from '../../data/model/actors/keys.ts'
import { play } from '../../data/timers/cluster.fixture.ts'
import { Impossible, job, queue, rateLimit, saga, simulate, workflow } from '../../index.ts'

const Posting = rateLimit({ name: 'posting', count: 3, perMs: 10_000 })
const code = { actors: [Posting], runs: [] }
const layouts = [{}, { clients: 1 }, { replicas: 3 }]

test('[RT1] a refusal writes nothing, names the delay, and the actor of an idle key is deleted', () =>
  play(async ({ app, jump }) => {
    const take = async (key = 'ann') => (await app.get(Posting, key).take()).waitMs
    const stored = () => app.wiring.groups.all[0].changeStream.stored(rowKey('posting', 'ann'))
    expect(await take()).toBe(0)
    await jump(0, 4_000)
    expect(await Promise.all([take(), take(), take('bob')])).toEqual([0, 0, 0])
    await jump(86_400_000, 500)
    const before = stored()
    const waitMs = await take()
    expect([Math.round(waitMs / 500), stored()]).toEqual([11, before])
    await jump(0, waitMs + 50)
    expect([await take(), (await take()) > 0]).toEqual([0, true])
    await jump(0, 12_000)
    expect(stored()?.row).toBeUndefined()
  }, code))

test('[RT1] after a deployment has lowered the count, the delay covers all excess grants', () =>
  play(async ({ app, jump, connect }) => {
    for (let n = 0; n < 3; n++)
      await app
        .get(Posting, 'ann')
        .take()
        .then(() => jump(0, 2_000))
    const Lower = rateLimit({ name: 'posting', count: 1, perMs: 10_000 })
    const { waitMs } = await connect({ actors: [Lower] })
      .get(Lower, 'ann')
      .take()
    expect(Math.round(waitMs / 1_000)).toBe(8)
  }, code))

test.each(layouts)('[RT1] under faults, no period has more grants than the limit: %o', async layout => {
  const Tight = rateLimit({ name: 'tight', count: 4, perMs: 1_500 })
  let total = 0
  let grants: { key: string; fromMs: number; toMs: number }[] = []
  await simulate(
    { actors: [Tight], callers: 4, seeds: 5, ...layout },
    async app => {
      for (let round = 0; round < 40; round++) {
        const [key, fromMs] = [Math.random() < 0.8 ? 'hot' : 'cold', Date.now()]
        const decision = await app
          .get(Tight, key)
          .take()
          .catch(() => undefined)
        if (decision?.waitMs === 0) grants.push({ key, fromMs, toMs: Date.now() })
        await sleep(Math.random() * 300)
      }
    },
    async () => {
      const all = grants
      grants = []
      total += all.length
      for (const { key, fromMs } of all) {
        const within = all.filter(one => one.key === key && one.fromMs >= fromMs && one.toMs < fromMs + 1_499)
        expect(within.length).toBeLessThanOrEqual(4)
      }
    },
  )
  expect(total).toBeGreaterThan(50)
})

test('[RT2] a transaction cannot take a grant, and an invalid definition is refused', () =>
  play(async ({ app }) => {
    await expect(app.transaction(tx => tx.get(Posting, 'ann').take())).rejects.toThrow('would refund')
    expect(() => rateLimit({ name: 'a', count: 0, perMs: 1 })).toThrow('count')
    expect(() => rateLimit({ name: 'a', count: 1, perMs: 1, weight: 2 } as never)).toThrow('weight')
    const rate = { count: 1, perMs: 1 }
    expect(() => queue({ name: 'a', perKey: { rate } } as never)).toThrow('concurrency')
    const perKey = { concurrency: 1, rate }
    await expect(app.queues.setLimits('a', { perKey })).rejects.toThrow('rate')
  }, code))

const Hooks = queue({ name: 'hooks', perKey: { concurrency: 1, rate: { count: 2, perMs: 3_000 } } })
interface Hook {
  readonly host: string
  readonly n: number
}
let calls: (Hook & { atMs: number; attempt: number })[] = []
const record = ({ host, n }: Hook, { attempt }: { attempt: number }) =>
  void calls.push({ host, n, attempt, atMs: Date.now() })
const queued = { queue: Hooks, queueKey: ({ host }: Hook) => host }
const kinds = {
  job: job({ type: 'job', ...queued, run: record }),
  once: job({ type: 'once', ...queued, maxAttempts: 1, run: record }),
  workflow: workflow({
    type: 'workflow',
    run: (ctx, hook: Hook) =>
      ctx.step('post', async context => record(hook, context), {
        queue: Hooks,
        queueKey: hook.host,
        maxAttempts: 1,
      }),
  }),
}
const runs = Object.values(kinds)
const gapsOf = (host: string) =>
  calls
    .filter(one => one.host === host)
    .flatMap(({ atMs }, at, all) => (at < 2 ? [] : atMs - (all[at - 2]?.atMs ?? atMs)))

test.each(layouts.flatMap(layout => runs.map(runType => ({ ...layout, runType }))))(
  '[RT4] the calls of a key keep their rate and their order, and use no attempts: $runType.type $clients $replicas',
  ({ runType, ...layout }) =>
    simulate({ actors: [], runs, faults: false, ...layout }, async app => {
      calls = []
      for (let n = 0; n < 7; n++) await app.start(runType as typeof kinds.job, { host: 'busy', n })
      await app.start(runType as typeof kinds.job, { host: 'quiet', n: 0 })
      await sleep(12_000)
      const busy = calls.filter(({ host }) => host === 'busy')
      // The step of a workflow arrives only when its function runs.
      if (runType === kinds.workflow) busy.sort((a, b) => a.n - b.n)
      expect(busy.map(({ n, attempt }) => [n, attempt])).toEqual([0, 1, 2, 3, 4, 5, 6].map(n => [n, 1]))
      expect(Math.min(...gapsOf('busy'))).toBeGreaterThan(2_900)
      expect(calls.findIndex(({ host }) => host === 'quiet')).toBeLessThan(3)
    }),
)

test('[RT4] a compensation takes a grant too', () => {
  const Undone = saga({
    type: 'undone',
    steps: {
      post: {
        ...queued,
        call: async (hook: Hook) => record(hook, { attempt: 1 }),
        undo: { call: async (hook: Hook) => record(hook, { attempt: 1 }) },
      },
      fail: { call: () => Promise.reject(new Impossible('no')) },
    },
  })
  return simulate({ actors: [], runs: [Undone], faults: false, failOnBackgroundErrors: false }, async app => {
    calls = []
    for (let n = 0; n < 3; n++) await app.start(Undone, { host: 'a', n })
    await sleep(12_000)
    expect([calls.length, Math.min(...gapsOf('a')) > 2_900]).toEqual([6, true])
  })
})

test('[RT4] a job that started in a chunk obeys a rate that its worker has, once the upgrade is finalized', () => {
  const Earlier = job({
    type: 'job',
    ...queued,
    queue: queue({ name: 'hooks', perKey: { concurrency: 1 } }),
    run: record,
  })
  let version = 8
  const clusterVersion = () => version
  return play(
    async ({ connect, jump }) => {
      calls = []
      const producer = connect({ runs: [Earlier], worker: false, clusterVersion })
      await producer.startMany(
        Earlier,
        [0, 1, 2, 3, 4].map(n => ({ args: { host: 'a', n } })),
      )
      connect({ runs: [kinds.job], clusterVersion })
      await jump(0, 2_000)
      expect(calls).toEqual([])
      version = 9
      while (calls.length === 0) await jump(0, 100)
      await jump(0, 2_000)
      expect(calls.map(({ n }) => n)).toEqual([0, 1])
    },
    { actors: [], runs: [], clusterVersion },
  )
})
