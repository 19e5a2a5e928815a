/** One library process of the workflows benchmark. */
import { randomUUID } from 'node:crypto'
import { createServer } from 'node:http'
import { job, join, queue, workflow } from '../../cluster/src/app/index.ts'
import { saveProfile, startProfile } from '../harness/cpu-profile.ts'
import type { MemberSettings } from '../harness/members.ts'
import { processCount, serve } from '../harness/processes.ts'
import { templateKey } from '../size/accounts.ts'
import { type JobProcess, jobsPerProcess, payload, produce, retentionSeconds } from './job-load.ts'

export interface Member extends JobProcess {
  /** From enqueueing a job to the call of its handler, on any process. */
  startDelayMs(): Promise<number>
  /** Writes a backup in which the run `templateKey` waits in the throttled queue. */
  writeTemplate(file: string): Promise<void>
  /** The waiting jobs of the throttled queue, and those that it has admitted. */
  backlog(): Promise<number>
  /** Runs a workflow, and resolves to the durations of its `last` steps. */
  stepTimesMs(run: LoopArgs): Promise<number[]>
  peakRssBytes(): Promise<number>
  startProfile(): Promise<void>
  saveProfile(folder: string): Promise<void>
}

interface LoopArgs {
  readonly steps: number
  readonly last: number
}

/** Monotonic, and the same in all processes of a machine. */
const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6
let handled = 0

const Jobs = queue({ name: 'jobs', concurrency: processCount * jobsPerProcess })
const Throttled = queue({ name: 'throttled', rate: { count: 1, perMs: 1_000 } })
/** They keep the template waiting until it is backed up. */
const jobsAhead = 100

const Job = job({
  type: 'jobs',
  queue: Jobs,
  concurrency: jobsPerProcess,
  retention: { completedMs: retentionSeconds * 1_000 },
  run: (_: typeof payload) => void handled++,
})
const Bulk = job({ type: 'bulk', queue: Throttled, run: (_: typeof payload) => undefined })
const Probe = job({ type: 'probes', queue: Jobs, run: nowMs })
const Loop = workflow({
  type: 'loops',
  async run(ctx, { steps, last }: LoopArgs) {
    const times: number[] = []
    for (let step = 0; step < steps; step++) times.push(await ctx.step('tick', nowMs))
    return times.slice(-last).map((time, at) => time - (times.at(at - last - 1) as number))
  },
})

serve<MemberSettings, Member>(async ({ port, ...settings }) => {
  const server = createServer((_, response) => response.writeHead(404).end())
  // Like pg-boss, a producer waits for an overloaded cluster.
  const app = await join({
    ...settings,
    server,
    deadlineMs: 60_000,
    actors: [],
    runs: [Job, Bulk, Probe, Loop],
  })
  server.listen(port, '127.0.0.1')
  await app.ready
  return {
    enqueue: seconds => produce(seconds, () => app.start(Job, payload)),
    handled: async () => handled,
    isDrained: async () => (await app.sagas.list({ type: Job, limit: 1 })).runs.length === 0,
    async startDelayMs() {
      const enqueuedMs = nowMs()
      const probe = await app.start(Probe)
      return (await probe.result()) - enqueuedMs
    },
    async writeTemplate(file) {
      const enqueue = (key: string): Promise<unknown> => app.start(Bulk, payload, { key })
      await Promise.all(Array.from({ length: jobsAhead }, (_, at) => enqueue(`first-${at}`)))
      await enqueue(templateKey)
      await app.backup(file)
    },
    async backlog() {
      const { depth = 0, admitted = 0 } =
        (await app.queues.list()).find(({ name }) => name === Throttled.name) ?? {}
      return depth + admitted
    },
    stepTimesMs: args => app.run(Loop, randomUUID(), args),
    peakRssBytes: async () => process.resourceUsage().maxRSS * 1_024,
    startProfile,
    saveProfile: folder => saveProfile(`${folder}/jobs-${settings.name}.cpuprofile`),
  }
})
