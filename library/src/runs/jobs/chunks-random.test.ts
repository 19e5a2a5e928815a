/**
 * Runs one random workload three times: with generated keys, which use chunks, with chosen keys, which have short journals, and
 * with chosen keys at cluster version 8, which has only full journals. Users must observe the same.
 * Odd seeds run one job at a time, and also compare the order and the attempts. Even seeds crash their workers.
 */
import { Simulation } from '@synod/runtime/simulation'
import { expect, test } from 'vitest'
import type { Application } from '../../application/application.ts'
import { Impossible } from '../journal/errors.ts'
import { queue } from '../queues/model/definition.ts'
import type { FallibleWorker } from '../worker/fallible-worker.fixture.ts'
import { hang, Ledger } from '../worker/sagas.fixture.ts'
import { aborted, range, withCluster } from '../workflows/workflows.fixture.ts'
import { beforeShortJournals, type Form, followForms } from './forms.fixture.ts'
import type { RunHandle } from './handle.ts'
import { placeOf } from './model/chunks.ts'
import { type JobContext, job } from './model/definition.ts'

const plain = ['returns', 'returns', 'returns', 'echoes', 'echoes', 'waits'] as const
const unusual = [
  'medium',
  'large',
  'unstorable',
  'throws',
  'fails',
  'progress',
  'books',
  'slow',
  'isCancelled',
  'crashes',
] as const
const ways = ['bulk', 'turn', 'serial', 'transaction', 'rollback'] as const
const rounds = 3

interface Args {
  readonly id: string
  readonly behaviour: (typeof plain)[number] | (typeof unusual)[number]
  readonly tenant: string
  readonly value: unknown
}

const values = [null, 'é😀', new Date(5), 7n, { $date: 'no date' }, [{ at: new Date(9), big: -(2n ** 70n) }]]
const timeFields = ['startedAt', 'endedAt', 'since', 'oldestAgeMs']

/** A job that starts alone has no chunk, and an unusual one ends with a full journal. */
const writtenForms = { chunk: ['chunk', 'full', 'short'], short: ['full', 'short'], full: ['full'] }

