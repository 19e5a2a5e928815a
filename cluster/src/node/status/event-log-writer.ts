/** Writes a node's event log: its notes, and a record of statistics for each second. */
import { type AlignedInterval, alignedInterval, type EventLog, type RunningNode } from '@synod/runtime/host'
import type { Json } from '@synod/runtime/protocol'
import type { NoteTaker } from '../logging/event-ring.ts'
import type { NodeMetrics } from '../metrics/node-metrics.ts'
import type { ResourceUsage } from './resources.ts'
import { type AdmissionCounts, type SecondStats, StatsSampler, waitsOf } from './second-stats.ts'

const intervalMs = 1_000
/** A record that covers more time includes its duration. */
const lateMs = 1_500
/** An idle node still writes a complete record after this many intervals. */
const completeEvery = 10
/** Per second, so that a flood of notes cannot evict hours of the event log. */
const maxNotes = 50
/** In characters of JSON. A longer note would be truncated. */
const maxNoteLength = 1_800

type Attributes = Readonly<Record<string, Json>>

export class EventLogWriter implements NoteTaker {
  readonly #eventLog: Pick<EventLog, 'note' | 'block'>
  #timer: AlignedInterval | undefined
  #notes = 0
  #count = 0
  #block = -1
  #isQuerying = false
  #atMs = 0
  #sampleResources: (() => ResourceUsage) | undefined
  /** The statistics of the last second, even if the node was idle. */
  latest: SecondStats = {}

  constructor(eventLog: Pick<EventLog, 'note' | 'block'>) {
    this.#eventLog = eventLog
  }

  note(actor: string, name: string, attributes: Attributes): void {
    if (++this.#notes <= maxNotes) this.#eventLog.note(actor, name, attributes)
  }

  begin(node: RunningNode, metrics: NodeMetrics, clients: AdmissionCounts, onSecond: () => void): void {
    const sampler = new StatsSampler(node, metrics, clients)
    this.#atMs = performance.now()
    this.#timer = alignedInterval(() => {
      this.#recordSecond(node, sampler)
      onSecond()
    }, intervalMs)
  }

  /** Adds a sample to every complete record. */
  recordResources(sample: () => ResourceUsage): void {
    this.#sampleResources = sample
  }

  stop(): void {
    this.#timer?.stop()
  }

  #recordSecond(node: RunningNode, sampler: StatsSampler): void {
    if (this.#notes > maxNotes) this.#eventLog.note('', 'more notes', { count: this.#notes - maxNotes })
    this.#notes = 0
    const tookMs = Math.round(performance.now() - this.#atMs)
    this.#atMs += tookMs
    const isComplete = this.#count++ % completeEvery === 0 || this.#eventLog.block !== this.#block
    const stats = sampler.take(isComplete)
    this.latest = tookMs < lateMs ? stats : { ...stats, node: { ...stats.node, ms: tookMs } }
    const usage = isComplete ? this.#sampleResources?.() : undefined
    this.#write({ ...this.latest, ...(usage && { process: usage }) })
    this.#block = this.#eventLog.block
    const waiting = Object.entries(stats.groups ?? {}).filter(([, group]) => hasWaiting(group))
    if (waiting.length > 0)
      void this.#recordWaits(
        node,
        waiting.map(([group]) => group),
      )
  }

  async #recordWaits(node: RunningNode, groups: readonly string[]): Promise<void> {
    if (this.#isQuerying) return
    this.#isQuerying = true
    this.#write(await waitsOf(node, groups), true)
    this.#isQuerying = false
  }

  #write(stats: SecondStats, isMore = false): void {
    const [first = {}, ...others] = splitIntoNotes(stats)
    if (!isMore || Object.keys(first).length > 0) this.#eventLog.note('', isMore ? 'more' : 'second', first)
    for (const piece of others) this.#eventLog.note('', 'more', piece)
  }
}

function hasWaiting(group: Json): boolean {
  const { waiting = 0, longestDoubtMs = 0 } = group as { waiting?: number; longestDoubtMs?: number }
  return waiting > 0 || longestDoubtMs > shortDoubtMs
}

/** Under load, some transactions are always prepared and about to be decided. */
const shortDoubtMs = 500

/** Splits the statistics into parts that each fit one note. */
export function splitIntoNotes(stats: SecondStats): SecondStats[] {
  const found: Record<string, Record<string, Json>>[] = []
  let length = maxNoteLength
  for (const [section, entries] of Object.entries(stats)) {
    for (const [name, value] of Object.entries(entries)) {
      const own = JSON.stringify([section, name, value]).length
      if (length + own > maxNoteLength) {
        found.push({})
        length = 0
      }
      length += own
      const piece = found.at(-1) ?? {}
      piece[section] = { ...piece[section], [name]: value }
    }
  }
  return found
}
