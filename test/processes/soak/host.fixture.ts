/** A member or a `connect` worker of the soak test. Each one starts and runs jobs, calls actors, and subscribes. */
import assert from 'node:assert/strict'
import { createServer } from 'node:http'
import { getHeapSpaceStatistics } from 'node:v8'
import {
  type Application,
  actor,
  type Context,
  connect,
  Impossible,
  type JoinOptions,
  job,
  join,
  type QueueDefinition,
  queue,
} from '@synod/library'
import { type Handlers, openChannel } from '../../contract/channel.ts'
import { pollTimeoutMs } from '../../timeouts.ts'

const retentionMs = 60_000
const Tally = actor({ type: 'tallies', state: () => ({ count: 0 }), on: { add: tally => ++tally.count } })
const Visit = actor({
  type: 'visits',
  state: () => ({ isOpen: false }),
  timers: { end: (_, { deleteActor }: Context) => deleteActor() },
  on: {
    open(visit, _: undefined, { timer }: Context): void {
      visit.isOpen = true
      timer('end', retentionMs)
    },
  },
})
const taskIn = (definition: QueueDefinition) =>
  job({
    type: definition.name,
    queue: queue({ ...definition, concurrency: 20, perKey: { concurrency: 1 } }),
    queueKey: ({ round }) => `key${round}`,
    retention: { completedMs: retentionMs, failedMs: retentionMs },
    run({ round }: { round: number }): number {
      if (fails(round)) throw new Impossible('the test fails this job')
      return round
    },
  })
/** Only a queue without a rate limit leases its jobs. */
const [Task, Limited] = [
  taskIn({ name: 'tasks' }),
  taskIn({ name: 'limited', rate: { count: 1_000, perMs: 1_000 } }),
]
const fails = (round: number): boolean => round % 499 === 498
const options = { actors: [Tally, Visit], runs: [Task, Limited], worker: true, deadlineMs: pollTimeoutMs }

/** Every round has new keys, so that anything which is kept for each key grows. */
async function runRound(app: Application, round: number): Promise<void> {
  const key = `round${round}`
  const run = await app.start(
    round % 7 < 5 ? Task : Limited,
    { round },
    round % 5 === 0 ? { dedupe: key } : {},
  )
  if (fails(round)) await assert.rejects(run.result(), /the test fails this job/)
  else assert.equal(await run.result(), round)
  if (round % 3 === 0) await app.once(key, tx => tx.get(Tally, 'rounds').add())
  else await app.get(Tally, 'rounds').add()
  if (round % 3 !== 1) return
  for await (const { actors } of app.watch(Visit, key)) {
    if (actors.length > 0) break
    await app.get(Visit, key).open(undefined)
  }
}

/** Its subscription lasts for the whole test. An error ends the process. */
async function serve(app: Application): Promise<void> {
  let watched = 0
  handlers.round = (round: number) => runRound(app, round)
  handlers.watched = () => watched
  handlers.schedule = () => app.schedules.set(Task, { cron: '*/10 * * * * *', args: { round: -1 } })
  for await (const { actors } of app.watch(Tally, 'rounds')) watched = actors[0]?.state.count ?? watched
}

const handlers: Handlers = {
  async join(port: number, member: Omit<JoinOptions, 'actors'>): Promise<void> {
    const server = createServer((_, response) => response.writeHead(404).end())
    const app = await join({ ...member, ...options, idempotency: { retentionMs }, server })
    server.listen(port, '127.0.0.1')
    await app.ready
    void serve(app)
  },
  work: async (urls: string[], token: string) => void serve(await connect({ urls, token, ...options })),
  /** Compiled code is left out, because under a light load V8 keeps optimizing for hours. */
  heapBytes(): number {
    assert(globalThis.gc)
    // The second collection waits until the first one has freed its buffers.
    globalThis.gc()
    globalThis.gc()
    return getHeapSpaceStatistics()
      .filter(space => !/code|trusted/.test(space.space_name))
      .reduce((sum, space) => sum + space.space_used_size, process.memoryUsage().arrayBuffers)
  },
  cpuMs: () => (process.cpuUsage().user + process.cpuUsage().system) / 1_000,
}
openChannel(process, handlers)
process.on('disconnect', () => process.exit())
