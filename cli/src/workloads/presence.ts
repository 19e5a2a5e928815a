/**
 * Each user tells where it is, and looks where others are. Half of the reads look at the user that moved last, where a
 * read finds an old value first. The workload knows of every read whether it missed a write that was complete before.
 */
import { createHistogram } from 'node:perf_hooks'
import { isStrict, type ShardMap } from '@synod/actors'
import type { Client } from '@synod/cluster/client'
import { inMilliseconds } from '@synod/cluster/text/format.ts'
import type { Finding } from '../verify/finding.ts'
import { below, failedStep, KvClients, runName, keyspace as usualKeyspace } from './kv-clients.ts'
import { OneWriter } from './one-writer.ts'
import type { Setup, Workload, WorkloadStep } from './workload.ts'

export const usualReads = 0.9

export class Presence implements Workload {
  readonly unit = 'reads and writes'
  /** How many steps began. */
  readonly begun = { read: 0, write: 0 }
  /** By how many microseconds reads missed a completed write. */
  readonly missed = createHistogram()
  /** The largest age that an answer gave itself. */
  reportedMs = 0
  readonly #setup: Setup
  readonly #keyspace: string
  readonly #reads: number
  readonly #clients: KvClients
  readonly #prefix = `presence-${runName()}-`
  readonly #places: readonly OneWriter[]
  #movedLast = 0

  constructor(setup: Setup) {
    const { nodes, users, keyspace = usualKeyspace, reads = usualReads, deadlineMs } = setup
    this.#setup = setup
    this.#keyspace = keyspace
    this.#reads = reads
    this.#clients = new KvClients(nodes, users, deadlineMs)
    this.#places = Array.from({ length: users }, () => new OneWriter())
  }

  /** Rejects if there is no such keyspace. */
  async prepare(): Promise<void> {
    await this.#clients.of(0).get(this.#keyspace, this.#keyOf(0))
  }

  step(user: number): Promise<WorkloadStep> {
    if (Math.random() >= this.#reads) return this.#move(user)
    return this.#look(user, Math.random() < 0.5 ? this.#movedLast : below(this.#places.length))
  }

  async finish(): Promise<readonly Finding[]> {
    const { nodes, admin } = this.#setup
    const map = (await admin?.(`${nodes[0]?.url}/admin/map`)) as ShardMap | undefined
    const [set] = map?.registers?.[this.#keyspace] ?? []
    return [this.staleness(set === undefined || isStrict(set))]
  }

  /** `strict`: the keyspace promises that no read misses a completed write. */
  staleness(strict: boolean): Finding {
    const { missed, begun, reportedMs } = this
    const evidence = {
      reads: begun.read,
      missed: missed.count,
      reportedMs,
      p50Ms: missed.percentile(50) / 1_000,
      maxMs: missed.max / 1_000,
    }
    const check = 'staleness'
    if (missed.count === 0) {
      const detail = `none of ${begun.read} reads missed a completed write${reported(reportedMs)}`
      return { check, verdict: 'ok', detail, evidence }
    }
    const share = ((100 * missed.count) / begun.read).toPrecision(2)
    const detail = `${missed.count} of ${begun.read} reads (${share}%) missed a completed write; staleness p50 ${inMilliseconds(evidence.p50Ms)}, max ${inMilliseconds(evidence.maxMs)}${reported(reportedMs)}`
    return { check, verdict: strict ? 'violated' : 'ok', detail, evidence }
  }

  close(): void {
    this.#clients.close()
  }

  #keyOf(user: number): string {
    return `${this.#prefix}${user}`
  }

  async #move(user: number): Promise<WorkloadStep> {
    const place = this.#places[user] as OneWriter
    const value = place.begin()
    this.begun.write += 1
    return this.#call(user, 'write', async client => {
      try {
        await client.put(this.#keyspace, this.#keyOf(user), value)
      } catch (error) {
        place.doubt(value)
        throw error
      }
      place.complete(value, performance.now())
      this.#movedLast = user
    })
  }

  async #look(user: number, other: number): Promise<WorkloadStep> {
    const began = performance.now()
    this.begun.read += 1
    return this.#call(user, 'read', async client => {
      const found = await client.get<number>(this.#keyspace, this.#keyOf(other))
      this.reportedMs = Math.max(this.reportedMs, found?.ageMs ?? 0)
      const outdatedMs = this.#places[other]?.outdatedMs(found?.value ?? 0, began)
      if (outdatedMs !== undefined) this.missed.record(Math.max(1, Math.round(outdatedMs * 1_000)))
    })
  }

  async #call(user: number, reason: string, call: (client: Client) => Promise<void>): Promise<WorkloadStep> {
    try {
      await call(this.#clients.of(user))
      return { outcome: 'ok', reason }
    } catch (error) {
      return failedStep(error)
    }
  }
}

function reported(ms: number): string {
  return ms === 0 ? '' : `; responses reported a staleness of up to ${inMilliseconds(ms)}`
}
