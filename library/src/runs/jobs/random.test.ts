/**
 * Runs healthy jobs beside jobs that block, crash, loop, hang and always fail, for days of virtual time. Each day reuses the keys
 * of the day before, and ends with a deployment that kills the workers. The model is a list of the jobs that were started.
 */
import { type Random, Simulation } from '@synod/runtime/simulation'
import { expect, test } from 'vitest'
import type { Application } from '../../application/application.ts'
import { sliceLimits } from '../../data/budget/time-slices.ts'
import type { Transaction } from '../../data/model/transaction.ts'
import { nodesFor, Process } from '../../hosts/simulation/process.ts'
import { RetryAfter } from '../journal/errors.ts'
import { queue } from '../queues/model/definition.ts'
import { FallibleWorker } from '../worker/fallible-worker.fixture.ts'
import { hang, Ledger } from '../worker/sagas.fixture.ts'
import { overrideLimits, range } from '../workflows/workflows.fixture.ts'
import { type JobContext, job } from './model/definition.ts'

const healthy = ['waits', 'waits', 'waits', 'blocks', 'slow', 'weekend'] as const
const harmful = ['ignoresTimeout', 'hangs', 'loops', 'fails'] as const
const types = ['queued', 'keyed', 'plain'] as const
const [days, jobsPerDay, dayMs] = [3, 24, 86_400_000]

interface Args {
  readonly id: string
  readonly behaviour: (typeof healthy)[number] | (typeof harmful)[number] | 'crashes'
  readonly usesOnce: boolean
  readonly waitMs: number
}

interface Started extends Args {
  readonly type: (typeof types)[number]
  readonly key: string
  readonly day: number
  readonly attempts: { readonly worker: FallibleWorker; hasThrown: boolean }[]
  isCompleted?: boolean
}

function drawJobs(random: Random, day: number): Started[] {
  const poison = random.integer(0, jobsPerDay - 1)
  return range(jobsPerDay).map(at => {
    const behaviour = at === poison ? 'crashes' : random.pick(random.chance(0.75) ? healthy : harmful)
    const id = `${day}.${at}`
    // The other runs may still exist on the next day.
    const key = behaviour === 'waits' ? `k${at}` : id
    const [usesOnce, waitMs] = [random.chance(0.5), random.integer(0, 600)]
    return { id, behaviour, usesOnce, waitMs, type: random.pick(types), key, day, attempts: [] }
  })
}

