/** Writes the tape of a node: its notes as they come, and a line for each second. */
import type { RunningNode, Tape } from '@synod/runtime/host'
import type { Json } from '@synod/runtime/protocol'
import type { NoteTaker } from '../logging/event-ring.ts'
import type { NodeMetrics } from '../metrics/node-metrics.ts'
import type { ResourceUsage } from './resources.ts'
import { type Clients, type Second, Seconds, waitsOf } from './second-stats.ts'

const everyMs = 1_000
/** A line that covers more time says so. */
const lateMs = 1_500
/** A node that is idle says in which state it is, this often. */
const wholeEvery = 10
/** A flood of notes must not push hours off the tape. */
const mostNotes = 50
/** Of JSON: a longer note would be cut. */
const mostLength = 1_800

type Attributes = Readonly<Record<string, Json>>

export class NodeTape implements NoteTaker {
  readonly #tape: Pick<Tape, 'note' | 'block'>
  #timer: NodeJS.Timeout | undefined
  #notes = 0
  #count = 0
  #block = -1
  #isAsking = false
  #atMs = 0
  #sampleResources: (() => ResourceUsage) | undefined
  /** The figures of the last second, also without work. */
  latest: Second = {}

  constructor(tape: Pick<Tape, 'note' | 'block'>) {
    this.#tape = tape
  }

  note(actor: string, name: string, attributes: Attributes): void {
    if (++this.#notes <= mostNotes) this.#tape.note(actor, name, attributes)
  }

  /** `then` is called each second. */
  begin(node: RunningNode, metrics: NodeMetrics, clients: Clients, then: () => void): void {
    const seconds = new Seconds(node, metrics, clients)
    this.#atMs = performance.now()
    this.#timer = setInterval(() => {
      this.#second(node, seconds)
      then()
    }, everyMs).unref()
  }

  /** Adds a sample to every complete record. */
  recordResources(sample: () => ResourceUsage): void {
    this.#sampleResources = sample
  }

  stop(): void {
    clearInterval(this.#timer)
  }

  #second(node: RunningNode, seconds: Seconds): void {
    if (this.#notes > mostNotes) this.#tape.note('', 'more notes', { count: this.#notes - mostNotes })
    this.#notes = 0
    const tookMs = Math.round(performance.now() - this.#atMs)
    this.#atMs += tookMs
    const isWhole = this.#count++ % wholeEvery === 0 || this.#tape.block !== this.#block
    const second = seconds.take(isWhole)
    this.latest = tookMs < lateMs ? second : { ...second, node: { ...second.node, ms: tookMs } }
    const usage = isWhole ? this.#sampleResources?.() : undefined
    this.#write({ ...this.latest, ...(usage && { process: usage }) })
    this.#block = this.#tape.block
    const waiting = Object.entries(second.groups ?? {}).filter(([, group]) => hasWaiting(group))
    if (waiting.length > 0)
      void this.#askWaits(
        node,
        waiting.map(([group]) => group),
      )
  }

  async #askWaits(node: RunningNode, groups: readonly string[]): Promise<void> {
    if (this.#isAsking) return
    this.#isAsking = true
    this.#write(await waitsOf(node, groups), true)
    this.#isAsking = false
  }

  #write(second: Second, isMore = false): void {
    const [first = {}, ...others] = pieces(second)
    if (!isMore || Object.keys(first).length > 0) this.#tape.note('', isMore ? 'more' : 'second', first)
    for (const piece of others) this.#tape.note('', 'more', piece)
  }
}

function hasWaiting(group: Json): boolean {
  const { waiting = 0, longestDoubtMs = 0 } = group as { waiting?: number; longestDoubtMs?: number }
  return waiting > 0 || longestDoubtMs > shortDoubtMs
}

/** Under load, some transactions are always prepared and about to be decided. */
const shortDoubtMs = 500

/** Parts that are short enough for one note. */
export function pieces(second: Second): Second[] {
  const found: Record<string, Record<string, Json>>[] = []
  let length = mostLength
  for (const [section, entries] of Object.entries(second)) {
    for (const [name, value] of Object.entries(entries)) {
      const own = JSON.stringify([section, name, value]).length
      if (length + own > mostLength) {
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
