/** One library process of the workflows benchmark: a member, or a client that connects to the members. */
import { randomUUID } from 'node:crypto'
import { createServer } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import type * as Synod from '../../library/src/index.ts'
import { saveProfile, startProfile } from '../harness/cpu-profile.ts'
import type { MemberSettings } from '../harness/members.ts'
import { processCount, serve } from '../harness/processes.ts'
import {
  accounts,
  bulkSize,
  call,
  concurrency,
  delayMs,
  handle,
  handled,
  type JobProcess,
  jobOperations,
  nowMs,
  payload,
  producerOf,
  queueKeys,
  randomKey,
  takeLatenciesMs,
} from './job-load.ts'

export interface Member extends JobProcess {
  /** Enqueues at least so many jobs in a queue that runs one per second. */
  fillBacklog(jobs: number): Promise<void>
  /** Runs a workflow, and resolves to the durations of its `last` steps. */
  stepTimesMs(run: LoopArgs): Promise<number[]>
  connection(): Promise<Connection>
  /** After a full garbage collection. */
  memory(): Promise<NodeJS.MemoryUsage>
  peakRssBytes(): Promise<number>
  startProfile(): Promise<void>
  saveProfile(prefix: string): Promise<void>
}

interface LoopArgs {
  readonly steps: number
  readonly last: number
}

interface Connection {
  readonly urls: string[]
  readonly token: string
}

export type Settings = (MemberSettings | (Connection & { readonly name: string })) & {
  /** The URL of the entry module. Default: that of these sources. */
  readonly library?: string
  /** The number of processes that share the load. */
  readonly count?: number
}

serve<Settings, Member>(async ({ library, count = processCount, ...settings }) => {
  const synod = (await import(library ?? '../../library/src/index.ts')) as typeof Synod
  const { actor, job, queue, saga, workflow } = synod
  const Account = actor({ type: 'accounts', state: () => ({ n: 0 }), on: { add: account => ++account.n } })
  const add = (tx: Synod.Transaction, key: string): Promise<number> => tx.get(Account, key).add()
  const Jobs = queue({ name: 'jobs', concurrency })
  const worker = { concurrency: concurrency / count, run: handle }
  // The shortest retention that Synod accepts.
  const retention = { completedMs: 1_000 }
  const brief = { ...worker, retention }
  const Job = job({ ...brief, type: 'jobs', queue: Jobs })
  const Keyed = job({ ...brief, type: 'keyed', queue: Jobs, queueKey: ({ to }) => to })
  const Unqueued = job({ ...brief, type: 'unqueued' })
  const Plain = job({ type: 'plain', retention, run: handle })
  const Kept = job({ ...worker, type: 'kept', queue: Jobs })
  const Slow = job({
    type: 'slow',
    queue: queue({ name: 'slow', concurrency: 1 }),
    run: (_: object) => sleep(1_000),
  })
  const debit = (tx: Synod.Transaction, { from }: Record<'from' | 'to', string>): Promise<number> =>
    add(tx, from)
  const Pay = saga({
    type: 'payments',
    steps: {
      debit: { change: debit, undo: { change: debit } },
      charge: { call },
      credit: { change: (tx, { to }: Record<'from' | 'to', string>) => add(tx, to) },
    },
  })
  const Calls = workflow({
    type: 'calls',
    async run(ctx, { steps }: Pick<LoopArgs, 'steps'>) {
      for (let step = 0; step < steps; step++) await ctx.step('call', call)
    },
  })
  const Loop = workflow({
    type: 'loops',
    async run(ctx, { steps, last }: LoopArgs) {
      const times: number[] = []
      for (let step = 0; step < steps; step++) times.push(await ctx.step('tick', nowMs))
      return times.slice(-last).map((time, at) => time - (times.at(at - last - 1) as number))
    },
  })
  // Like those of the baselines, a producer waits for an overloaded cluster.
  const options = {
    deadlineMs: 60_000,
    actors: [Account],
    runs: [Job, Keyed, Unqueued, Plain, Kept, Slow, Pay, Calls, Loop],
  }
  const app = await open(synod, settings, options)
  const operations = jobOperations(
    args => app.start(Job, args),
    list =>
      app.startMany(
        Job,
        list.map(args => ({ args })),
      ),
  )
  return {
    produce: producerOf(count, {
      ...operations,
      workflow: () => app.run(Calls, randomUUID(), { steps: 3 }),
      saga: () => app.run(Pay, randomUUID(), { from: randomKey(accounts), to: randomKey(accounts) }),
      key: args => app.start(Job, args, { key: randomUUID() }),
      delay: args => app.start(Job, args, { delayMs }),
      'queue-key': args => app.start(Keyed, { ...args, to: randomKey(queueKeys) }),
      'no-queue': args => app.start(Unqueued, args),
      'no-options': args => app.start(Plain, args),
      transaction: args =>
        app.transaction(async tx => {
          await add(tx, randomKey(accounts))
          await tx.start(Job, args)
        }),
      soak: args => app.start(Kept, args),
    }),
    handled,
    takeLatenciesMs,
    async isDrained() {
      const lists = await Promise.all(
        [Job, Keyed, Unqueued, Plain].map(({ type }) => app.sagas.list({ type, limit: 1 })),
      )
      return lists.every(({ runs }) => runs.length === 0)
    },
    async fillBacklog(jobs) {
      const list = Array.from({ length: bulkSize }, () => ({ args: payload }))
      for (let enqueued = 0; enqueued < jobs; enqueued += bulkSize) await app.startMany(Slow, list)
    },
    stepTimesMs: args => app.run(Loop, randomUUID(), args),
    async connection() {
      const { members = {}, secret = '' } = settings as MemberSettings
      return { urls: Object.values(members).map(address => `http://${address}`), token: adminToken(secret) }
    },
    async memory() {
      globalThis.gc?.()
      return process.memoryUsage()
    },
    peakRssBytes: async () => process.resourceUsage().maxRSS * 1_024,
    startProfile,
    saveProfile: prefix => saveProfile(`${prefix}-${settings.name}.cpuprofile`),
  }
})

async function open(
  { connect, join }: typeof Synod,
  settings: Settings,
  options: Pick<Synod.JoinOptions, 'actors' | 'runs' | 'deadlineMs'>,
): Promise<Synod.Application> {
  if ('urls' in settings) return connect({ ...options, urls: settings.urls, token: settings.token })
  const { port, ...member } = settings
  const server = createServer((_, response) => response.writeHead(404).end())
  const app = await join({ ...member, ...options, server })
  server.listen(port, '127.0.0.1')
  await app.ready
  return app
}
