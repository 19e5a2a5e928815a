/** Keeps the queues full, and checks the outcomes against the calls that the service has received. */
import * as library from '@synod/library'
import { type Connected, IndefiniteError, Unavailable, Undone } from '@synod/library'
import { expect, onTestFinished } from 'vitest'
import { placeOf } from '../../../library/src/runs/jobs/model/chunks.ts'
import type { Request } from '../../contract/channel.ts'
import { until } from '../cluster.fixture.ts'
import {
  connectCaller,
  connectWorkingCaller,
  definitions,
  type JobCluster,
  Starts,
} from './cluster.fixture.ts'
import {
  type Definition,
  define,
  type JobArgs,
  type JobType,
  kinds,
  limits,
  type StartKind,
} from './model.fixture.ts'
import type { Call } from './service.fixture.ts'

/** Each job type has one producer for each list, which cycles through it. */
const producers: readonly (readonly StartKind[])[] = [
  ['own key', 'delay'],
  ['crowd in transaction', 'lone', 'lone in transaction', 'crowd'],
]

/** The process that runs the test. No fault affects it. */
export const callerHost = 'caller'

interface Starter {
  readonly app: Connected
  readonly definition: Definition
}

interface Started {
  readonly keys: readonly string[]
  readonly execution?: number
}

class Rollback extends Error {}

interface Run {
  readonly type: JobType
  readonly requestedMs: number
  readonly startKind: StartKind
  key?: string | undefined
  /** The execution of its transaction that has committed. */
  execution?: number | undefined
  /** A completed run has the receipt of its call. An `unacknowledged` one may or may not have started. */
  outcome?: number | 'failed' | 'unacknowledged'
}

export class JobLoad {
  readonly runs = new Map<string, Run>()
  readonly #app: Connected
  readonly #digests: Starter
  readonly #types: JobType[] = []
  readonly #errors: unknown[] = []
  #isStopped = false
  #executions = 0

  static async connect(cluster: JobCluster): Promise<JobLoad> {
    const call = cluster.service.handlersFor(callerHost).call as (...args: unknown[]) => unknown
    const definition = define(library, 'digests', ((_name, ...args) => call(...args)) as Request)
    const app = await connectWorkingCaller(cluster, [definition])
    return new JobLoad(await connectCaller(cluster), { app, definition })
  }

  private constructor(app: Connected, digests: Starter) {
    this.#app = app
    this.#digests = digests
    onTestFinished(() => {
      this.#isStopped = true
    })
  }

  /** Keeps two starts of each type open. Most have the same tenant, so that its limit matters too. */
  add(types: readonly JobType[]): void {
    this.#types.push(...types)
    for (const type of types)
      for (const cycle of producers) this.#produce(type, cycle).catch(error => this.#errors.push(error))
  }

