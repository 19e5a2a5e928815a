/** Condenses one node's per-second records: when it ran, which peers it could not reach, and which requests failed or waited. */
import type { EventLogNote } from '@synod/cluster/recording'
import { countsBy, type FailureCounts, minOutageMs, totalOf } from '../incidents/incident.ts'

/** A node writes a record every second. A busy machine may delay it up to this. */
export const maxRecordGapMs = 3_000
const maxPeriods = 2_000

interface Growing {
  readonly fromMs: number
  toMs: number
}

type Route = Partial<FailureCounts> & { readonly longestMs?: number; readonly role?: string }

/** See cluster/src/recording/NOTES.md. */
interface Sections {
  readonly requests?: Readonly<Record<string, Route>>
  readonly node?: { readonly overloaded?: number; readonly clients?: Route }
  readonly links?: Readonly<Record<string, { readonly down?: true }>>
}

export class NodeActivity {
  readonly running: Growing[] = []
  readonly unreachable: (Growing & { readonly peer: string })[] = []
  readonly failures: (Growing & { counts: FailureCounts; readonly isServerError: boolean })[] = []
  /** The slowest request of each sample, if it was slow. It ran within this period. */
  readonly waits: (Growing & { readonly waitMs: number })[] = []
  /** The lists are complete from this time on. */
  sinceMs = Number.POSITIVE_INFINITY
  lastMs = 0
  #process = ''
  #isRepeat = false
  /** By peer. `isClosed`: the connection is closed, so the peer stays unreachable until a record says otherwise. */
  readonly #lost = new Map<string, { readonly period: Growing; isClosed: boolean }>()

  /** Takes the node's records in order. Those that are read a second time are ignored. */
  take({ process, name, atMs, attributes }: EventLogNote): void {
    // A continuation can have the same timestamp as its `second`.
    if (name === 'second') this.#isRepeat = atMs <= this.lastMs
    if (name === 'second' || name === 'more' ? this.#isRepeat : atMs < this.lastMs) return
    this.sinceMs = Math.min(this.sinceMs, atMs)
    const run = this.running.at(-1)
    if (process !== this.#process) this.#lost.clear()
    if (run !== undefined && process === this.#process && atMs - run.toMs <= maxRecordGapMs) run.toMs = atMs
    else this.#append(this.running, { fromMs: atMs, toMs: atMs })
    this.#process = process
    for (const { period, isClosed } of this.#lost.values()) if (isClosed) period.toMs = atMs
    if (name === 'second') this.lastMs = atMs
    if (name === 'link down') this.#lose(String(attributes.peer), atMs, true)
    else if (name === 'link up') this.#lost.delete(String(attributes.peer))
    else if (name === 'second' || name === 'more') this.#count(attributes as Sections, atMs)
  }

  #count({ requests = {}, node, links = {} }: Sections, atMs: number): void {
    for (const [peer, { down }] of Object.entries(links)) {
      if (down === true) this.#lose(peer, atMs, false)
      else this.#lost.delete(peer)
    }
    const routes = [...Object.values(requests), node?.clients ?? {}].filter(
      ({ role }) => role !== 'background' && role !== 'attempt',
    )
    const waitMs = Math.max(...routes.map(({ role, longestMs = 0 }) => (role === undefined ? longestMs : 0)))
    if (waitMs >= minOutageMs) this.#append(this.waits, { fromMs: atMs - 1_000 - waitMs, toMs: atMs, waitMs })
    const parts: Route[] = [...routes, { overloaded: node?.overloaded ?? 0 }]
    const counts = countsBy(kind => parts.reduce((sum, part) => sum + (part[kind] ?? 0), 0))
    if (totalOf(counts) === 0) return
    const isServerError = totalOf(counts) > counts.gone
    const last = this.failures.at(-1)
    // Clients also disconnect outside incidents, so those seconds are not merged.
    if (isServerError && last?.isServerError === true && atMs - last.toMs <= maxRecordGapMs) {
      last.counts = countsBy(kind => last.counts[kind] + counts[kind])
      last.toMs = atMs
    } else this.#append(this.failures, { fromMs: atMs - 1_000, toMs: atMs, counts, isServerError })
  }

  #lose(peer: string, atMs: number, isClosed: boolean): void {
    const known = this.#lost.get(peer)
    if (known === undefined) {
      const period = { peer, fromMs: atMs, toMs: atMs }
      this.#append(this.unreachable, period)
      this.#lost.set(peer, { period, isClosed })
    } else {
      known.period.toMs = atMs
      known.isClosed ||= isClosed
    }
  }

  #append<Item extends Growing>(list: Item[], item: Item): void {
    if (list.push(item) > maxPeriods) this.sinceMs = Math.max(this.sinceMs, list.shift()?.toMs ?? 0)
  }
}