async function play(seed: number, form: Form): Promise<unknown[]> {
  const usesChunks = form === 'chunk'
  const written = new Set<Form>()
  const random = new Simulation({ seed, nodes: ['n1'] }).random.fork('workload')
  const isOrdered = seed % 2 === 1
  const observed: unknown[] = []
  const options = { replicas: seed % 4 === 0 ? 3 : undefined, ...(form === 'full' && beforeShortJournals) }
  const program: Parameters<typeof withCluster>[0] = async cluster => {
    const keys = new Map<string, string>()
    const calls: string[] = []
    const fixed = new Set<string>()
    const Work = queue({ name: 'work', concurrency: isOrdered ? 1 : 12 })
    const behave = async (
      { id, behaviour, value }: Args,
      context: JobContext,
      worker: FallibleWorker,
    ): Promise<unknown> => {
      const isFirst = !calls.includes(id)
      calls.push(id)
      if (behaviour === 'waits' || behaviour === 'slow') await cluster.sleep(behaviour === 'slow' ? 500 : 20)
      await worker.responsive()
      if (behaviour === 'throws' && !fixed.has(id)) throw new Error('no connection')
      if (behaviour === 'fails') throw new Impossible('unknown address')
      if (behaviour === 'progress') context.progress({ done: 1 })
      if (behaviour === 'books') await context.transaction('book', tx => tx.get(Ledger, id).append('booked'))
      if (behaviour === 'isCancelled') {
        await cluster.until(() => keys.has(id))
        await Promise.all([app.sagas.cancel(Job, keys.get(id) as string, 'too slow'), aborted(context)])
      }
      if (behaviour === 'crashes' && isFirst && !isOrdered) {
        worker.kill()
        startWorker()
        await hang()
      }
      if (behaviour === 'medium' || behaviour === 'large')
        return 'x'.repeat(behaviour === 'large' ? 40_000 : 7_000)
      if (behaviour === 'unstorable') return () => id
      return behaviour === 'returns' ? undefined : value
    }
    const define = (workerOf: () => FallibleWorker) =>
      job<Args>({
        type: 'jobs',
        queue: Work,
        queueKey: ({ tenant }: Args) => tenant,
        backoff: { initialMs: 3_600_000, maxMs: 3_600_000 },
        run: (args: Args, context) => behave(args, context, workerOf()),
      })
    const Job = define(() => expect.unreachable('members run no jobs'))
    const startWorker = (): void => {
      const worker: FallibleWorker = cluster.startWorker({ runs: [define(() => worker)] })
    }
    cluster.deploy(Job)
    cluster.restart({ worker: false })
    for (const member of cluster.members) followForms(member, one => written.add(one))
    range(2).forEach(startWorker)
    const app: Application = seed % 3 === 0 ? cluster.connect({ worker: false }) : cluster.follower

    /** Replaces keys by IDs, and drops what depends on timing. */
    const comparable = (value: unknown): unknown => {
      if (typeof value === 'string')
        return [...keys].reduce((text, [id, key]) => text.replaceAll(key, id), value).slice(0, 200)
      if (Array.isArray(value)) return value.map(comparable)
      if (value instanceof Error) return comparable(`${value.name}: ${value.message}`)
      if (typeof value !== 'object' || value === null || value instanceof Date) return value
      const fields = Object.entries(value).flatMap(([name, field]) => {
        if (!isOrdered && ['attempts', 'failedAttempts', 'error', 'stack', 'admitted'].includes(name))
          return []
        return [[name, timeFields.includes(name) || name === 'stack' ? typeof field : comparable(field)]]
      })
      return Object.fromEntries(fields)
    }
    const observe = async (what: string, outcome: unknown): Promise<void> => {
      observed.push([what, comparable(await Promise.resolve(outcome).catch((error: unknown) => error))])
    }
    const handleOf = (id: string): RunHandle => app.handle(Job, keys.get(id) as string)

    let count = 0
    const startBatch = async (): Promise<void> => {
      const runs = range(random.pick([1, 2, 5, 12])).map(() => {
        const id = `job${count++}`
        const behaviour = random.pick(random.chance(0.6) ? plain : unusual)
        const args: Args = {
          id,
          behaviour,
          tenant: random.pick(['a', 'a', 'b', 'c']),
          value: random.pick(values),
        }
        return {
          args,
          priority: random.chance(0.4) ? random.pick([5, -5]) : undefined,
          key: usesChunks ? undefined : `<${id}>`,
        }
      })
      const way = random.pick(ways)
      let started: string[] = []
      const start = async ({ args, ...own }: (typeof runs)[number]): Promise<string> =>
        (await app.start(Job, args, own)).key
      if (way === 'bulk') started = (await app.startMany(Job, runs)).map(({ key }) => key)
      // Concurrent starts have no defined order.
      else if (way === 'turn' && !isOrdered) started = await Promise.all(runs.map(start))
      else if (way === 'turn' || way === 'serial') for (const run of runs) started.push(await start(run))
      else {
        const transaction = app.transaction(async tx => {
          const own = await Promise.all(runs.map(({ args, ...rest }) => tx.start(Job, args, rest)))
          if (way === 'rollback') throw new Impossible('rolled back')
          return own
        })
        if (way === 'rollback') return expect(transaction).rejects.toThrow('rolled back')
        started = await transaction
      }
      if (way === 'bulk' && runs.length > 1)
        expect(started.map(key => placeOf(key) !== undefined)).toEqual(runs.map(() => usesChunks))
      for (const [at, key] of started.entries()) keys.set(runs[at]?.args.id as string, key)
    }

    const command = async (): Promise<void> => {
      if (keys.size === 0) return
      const id = random.pick([...keys.keys()])
      const name = random.pick(['cancel', 'delete', 'delete', 'skip', 'history'] as const)
      await observe(`${name} ${id}`, app.sagas[name](Job, keys.get(id) as string))
    }

    const observeLists = async (): Promise<void> => {
      const state = random.chance(0.5) ? random.pick(['waiting', 'completed'] as const) : undefined
      const [limit, promoted] = [random.integer(1, 7), [...keys.values()].filter(() => random.chance(0.1))]
      const { runs } = await app.sagas.list({ state, limit: 1_000 })
      const paged: unknown[] = []
      let after: string | undefined
      do {
        const page = await app.sagas.list({ state, limit, after })
        paged.push(...page.runs)
        after = page.next
        // A rejected command promotes an open job, and must not move it in the list.
        const key = promoted.pop()
        if (key !== undefined) await expect(app.sagas.skip(Job, key)).rejects.toThrow()
      } while (after !== undefined)
      expect(paged).toEqual(runs)
      const times = runs.map(({ startedAt = 0, endedAt = startedAt }) => endedAt)
      expect(times).toEqual(times.toSorted((a, b) => b - a))
      await observe('list', Object.fromEntries(runs.map(run => [comparable(run.key), run])))
    }

    const observeAll = async (): Promise<void> => {
      const ids = [...keys.keys()]
      const statuses = await Promise.all(ids.map(id => handleOf(id).status()))
      for (const [at, id] of ids.entries()) await observe(`status ${id}`, statuses[at])
      await observe('queues', app.sagas.queues())
      await observeLists()
    }

    const settle = (): Promise<void> =>
      cluster.until(async () => {
        const { runs } = await app.sagas.list({ limit: 1_000 })
        const isSettled = ({ phase, waitingFor }: (typeof runs)[number]): boolean =>
          waitingFor === undefined || (phase === 'retrying' && waitingFor.includes('no connection'))
        // A cancelled job holds its slot until its worker has aborted it.
        return runs.every(isSettled) && (await app.sagas.queues()).every(({ running }) => running === 0)
      })

    for (const round of range(rounds)) {
      await app.queues.pause(Work)
      for (const _ of range(random.integer(2, 4))) await startBatch()
      for (const _ of range(random.integer(0, 5))) await command()
      if (random.chance(0.15)) await observe('drain', app.queues.drain(Work))
      if (random.chance(0.15)) await observe('purge', app.queues.purge(Work))
      await startBatch()
      await observeAll()
      await app.queues.resume(Work)
      if (!isOrdered) for (const _ of range(2)) await startBatch()
      await settle()
      await observeAll()
      for (const id of keys.keys()) {
        if ((await handleOf(id).status())?.phase === 'retrying') {
          fixed.add(id)
          await app.sagas.retry(Job, keys.get(id) as string)
        }
        await observe(`result ${id}`, handleOf(id).result())
      }
      await settle()
      for (const _ of range(random.integer(0, 5))) await command()
      if (random.chance(0.3)) await observe('purge', app.queues.purge(Work, { phases: ['completed'] }))
      await observe(`calls of round ${round}`, isOrdered ? calls : [...new Set(calls)].sort())
    }
    await observeAll()
    await observe('ledgers', Promise.all([...keys.keys()].map(id => app.get(Ledger, id).read())))
  }
  await withCluster(program, options, seed)
  expect([...written].sort()).toEqual(writtenForms[form])
  return observed
}

test.each([1, 2, 3, 4])(
  '[JB72, JB75, JB77, JB81, JB82] users observe the same with chunks, short journals and full journals (seed %i)',
  async seed => {
    const expected = await play(seed, 'full')
    expect(await play(seed, 'short')).toEqual(expected)
    expect(await play(seed, 'chunk')).toEqual(expected)
  },
)