async function play(seed: number): Promise<void> {
  // A loop then reaches its deadline after fewer calls.
  overrideLimits(sliceLimits, { simulatedCallMs: 2 })
  const replicas = seed % 4 === 0 ? 3 : undefined
  const sim = new Simulation({ seed, nodes: nodesFor(replicas) })
  const random = sim.random.fork('jobs')
  const program: Parameters<Simulation['play']>[0] = async environment => {
    const started = new Map<string, Started>()
    const violations: string[] = []
    const workers: FallibleWorker[] = []
    let wakesAtMs = 0

    const outageMs = ({ id }: Args): number => ((started.get(id) as Started).day + 1.5) * dayMs - sim.now
    const behave = async (args: Args, context: JobContext, worker: FallibleWorker): Promise<void> => {
      const credit = (tx: Transaction) => tx.get(Ledger, args.id).append('credit')
      await (args.usesOnce ? worker.app.once(context.key, credit) : context.transaction('credit', credit))
      await environment.sleep(args.waitMs).then(() => worker.responsive())
      if (args.behaviour === 'blocks') await worker.block(1_000)
      if (args.behaviour === 'slow' || args.behaviour === 'ignoresTimeout')
        await environment.sleep(args.behaviour === 'slow' ? 12_000 : 35_000).then(() => worker.responsive())
      if (args.behaviour === 'weekend' && outageMs(args) > 0) throw new RetryAfter(outageMs(args))
      if (args.behaviour === 'fails') throw new Error('422 invalid address')
      if (args.behaviour === 'crashes') replace(worker)
      if (args.behaviour === 'hangs' || args.behaviour === 'crashes') await hang()
      if (args.behaviour === 'loops')
        await context.transaction('loop', async tx => {
          for (;;) await tx.get(Ledger, `${args.id} loop`).read()
        })
    }
    const run = async (args: Args, context: JobContext, worker: FallibleWorker): Promise<void> => {
      const { attempts } = started.get(args.id) as Started
      if (attempts.some(one => !one.hasThrown && !one.worker.isDead))
        violations.push(
          `${args.id} (${args.behaviour}) was repeated, although it has not failed and its worker is alive`,
        )
      const attempt = { worker, hasThrown: false }
      attempts.push(attempt)
      await behave(args, context, worker).catch((error: unknown) => {
        attempt.hasThrown = true
        throw error
      })
    }
    const define = (workerOf: () => FallibleWorker) => {
      const options = {
        queued: { queue: queue({ name: 'queued', concurrency: 4 }) },
        keyed: {
          queue: queue({ name: 'keyed', rate: { count: 5, perMs: 2_000 }, perKey: { concurrency: 1 } }),
          queueKey: ({ id }: Args) => id,
        },
        plain: { concurrency: 3 },
      }
      return types.map(type =>
        job<Args>({
          type,
          ...options[type],
          exclusiveAttempts: true,
          maxAttempts: 4,
          timeoutMs: 20_000,
          retention: { completedMs: 3_600_000 },
          run: (args: Args, context) => run(args, context, workerOf()),
        }),
      )
    }
    const definitions = define(() => expect.unreachable('members run no jobs'))
    const typeOf = ({ type }: Started) => definitions[types.indexOf(type)] as (typeof definitions)[number]
    const options = { actors: [Ledger], runs: definitions, worker: false, replicas }
    const asleepMs = () => wakesAtMs - sim.now
    const members = sim.nodes.map(node => new Process({ sim, node, environment, asleepMs }, options))
    const app: Application = (members[0] as Process).application
    const startWorker = (): FallibleWorker => {
      const worker: FallibleWorker = new FallibleWorker(environment, life =>
        (members[0] as Process).connect(members, life, () => false, {
          runs: define(() => worker),
        }),
      )
      return worker
    }
    const replace = (worker: FallibleWorker): void => {
      if (!worker.isDead) workers[workers.indexOf(worker)] = startWorker()
      worker.kill()
    }
    const awaitCompletion = async (jobs: readonly Started[]): Promise<void> => {
      const deadlineMs = sim.now + 600_000
      for (const one of jobs) {
        while (!one.isCompleted) {
          const status = await app.sagas.status(typeOf(one), one.key)
          one.isCompleted = status?.state === 'completed'
          if (status?.phase === 'retrying' && status.waitingFor?.includes('retry after') && outageMs(one) > 0)
            break
          const hasFailed = status?.state === 'compensated' || status?.state === 'parked'
          if (hasFailed || sim.now > deadlineMs)
            throw new Error(`${one.id} (${one.behaviour}) is ${status?.state}: ${status?.waitingFor}`)
          if (!one.isCompleted) await environment.sleep(1_000)
        }
      }
    }
    const isHealthy = ({ behaviour }: Started) => (healthy as readonly string[]).includes(behaviour)

    for (const day of range(days + 2)) {
      workers.push(startWorker(), startWorker())
      for (const one of day < days ? drawJobs(random, day) : []) {
        const { id, behaviour, usesOnce, waitMs, key } = one
        started.set(id, one)
        await app.start(typeOf(one), { id, behaviour, usesOnce, waitMs }, { key })
      }
      await awaitCompletion([...started.values()].filter(isHealthy))
      for (const worker of workers.splice(0)) worker.kill()
      await environment.sleep(2_000)
      wakesAtMs = sim.now + dayMs
      for (const node of sim.nodes) sim.pause(node, dayMs)
      await environment.sleep(dayMs + 5_000)
    }

    expect(violations).toEqual([])
    for (const one of started.values()) {
      const entries = await app.get(Ledger, one.id).read()
      if (!isHealthy(one)) {
        expect(entries.length, one.id).toBeLessThanOrEqual(1)
        continue
      }
      expect({ id: one.id, entries, isCompleted: one.isCompleted }).toEqual({
        id: one.id,
        entries: ['credit'],
        isCompleted: true,
      })
    }
  }
  await sim.play(program, { maxMs: Number.POSITIVE_INFINITY })
}

const firstSeed = Number(process.env.SYNOD_TEST_SEED || 1)
const seeds = range(Number(process.env.SEEDS ?? 4)).map(at => firstSeed + at)

test.each(seeds)(
  '[SG57] healthy jobs finish, once, beside jobs that misbehave: seed %i',
  { timeout: 600_000 },
  play,
)
