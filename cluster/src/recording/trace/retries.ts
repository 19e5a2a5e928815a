/**
 * Finds requests that were resent for lack of a response. Retries join the first, so only it is on the critical path.
 */
import type { Handled } from '@synod/runtime/host'
import { getOrCreate } from '@synod/runtime/lookup'
import { refusals } from '../calls.ts'
import type { Message } from '../messages.ts'
import { groupOf, isRequester } from '../names.ts'
import type { Recording } from '../recording.ts'
import type { RequestRecords, Slot } from './request-records.ts'

const requestTypes: ReadonlySet<string> = new Set(['submit', 'prepare', 'readKeys', 'scanKeys', 'lookup'])
/** A replica recognises retries of these, and responds to them together. */
const joinableTypes: ReadonlySet<string> = new Set(['submit', 'prepare'])

export class Retries {
  readonly #recording: Recording
  readonly #own: ReadonlySet<Handled>
  readonly #slots: readonly Slot[]
  /** The attempts of each request to a group, sorted by time. */
  readonly #series = new Map<string, Message[]>()
  readonly #joined = new Set<Handled>()

  constructor(recording: Recording, records: RequestRecords, messages: readonly Message[]) {
    this.#recording = recording
    this.#own = new Set(records.events)
    this.#slots = records.slots
    for (const message of messages) {
      if (!requestTypes.has(message.type) || isRequester(message.to)) continue
      const key = keyOf(message)
      getOrCreate(this.#series, key, () => []).push(message)
    }
    this.#findJoined(records, messages)
  }

  /** Whether the event is a retry of a request that its actor is already processing. */
  isJoined(event: Handled): boolean {
    return this.#joined.has(event)
  }

  /** The original request, if the event handles a retry. */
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

  /** Each applied slot starts a new attempt of the group. */
  #lastSlotMs({ from, node, atMs }: Handled): number {
    const nowMs = this.#recording.at({ node, atMs })
    const last = this.#slots.findLast(
      ({ applied }) => applied.actor === from && this.#recording.at(applied) < nowMs,
    )
    return last === undefined ? Number.NEGATIVE_INFINITY : this.#recording.at(last.applied)
  }

  #findJoined({ events, slots }: RequestRecords, messages: readonly Message[]): void {
    const applied = new Set(slots.map(slot => slot.applied))
    const rejections = messages.filter(({ type }) => refusals.has(type)).reverse()
    /** By actor. */
    const working = new Map<string, Set<string>>()
    for (const event of events) {
      const atMs = this.#recording.at(event)
      for (let next = rejections.at(-1); next !== undefined && next.sentMs < atMs; next = rejections.at(-1)) {
        working.delete(next.from)
        rejections.pop()
      }
      if (applied.has(event)) working.delete(event.actor)
      if (!joinableTypes.has(event.type) || isRequester(event.actor)) continue
      const request = `${event.process} ${event.type}`
      const known = working.get(event.actor)
      if (known?.has(request)) this.#joined.add(event)
      else working.set(event.actor, new Set([...(known ?? []), request]))
    }
  }
}

function keyOf({ from, to, type }: Pick<Message, 'from' | 'to' | 'type'>): string {
  return `${from} ${groupOf(to)} ${type}`
}
