/** Keeps the queues full, and checks the outcomes against the calls that the service has received. */
import { type Connected, IndefiniteError, Unavailable, Undone } from '@synod/library'
import { expect, onTestFinished } from 'vitest'
import { placeOf } from '../../../library/src/runs/jobs/model/chunks.ts'
import { until } from '../cluster.fixture.ts'
import { definitions, type JobCluster, Starts } from './cluster.fixture.ts'
import { type JobArgs, type JobType, kinds, limits } from './model.fixture.ts'
import type { Call } from './service.fixture.ts'

export type KeyKind = 'chosen' | 'generated'

interface Run {
  readonly type: JobType
  readonly requestedMs: number
  key?: string
  /** The execution of its transaction that has committed. */
  execution?: number
  /** A completed run has the receipt of its call. */
  outcome?: number | 'failed'
}

export class JobLoad {
  readonly runs = new Map<string, Run>()
  readonly #app: Connected
  readonly #types: JobType[] = []
  readonly #errors: unknown[] = []
  #isStopped = false
  #executions = 0

  constructor(app: Connected) {
    this.#app = app
    onTestFinished(() => {
      this.#isStopped = true
    })
  }

  /** Keeps two jobs of each type open, one with each kind of key. Most have the same tenant, so that its limit matters too. */
  add(types: readonly JobType[]): void {
    this.#types.push(...types)
    for (const type of types)
      for (const keyKind of ['chosen', 'generated'] as const)
        this.#produce(type, keyKind).catch(error => this.#errors.push(error))
  }

  /** How many jobs have started in a chunk. */
  get chunkedCount(): number {
    return [...this.runs.values()].filter(({ key = '' }) => placeOf(key) !== undefined).length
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
      else expect(service.calls[outcome as number]?.id).toBe(id)
    }
    const rolledBack = service.calls.filter(({ id, execution }) => execution !== this.runs.get(id)?.execution)
    expect(rolledBack, 'jobs of transactions that were rolled back').toEqual([])
    const committed = [...this.runs.values()].filter(({ execution }) => execution !== undefined)
    expect(this.#executions, 'some transactions are rolled back').toBeGreaterThan(committed.length)
    expect(this.chunkedCount).toBeGreaterThan(0)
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

  async #produce(type: JobType, keyKind: KeyKind): Promise<void> {
    while (!this.#isStopped) {
      const number = this.runs.size
      const id = `${type}-${number}`
      const run: Run = { type, requestedMs: performance.now() }
      this.runs.set(id, run)
      const args = { id, tenant: number % 3 === 0 ? 'small' : 'large', failsOnce: number % 13 === 0 }
      if (keyKind === 'generated')
        Object.assign(run, await retried(() => this.#startInTransaction(type, args)))
      else await retried(() => this.#app.start(definitions[type], args, { key: id }))
      const handle = this.#app.handle(definitions[type], run.key ?? id)
      try {
        // This retry does not start the job again, which would hide its loss.
        const result = await retried(handle.result)
        run.outcome = typeof result === 'number' ? result : result.send
      } catch (error) {
        if (!(error instanceof Undone)) throw error
        run.outcome = 'failed'
      }
    }
  }

  /** The idempotency key makes a retry return the job that has started, instead of starting a second one. */
  #startInTransaction(type: JobType, args: JobArgs): Promise<Pick<Run, 'key' | 'execution'>> {
    return this.#app.once(args.id, async tx => {
      const execution = ++this.#executions
      await tx.get(Starts, 'all').add()
      return { key: await tx.start(definitions[type], { ...args, execution }), execution }
    })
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
