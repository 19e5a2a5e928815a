/** A bounded cache of event logs: events, a day of statistics, and the samples that show a new leader or process. */
import { ledGroups } from './leadership.ts'
import type { EventLogNote } from './notes.ts'
import { StatsRing, statsIn } from './seconds.ts'

const maxNotes = 5_000
/** Keeps a leader known after its election has been evicted. */
const retainEveryMs = 600_000
/** A longer sample comes from a stalled node. */
const maxSampleMs = 2_500

interface RetainedSample {
  readonly process: string
  readonly leads: string
  readonly atMs: number
}

export class EventLogCache {
  /** By node. */
  readonly seconds = new Map<string, StatsRing>()
  /** Events up to this time have been dropped to stay within the limit. */
  horizonMs = 0
  #notes: EventLogNote[] = []
  /** By node. If no sample follows, the process ended there. */
  readonly #lastSamples = new Map<string, EventLogNote>()
  readonly #retained = new Map<string, RetainedSample>()
  #count = 0

  /** Adds newly read notes. Returns whether anything but the statistics has changed. */
  take(notes: readonly EventLogNote[]): boolean {
    const before = this.#count
    for (const note of notes) {
      if (note.name === 'second' || note.name === 'more') this.#addSample(note)
      else this.#retain(note)
    }
    if (this.#count === before) return false
    this.#notes.sort((one, other) => one.atMs - other.atMs)
    const dropped = this.#notes.splice(0, this.#notes.length - maxNotes)
    this.horizonMs = Math.max(this.horizonMs, dropped.at(-1)?.atMs ?? 0)
    return true
  }

  /** Sorted by time. */
  notes(): readonly EventLogNote[] {
    return [...this.#notes, ...this.#lastSamples.values()].sort((one, other) => one.atMs - other.atMs)
  }

  /** Skips duplicates, which come from rotated files and from reading a file through two sources. */
  #retain(note: EventLogNote): void {
    const { process, actor, name, atMs } = note
    const isKnown = this.#notes.some(one => {
      return one.atMs === atMs && one.process === process && one.actor === actor && one.name === name
    })
    if (isKnown) return
    this.#count += 1
    // Each excerpt of a block numbers its notes from 0, so their IDs are not unique.
    this.#notes.push({ ...note, id: String(this.#count) })
  }

  #addSample(note: EventLogNote): void {
    const { node, process, name, atMs, attributes } = note
    const seconds = this.seconds.get(node) ?? new StatsRing()
    this.seconds.set(node, seconds)
    const ms = Number((attributes.node as { readonly ms?: number } | undefined)?.ms ?? 0)
    if (ms <= maxSampleMs) seconds.add(atMs, statsIn(attributes))
    if (name === 'more') return
    const leads = ledGroups(attributes).join()
    const retained = this.#retained.get(node)
    const hasChanged = retained?.process !== process || (leads !== '' && leads !== retained.leads)
    if (hasChanged || ms > maxSampleMs || atMs > retained.atMs + retainEveryMs) {
      this.#retained.set(node, { process, leads, atMs })
      this.#retain(note)
    }
    const last = this.#lastSamples.get(node)
    if (last !== undefined && last.process !== process) this.#retain(last)
    this.#lastSamples.set(node, note)
  }
}
