import { describe, expect, test } from 'vitest'
import { job, queue, RetryAfter, saga } from '../../index.ts'
import type { StepContext } from '../journal/definition.ts'
import {
  aborted,
  type Cluster,
  decline,
  flow,
  flows,
  range,
  withCluster,
} from '../workflows/workflows.fixture.ts'
import type { QueueLimits } from './model/definition.ts'

type Args = { readonly name: string; readonly priority?: number; readonly key?: string }
type Call = (name: string, context: StepContext) => unknown
type Definition = Parameters<Cluster['deploy']>[0]
type Define = (limits: QueueLimits, call: Call) => Definition

const timeoutMs = 1_000

function placed(limits: QueueLimits) {
  return {
    queue: queue({ name: 'mail', ...limits }),
    queueKey: ({ key }: Args) => key as string,
    timeoutMs,
  }
}

const jobs: Define = (limits, call) =>
  job<Args, unknown>({ ...flows, ...placed(limits), run: ({ name }: Args, context) => call(name, context) })

const compensations: Define = (limits, call) =>
  saga({
    ...flows,
    steps: {
      send: {
        ...placed(limits),
        call: () => undefined,
        undo: { call: ({ name }: Args, _: string, context: StepContext) => call(name, context) },
      },
      bill: { call: decline },
    },
  })

const workflows: Define = (limits, call) =>
  flow((ctx, { name, key }: Args) =>
    ctx.step('send', context => call(name, context), { ...placed(limits), queueKey: key }),
  )

const withoutQueue: Define = ({ concurrency }, call) =>
  job({ ...flows, concurrency, run: ({ name }: Args, context) => call(name, context) })

async function startAll(
  cluster: Cluster,
  Type: Definition,
  prefix: string,
  count: number,
  rest: (at: number) => object = () => ({}),
): Promise<void> {
  for (const at of range(count)) {
    const args: Args = { name: prefix + at, ...rest(at) }
    await cluster.app.start(Type as never, args as never, {
      key: args.name,
      ...(args.priority && { priority: args.priority }),
    })
  }
}

/** Resolves to the failed attempts between the first and the last of four healthy runs, which start after eight failing ones. */
async function failuresAmongHealthy(
  define: Define,
  limits: QueueLimits,
  failing: (at: number) => Partial<Args> = () => ({}),
  healthy: Partial<Args> = {},
): Promise<number> {
  const calls: string[] = []
  await withCluster(
    async cluster => {
      const Type = define(limits, async name => {
        calls.push(name)
        await cluster.sleep(100)
        if (name.startsWith('bad')) throw new RetryAfter(1)
      })
      cluster.deploy(Type)
      cluster.connect({ worker: true })
      await startAll(cluster, Type, 'bad', 8, failing)
      await cluster.until(() => new Set(calls).size === 8)
      await startAll(cluster, Type, 'good', 4, () => healthy)
      await cluster.until(() => new Set(calls).size === 12)
    },
    { worker: false },
  )
  const places = calls.flatMap((name, at) => (name.startsWith('good') ? at : []))
  return Math.max(...places) - Math.min(...places) - 3
}

describe('retries and first attempts take turns', () => {
  const one = { concurrency: 1 }
  const ordered = { ...one, perKey: one }

  test.each<[string, ...Parameters<typeof failuresAmongHealthy>]>([
    ['jobs under a rate', jobs, { rate: { count: 1, perMs: 150 } }],
    ['jobs of one key', jobs, one, () => ({ key: 'a' }), { key: 'a' }],
    ['failing jobs of many ordered keys', jobs, ordered, at => ({ key: `k${at}` }), { key: 'a' }],
    ['failing jobs of several higher priorities', jobs, one, at => ({ priority: 1 + at })],
    ['steps of workflows', workflows, one],
    ['compensations', compensations, one],
  ])('[QU20] %s', async (_name, ...setup) => expect(await failuresAmongHealthy(...setup)).toBe(3))

  test('[QU21] failing jobs of a higher priority without a queue', async () =>
    expect(await failuresAmongHealthy(withoutQueue, one, () => ({ priority: 5 }))).toBe(3))
})

test.each([
  ['[QU20] in a queue', jobs],
  ['[QU21] without a queue', withoutQueue],
])('%s, a retry waits neither for a backlog nor for failing jobs of a higher priority', (_name, define) =>
  withCluster(
    async cluster => {
      const calls: string[] = []
      const Type = define({ concurrency: 1 }, async (name, { attempt }) => {
        calls.push(name)
        await cluster.sleep(200)
        if (name.startsWith('bad') || (name === 'once0' && attempt === 1)) throw new RetryAfter(1)
      })
      cluster.deploy(Type)
      await startAll(cluster, Type, 'bad', 3, () => ({ priority: 1 }))
      await startAll(cluster, Type, 'once', 1)
      await startAll(cluster, Type, 'good', 8)
      cluster.connect({ worker: true })
      await cluster.until(() => calls.filter(name => name === 'once0').length === 2)
      expect(calls.lastIndexOf('once0') - calls.indexOf('once0')).toBeLessThanOrEqual(5)
    },
    { worker: false },
  ),
)

test('[QU20] retries that hang until their timeout leave half of the slots', () =>
  withCluster(async cluster => {
    const calls: string[] = []
    const Type = jobs({ concurrency: 2 }, (name, context) => {
      calls.push(name)
      return name.startsWith('bad') ? aborted(context) : undefined
    })
    cluster.deploy(Type)
    await startAll(cluster, Type, 'bad', 6)
    await cluster.until(() => calls.length >= 8)
    await startAll(cluster, Type, 'good', 12)
    await cluster.until(() => calls.includes('good11'))
    expect(calls.indexOf('good11') - calls.indexOf('good0') - 11).toBeLessThanOrEqual(3)
  }))

const stuckRuns = ({ app }: Cluster) => app.wiring.openRuns().filter(({ isStuck }) => isStuck)

test.each<[string, Define]>([
  ['a queued job', jobs],
  ['a queued compensation', compensations],
  ['a queued step of a workflow', workflows],
  ['a step of a workflow', (_, call) => flow(ctx => ctx.step('send', context => call('', context)))],
])('[SG15] %s that fails for a minute is stuck, although it waits between its attempts', (_name, define) =>
  withCluster(async cluster => {
    const Type = define({ concurrency: 1 }, () => Promise.reject(new Error('the service is down')))
    cluster.deploy(Type)
    await startAll(cluster, Type, 'failing', 1)
    await cluster.sleep(70_000)
    expect(stuckRuns(cluster)).toMatchObject([{ key: 'failing0' }])
  }),
)

test.each([
  ['job', jobs],
  ['workflow', workflows],
])('[SG15] a %s is not stuck after one failure and a long wait for its slot', (_name, define) =>
  withCluster(async cluster => {
    const stuck: unknown[] = []
    const Type = define({ rate: { count: 1, perMs: 70_000 } }, async (_, { attempt }) => {
      if (attempt === 1) throw new Error('the service is down')
      await cluster.sleep(500)
      stuck.push(stuckRuns(cluster))
    })
    cluster.deploy(Type)
    await startAll(cluster, Type, 'once', 1)
    await cluster.sleep(80_000)
    expect(stuck).toEqual([[]])
  }),
)
