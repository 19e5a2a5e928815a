/**
 * Lets the same users work on each keyspace of a cluster: while all nodes are healthy, while one is slow to reach, and
 * while one dies. Users ask at fixed times, so a request that is late because of an earlier one counts as late.
 */
import { Unavailable } from '@synod/cluster/client'
import { exitCode, Failure } from '@synod/cluster/process/failure.ts'
import { drive, type Totals } from '../workloads/drive.ts'
import { Presence } from '../workloads/presence.ts'
import { type Combination, combinationsFor } from './combinations.ts'
import { OwnCluster } from './own-cluster.ts'

const slowMs = 50

export const conditions = {
  healthy: 'All nodes are healthy',
  slow: `One node is slow: its messages are delayed by ${slowMs} ms in each direction`,
  dead: 'One node fails',
} as const
export type Condition = keyof typeof conditions

export interface Answers {
  readonly asked: number
  /** Within a second. */
  readonly answered: number
  readonly p50Ms: number
  readonly p99Ms: number
}
export interface Measured {
  readonly reads: Answers
  readonly writes: Answers
  /** Reads that missed a completed write, and the greatest time by which they did. */
  readonly missed: number
  readonly missedMs: number
}
export interface Tried extends Combination {
  readonly results: Readonly<Record<Condition, Measured>>
}

export interface Plan {
  readonly nodes: number
  /** The share of reads. */
  readonly reads: number
  readonly users: number
  /** For each combination and condition. */
  readonly seconds: number
  readonly port: number | undefined
}

/** How often a user asks. */
export const perSecond = 5
const answeredWithinMs = 1_000
/** A node is slow until its code is compiled. */
const warmUpSeconds = 1
const maxTries = 30

/** Throws `Failure`, also if it was stopped. The cluster is gone in any case. */
export async function measure(plan: Plan, say: (what: string) => void, stop: AbortSignal): Promise<Tried[]> {
  say('starting a cluster …')
  const cluster = await OwnCluster.start(plan.nodes, plan.port)
  try {
    const run = new Measurement(cluster, plan, stop)
    return await run.all(say)
  } finally {
    say('stopping the cluster …')
    await cluster.stop()
  }
}

class Measurement {
  readonly #cluster: OwnCluster
  readonly #plan: Plan
  readonly #stop: AbortSignal

  constructor(cluster: OwnCluster, plan: Plan, stop: AbortSignal) {
    this.#cluster = cluster
    this.#plan = plan
    this.#stop = stop
  }

  async all(say: (what: string) => void): Promise<Tried[]> {
    const combinations = combinationsFor(this.#plan.nodes)
    say('warming up …')
    for (const one of combinations) await this.#use(one, warmUpSeconds)
    const results = new Map<string, Partial<Record<Condition, Measured>>>()
    for (const condition of Object.keys(conditions) as Condition[]) {
      if (condition === 'slow') await this.#slowDown()
      for (const one of combinations) {
        say(`${conditions[condition]}: ${one.name} …`)
        const measured = await this.#use(one, this.#plan.seconds, condition === 'dead')
        results.set(one.keyspace, { ...results.get(one.keyspace), [condition]: measured })
      }
      await this.#cluster.mend(this.#stop)
    }
    return combinations.map(one => ({ ...one, results: results.get(one.keyspace) as Tried['results'] }))
  }

  async #slowDown(): Promise<void> {
    const { broken } = this.#cluster
    await this.#cluster.fault({ kind: 'delay', from: broken, delayMs: slowMs })
    await this.#cluster.fault({ kind: 'delay', to: broken, delayMs: slowMs })
  }

  async #use({ keyspace }: Combination, seconds: number, dies = false): Promise<Measured> {
    const { users, reads } = this.#plan
    // Users of a slow node stay with it. Those of a dead node have gone to another.
    const nodes = this.#cluster.nodes.filter(({ id }) => !dies || id !== this.#cluster.broken)
    const presence = new Presence({
      nodes,
      users,
      keyspace,
      reads,
      deadlineMs: answeredWithinMs,
      keys: 0,
      orders: 0,
      prefix: '',
      create: false,
      history: undefined,
      admin: undefined,
    })
    try {
      await this.#prepare(presence)
      const pace = { users, seconds, rate: users * perSecond }
      const driven = drive(presence, pace, () => undefined, this.#stop)
      if (dies) await this.#cluster.fault({ kind: 'kill', node: this.#cluster.broken })
      const totals = await driven
      if (dies) await this.#cluster.mend(this.#stop)
      this.#goOn()
      return measuredBy(presence, totals)
    } finally {
      presence.close()
    }
  }

  /** The first requests may come before the cluster can answer within their deadline. */
  async #prepare(presence: Presence): Promise<void> {
    for (let tries = 1; ; tries++) {
      this.#goOn()
      try {
        return await presence.prepare()
      } catch (error) {
        if (!(error instanceof Unavailable)) throw error
        if (tries === maxTries) throw new Failure(`the cluster does not respond: ${error.message}`)
      }
    }
  }

  #goOn(): void {
    if (this.#stop.aborted) throw stopped()
  }
}

export function stopped(): Failure {
  return new Failure('interrupted before the benchmark finished', exitCode.stopped)
}

function measuredBy({ begun, missed }: Presence, { latencies }: Totals): Measured {
  const answers = (kind: 'read' | 'write'): Answers => {
    const latency = latencies[kind]
    const ms = (percent: number) => (latency?.percentile(percent) ?? 0) / 1_000
    return { asked: begun[kind], answered: latency?.count ?? 0, p50Ms: ms(50), p99Ms: ms(99) }
  }
  return {
    reads: answers('read'),
    writes: answers('write'),
    missed: missed.count,
    missedMs: missed.max / 1_000,
  }
}
