/**
 * Runs only healthy jobs, while their worker is killed from outside. The model is the time that their declared limits and the kills
 * imply, and no safeguard may make them take twice as long.
 */
import { seededRandom } from '@synod/runtime/simulation'
import { expect, test } from 'vitest'
import { RetryAfter } from '../journal/errors.ts'
import { queue } from '../queues/model/definition.ts'
import type { FallibleWorker } from '../worker/fallible-worker.fixture.ts'
import { type Cluster, range, withCluster } from '../workflows/workflows.fixture.ts'
import { job } from './model/definition.ts'

const behaviours = ['waits', 'waits', 'slow', 'computes', 'polls', 'nested'] as const
const [leaseMs, blockMs, pollMs, polls] = [10_000, 1_000, 1_000, 2]

interface Args {
  readonly id: string
  readonly behaviour: (typeof behaviours)[number]
  readonly waitMs: number
}

async function play(cluster: Cluster, seed: number): Promise<void> {
  const random = seededRandom(seed)
  const [concurrency, kills, isQueued] = [random.pick([4, 30]), seed % 3, random.chance(0.5)]
  const jobs = range(30).map((at): Args => {
    const behaviour = random.pick(behaviours)
    return { id: `k${at}`, behaviour, waitMs: behaviour === 'slow' ? 15_000 : random.pick([5, 300, 2_000]) }
  })
  const ends: { readonly id: string; readonly worker: FallibleWorker }[] = []
  const polled: string[] = []
  let worker: FallibleWorker
  const sleep = (own: FallibleWorker, ms: number) => cluster.sleep(ms).then(() => own.responsive())
  const Part = job({ type: 'parts', maxAttempts: 2, run: ({ waitMs }: Args) => sleep(worker, waitMs) })
  const Job = job({
    type: 'work',
    maxAttempts: polls + 1,
    ...(isQueued ? { queue: queue({ name: 'work', concurrency }) } : { concurrency }),
    async run(args: Args) {
      const own = worker
      if (args.behaviour === 'polls' && polled.filter(id => id === args.id).length < polls) {
        polled.push(args.id)
        throw new RetryAfter(pollMs)
      }
      await (args.behaviour === 'nested' ? own.app.run(Part, args.id, args) : sleep(own, args.waitMs))
      if (args.behaviour === 'computes') await own.block(blockMs)
      if (!own.isDead) ends.push({ id: args.id, worker: own })
    },
  })
  cluster.deploy(Job, Part)
  cluster.restart({ worker: false })
  worker = cluster.startWorker()
  await cluster.sleep(1_000)

  const startedMs = cluster.nowMs()
  await cluster.app.startMany(
    Job,
    jobs.map(args => ({ key: args.id, args })),
  )
  let lastKillMs = 0
  for (const kill of range(kills)) {
    await cluster.sleep(random.integer(100, 2_000) + kill * (leaseMs + 1_000))
    worker.kill()
    worker = cluster.startWorker()
    lastKillMs = cluster.nowMs() - startedMs
  }
  const durationsMs = jobs.map(
    ({ behaviour, waitMs }) => waitMs + (behaviour === 'polls' ? polls * pollMs : 0),
  )
  const blockedMs = blockMs * jobs.filter(({ behaviour }) => behaviour === 'computes').length
  const workMs =
    durationsMs.reduce((sum, ms) => sum + ms) / concurrency + Math.max(...durationsMs) + blockedMs
  const impliedMs = workMs + (kills > 0 ? lastKillMs + leaseMs : 0)
  for (const { id, behaviour } of jobs) {
    for (
      let status = await cluster.status(id);
      status?.state !== 'completed';
      status = await cluster.status(id)
    ) {
      expect(cluster.nowMs() - startedMs, `${id} (${behaviour}): ${status?.waitingFor}`).toBeLessThan(
        2 * impliedMs,
      )
      await cluster.sleep(500)
    }
    // Only a kill before its commit may repeat a job that has run to its end.
    expect(ends.filter(end => end.id === id && !end.worker.isDead).length, id).toBeLessThanOrEqual(1)
  }
}

const firstSeed = Number(process.env.SYNOD_TEST_SEED || 1)

test.each(range(Number(process.env.SEEDS ?? 6)).map(at => firstSeed + at))(
  '[SG58] healthy jobs end within twice the time that their limits and the kills imply: seed %i',
  seed => withCluster(cluster => play(cluster, seed), { leaseMs }),
)