  /** Waits until each kind of start has led to a completed job, both in a queue and without one. */
  coverStartKinds(when: string): Promise<void> {
    const earlier = this.runs.size
    return this.#untilNone(`all kinds of starts complete ${when}`, () => {
      const completed = [...this.runs.values()]
        .slice(earlier)
        .filter(({ type, outcome }) => typeof outcome === 'number' && !kinds[type].isSaga)
      const has = (kind: StartKind, queue?: string): boolean =>
        completed.some(run => run.startKind === kind && kinds[run.type].queue === queue)
      return producers.flat().filter(kind => !has(kind, 'outgoing') || !has(kind))
    })
  }

  /** Waits until a job of each type has started and completed. */
  progress(when: string): Promise<void> {
    const earlier = this.runs.size
    return this.#untilNone(`jobs complete ${when}`, () => {
      const completed = [...this.runs.values()].slice(earlier).filter(run => typeof run.outcome === 'number')
      return this.#types.filter(type => !completed.some(run => run.type === type))
    })
  }

  untilEnded(...ids: readonly string[]): Promise<void> {
    return this.#untilNone('jobs end', () => ids.filter(id => this.runs.get(id)?.outcome === undefined))
  }

  async stopAndCheck({ service, crashes }: JobCluster): Promise<void> {
    this.#isStopped = true
    await this.untilEnded(...this.runs.keys())
    for (const [id, { type, outcome }] of this.runs) {
      const isAtMostOnce = kinds[type].maxAttempts === 1
      if (isAtMostOnce) expect(service.attemptsOf(id), `the attempts of ${id}`).toBeLessThanOrEqual(1)
      if (outcome === 'failed') expect(isAtMostOnce, `${id} may fail`).toBe(true)
      else if (outcome !== 'unacknowledged') expect(service.calls[outcome as number]?.id).toBe(id)
    }
    const rolledBack = service.calls.filter(({ id, execution }) => execution !== this.runs.get(id)?.execution)
    expect(rolledBack, 'jobs of transactions that were rolled back').toEqual([])
    const committed = [...this.runs.values()].filter(({ execution }) => execution !== undefined)
    const commits = new Set(committed.map(({ execution }) => execution)).size
    expect(this.#executions, 'some transactions are rolled back').toBeGreaterThan(commits)
    // The key of a lone job can have position 0 too.
    const isInChunk = ({ key = '' }: Run): boolean => (placeOf(key)?.position ?? 0) > 0
    expect([...this.runs.values()].some(isInChunk), 'some jobs share a chunk').toBe(true)
    this.#checkProcessConcurrency(service.calls)
    this.#checkConcurrency(service.calls)
    this.#checkRate(service.calls.filter(({ type }) => kinds[type].queue === 'metered'))
    const empty = { depth: 0, ready: 0, running: 0, paused: 0 }
    await expect.poll(() => this.#app.queues.list()).toMatchObject([empty, empty])
    expect(crashes).toEqual([])
  }

  /** A call can outlive its lease. But one whose receipt became a result has held its slot throughout. */
  #checkConcurrency(calls: readonly Call[]): void {
    const { concurrency, perKey } = limits.outgoing
    const overlaps = calls.map(({ concurrent }) =>
      concurrent.flatMap(receipt => {
        const call = calls[receipt] as Call
        return kinds[call.type].queue === 'outgoing' && this.runs.get(call.id)?.outcome === receipt
          ? call
          : []
      }),
    )
    const byTenant = overlaps.flatMap(holders => [...Map.groupBy(holders, call => call.tenant).values()])
    expect(overlaps.find(holders => holders.length > concurrency)).toBeUndefined()
    expect(byTenant.find(holders => holders.length > perKey.concurrency)).toBeUndefined()
    expect(
      overlaps.some(holders => holders.length === concurrency),
      'the load reaches the limit',
    ).toBe(true)
  }

  #checkProcessConcurrency(calls: readonly Call[]): void {
    for (const { id, type, host, concurrent } of calls) {
      const holders = concurrent.filter(receipt => {
        const other = calls[receipt] as Call
        return other.type === type && other.host === host && this.runs.get(other.id)?.outcome === receipt
      })
      expect(holders.length, `the ${type} on ${host} with ${id}`).toBeLessThanOrEqual(
        kinds[type].concurrency ?? Infinity,
      )
    }
  }

  /** An attempt is claimed between the request for its job and its call, so a slow machine only widens a period. */
  #checkRate(calls: readonly Call[]): void {
    const { count, perMs } = limits.metered.rate
    const requestedMs = ({ id }: Call): number => (this.runs.get(id) as Run).requestedMs
    for (const fromMs of calls.map(requestedMs)) {
      const excess = calls
        .filter(call => requestedMs(call) >= fromMs)
        .find(({ atMs }, earlier) => earlier >= count * Math.ceil((atMs - fromMs) / perMs))
      expect(excess, `a call above the rate since ${fromMs} ms`).toBeUndefined()
    }
  }

  async #untilNone(what: string, pending: () => readonly string[]): Promise<void> {
    await until(what, () => {
      if (this.#errors.length > 0 || pending().length === 0) return true
      throw new Error(`waiting for ${pending().join(', ')}`)
    })
    if (this.#errors.length > 0) throw this.#errors[0]
  }

  async #produce(type: JobType, cycle: readonly StartKind[]): Promise<void> {
    const starter = type === 'digests' ? this.#digests : { app: this.#app, definition: definitions[type] }
    for (let round = 0; !this.#isStopped; round++) {
      const startKind = cycle[round % cycle.length] as StartKind
      const jobs = Array.from({ length: startKind.startsWith('crowd') ? 2 : 1 }, () =>
        this.#newJob(type, startKind),
      )
      const started = await retried(() => this.#start(starter, startKind, jobs))
      await Promise.all(
        jobs.map(async ({ id }, at) => {
          const [run, key] = [this.runs.get(id) as Run, started?.keys[at]]
          Object.assign(run, { key, execution: started?.execution })
          run.outcome = key === undefined ? 'unacknowledged' : await outcomeOf(starter, key)
        }),
      )
    }
  }

  #newJob(type: JobType, startKind: StartKind): JobArgs {
    const number = this.runs.size
    const id = `${type}-${number}`
    this.runs.set(id, { type, startKind, requestedMs: performance.now() })
    return { id, startKind, tenant: number % 3 === 0 ? 'small' : 'large', failsOnce: number % 13 === 0 }
  }

  /** Resolves to undefined if the outcome of a start without a key is unknown, because a retry could start the jobs twice. */
  async #start(starter: Starter, kind: StartKind, jobs: readonly JobArgs[]): Promise<Started | undefined> {
    const [{ app, definition }, first] = [starter, jobs[0] as JobArgs]
    if (kind.endsWith('in transaction')) return this.#startInTransaction(starter, jobs)
    if (kind === 'own key' || kind === 'delay') {
      await app.start(definition, first, { key: first.id, ...(kind === 'delay' && { delayMs: 50 }) })
      return { keys: [first.id] }
    }
    try {
      const handles =
        kind === 'lone'
          ? [await app.start(definition, first)]
          : await app.startMany(
              definition,
              jobs.map(args => ({ args })),
            )
      return { keys: handles.map(({ key }) => key) }
    } catch (error) {
      if (error instanceof IndefiniteError) return undefined
      throw error
    }
  }

  /** The idempotency key makes a retry return the jobs that have started, instead of starting them again. */
  async #startInTransaction({ app, definition }: Starter, jobs: readonly JobArgs[]): Promise<Started> {
    const startAll = async (tx: library.Transaction): Promise<Started> => {
      const execution = ++this.#executions
      await tx.get(Starts, 'all').add()
      return {
        keys: await Promise.all(jobs.map(args => tx.start(definition, { ...args, execution }))),
        execution,
      }
    }
    if (jobs.some(({ tenant }) => tenant === 'small'))
      await app
        .transaction(async tx => {
          await startAll(tx)
          throw new Rollback()
        })
        .catch((error: unknown) => {
          if (!(error instanceof Rollback)) throw error
        })
    return app.once((jobs[0] as JobArgs).id, startAll)
  }
}

async function outcomeOf({ app, definition }: Starter, key: string): Promise<number | 'failed'> {
  try {
    // This retry does not start the job again, which would hide its loss.
    const result = await retried(app.handle(definition, key).result)
    return typeof result === 'number' ? result : result.send
  } catch (error) {
    if (error instanceof Undone) return 'failed'
    throw error
  }
}

async function retried<Result>(call: () => Promise<Result>, retries = 2): Promise<Result> {
  try {
    return await call()
  } catch (error) {
    if (retries === 0 || !(error instanceof IndefiniteError || error instanceof Unavailable)) throw error
    return retried(call, retries - 1)
  }
}
