/**
 * What a reader keeps of the tapes that it follows, in a bounded amount of memory: the events, and the figures of each
 * second of a day. Of the lines between, only those stay that say something new about leads or lives.
 */
import { ledIn } from './leadership.ts'
import type { TapeNote } from './notes.ts'
import { figuresIn, Seconds } from './seconds.ts'

const mostNotes = 5_000
/** So that a lead is known although its begin was forgotten. */
const repeatMs = 600_000
/** A line that covers more time was written by a node that had stood still. */
const mostLateMs = 2_500

interface Line {
  readonly process: string
  readonly leads: string
  readonly atMs: number
}

export class TapeMemory {
  /** By node. */
  readonly seconds = new Map<string, Seconds>()
  /** Events up to this time have been dropped to stay within the limit. */
  horizonMs = 0
  #notes: TapeNote[] = []
  /** The last line of each process: if no other follows, it ended there. */
  readonly #last = new Map<string, TapeNote>()
  readonly #told = new Map<string, Line>()
  #count = 0

  /** `notes`: what the tapes say since the last time. Returns whether there is more than figures. */
  take(notes: readonly TapeNote[]): boolean {
    const before = this.#count
    for (const note of notes) {
      if (note.name === 'second' || note.name === 'more') this.#line(note)
      else this.#keep(note)
    }
    if (this.#count === before) return false
    this.#notes.sort((one, other) => one.atMs - other.atMs)
    const dropped = this.#notes.splice(0, this.#notes.length - mostNotes)
    this.horizonMs = Math.max(this.horizonMs, dropped.at(-1)?.atMs ?? 0)
    return true
  }

  /** In the order of time. */
  notes(): readonly TapeNote[] {
    return [...this.#notes, ...this.#last.values()].sort((one, other) => one.atMs - other.atMs)
  }

  /** A file that was begun again, or is read by another way, repeats itself. */
  #keep(note: TapeNote): void {
    const { process, actor, name, atMs } = note
    const isKnown = this.#notes.some(one => {
      return one.atMs === atMs && one.process === process && one.actor === actor && one.name === name
    })
    if (isKnown) return
    this.#count += 1
    // Excerpts of a block count their notes from 0.
    this.#notes.push({ ...note, id: String(this.#count) })
  }

  #line(note: TapeNote): void {
    const { node, process, name, atMs, attributes } = note
    const seconds = this.seconds.get(node) ?? new Seconds()
    this.seconds.set(node, seconds)
    const ms = Number((attributes.node as { readonly ms?: number } | undefined)?.ms ?? 0)
    if (ms <= mostLateMs) seconds.add(atMs, figuresIn(attributes))
    if (name === 'more') return
    const leads = ledIn(attributes).join()
    const told = this.#told.get(node)
    const isNews = told?.process !== process || (leads !== '' && leads !== told.leads)
    if (isNews || ms > mostLateMs || atMs > told.atMs + repeatMs) {
      this.#told.set(node, { process, leads, atMs })
      this.#keep(note)
    }
    const last = this.#last.get(node)
    if (last !== undefined && last.process !== process) this.#keep(last)
    this.#last.set(node, note)
  }
}
