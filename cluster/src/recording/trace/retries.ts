/**
 * Questions that were asked again because no answer came. Only the first one counts for the critical path: whoever got it
 * works on it, and later ones join.
 */
import type { Handled } from '@synod/runtime/host'
import { refusals } from '../calls.ts'
import type { Message } from '../messages.ts'
import { groupOf, isRequester } from '../names.ts'
import type { Recording } from '../recording.ts'
import type { Slot, Story } from './request-records.ts'

const questions: ReadonlySet<string> = new Set(['submit', 'prepare', 'readKeys', 'scanKeys', 'lookup'])
/** Members of a group recognise these, and answer them together. */
const joining: ReadonlySet<string> = new Set(['submit', 'prepare'])

export class Repeats {
  readonly #recording: Recording
  readonly #own: ReadonlySet<Handled>
  readonly #slots: readonly Slot[]
  /** The same question to the same group, in the order of time. */
  readonly #series = new Map<string, Message[]>()
  readonly #joined = new Set<Handled>()

  constructor(recording: Recording, story: Story, messages: readonly Message[]) {
    this.#recording = recording
    this.#own = new Set(story.events)
    this.#slots = story.slots
    for (const message of messages) {
      if (!questions.has(message.type) || isRequester(message.to)) continue
      const key = keyOf(message)
      const series = this.#series.get(key)
      if (series === undefined) this.#series.set(key, [message])
      else series.push(message)
    }
    this.#findJoined(story, messages)
  }

  /** The event only repeats what its actor works on already. */
  isJoined(event: Handled): boolean {
    return this.#joined.has(event)
  }

  /** If the event handles a question that was asked again: the first time that it was asked. */
  firstOf(event: Handled): Message | undefined {
    const series = this.#series.get(keyOf({ ...event, to: event.actor })) ?? []
    const sinceMs = this.#lastSlotMs(event)
    let first: Message | undefined
    for (let at = series.findIndex(({ handledBy }) => handledBy === event) - 1; at >= 0; at--) {
      const earlier = series[at]
      if (earlier === undefined || earlier.sentMs < sinceMs) break
      first = earlier
      if (earlier.sentBy !== undefined && this.#own.has(earlier.sentBy)) break
    }
    return first
  }

  /** With each slot, a group begins another attempt. */
  #lastSlotMs({ from, node, atMs }: Handled): number {
    const nowMs = this.#recording.at({ node, atMs })
    const last = this.#slots.findLast(
      ({ applied }) => applied.actor === from && this.#recording.at(applied) < nowMs,
    )
    return last === undefined ? Number.NEGATIVE_INFINITY : this.#recording.at(last.applied)
  }

  #findJoined({ events, slots }: Story, messages: readonly Message[]): void {
    const applied = new Set(slots.map(slot => slot.applied))
    const refused = messages.filter(({ type }) => refusals.has(type)).reverse()
    /** By actor. */
    const working = new Map<string, Set<string>>()
    for (const event of events) {
      const atMs = this.#recording.at(event)
      for (let next = refused.at(-1); next !== undefined && next.sentMs < atMs; next = refused.at(-1)) {
        working.delete(next.from)
        refused.pop()
      }
      if (applied.has(event)) working.delete(event.actor)
      if (!joining.has(event.type) || isRequester(event.actor)) continue
      const question = `${event.process} ${event.type}`
      const known = working.get(event.actor)
      if (known?.has(question)) this.#joined.add(event)
      else working.set(event.actor, new Set([...(known ?? []), question]))
    }
  }
}

function keyOf({ from, to, type }: Pick<Message, 'from' | 'to' | 'type'>): string {
  return `${from} ${groupOf(to)} ${type}`
}
