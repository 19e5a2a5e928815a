/** From the newest records of a node: how long messages waited for each of its actors, and how long they took. */
import type { RecordingEntry } from '@synod/cli/edge'
import { nodeOf } from '@synod/cluster/recording'

export interface Message {
  /** Its number in the node's process. */
  readonly event: number
  readonly atMs: number
  readonly type: string
  /** The node that sent it; empty for timers and requests from outside. */
  readonly from: string
  /** `slot 94`, or a transaction. */
  readonly about: string
  /** Absent if nobody recorded when it was sent. */
  readonly waitedMs?: number
  readonly tookMs: number
}

export interface ActorWork {
  longestWaitMs: number
  readonly tookMs: number[]
  /** The newest last. */
  last: Message[]
}

type Handled = Extract<RecordingEntry, { kind: 'handled' }>

const retainedMessages = 12
/** More is forgotten, the oldest first: enough for a second of a busy node. */
const maxKnown = 100_000

export class NodeWork {
  /** By address: since the last look. */
  #work = new Map<string, ActorWork>()
  /** When the messages that an event sent could leave, and when messages from other nodes arrived. */
  readonly #ready = new Map<number, number>()

  /** In the order of time. */
  add(entry: RecordingEntry): void {
    if (entry.kind === 'handled') this.#handled(entry)
    else if (entry.kind === 'received') {
      for (let index = 0; index < entry.count; index++) this.#note(entry.first - index, entry.atMs)
    }
  }

  /** What was added since the last time. An actor that did nothing keeps its last messages. */
  take(): ReadonlyMap<string, ActorWork> {
    const work = this.#work
    const retained = [...work].map(([actor, { last }]): [string, ActorWork] => [
      actor,
      { longestWaitMs: 0, tookMs: [], last },
    ])
    this.#work = new Map(retained)
    return work
  }

  #handled(event: Handled): void {
    const { actor, atMs, tookMs, cause } = event
    const readyMs = this.#ready.get(cause)
    const waitedMs = readyMs === undefined ? undefined : Math.max(0, atMs - readyMs)
    this.#note(event.event, atMs + tookMs)
    const work = this.#work.get(actor) ?? { longestWaitMs: 0, tookMs: [], last: [] }
    this.#work.set(actor, work)
    work.longestWaitMs = Math.max(work.longestWaitMs, waitedMs ?? 0)
    work.tookMs.push(tookMs)
    work.last.push(messageOf(event, waitedMs))
    if (work.last.length > 2 * retainedMessages) work.last = work.last.slice(-retainedMessages)
  }

  #note(number: number, atMs: number): void {
    this.#ready.set(number, atMs)
    if (this.#ready.size <= maxKnown) return
    const [oldest] = this.#ready.keys()
    if (oldest !== undefined) this.#ready.delete(oldest)
  }
}

function messageOf(
  { event, atMs, type, from, subject, tookMs }: Handled,
  waitedMs: number | undefined,
): Message {
  const { slot, transaction } = subject
  const about =
    slot !== undefined
      ? `slot ${slot}`
      : transaction === undefined
        ? ''
        : `transaction ${transaction.sequence}`
  return {
    event,
    atMs,
    type,
    about,
    tookMs,
    from: nodeOf(from),
    ...(waitedMs !== undefined && { waitedMs }),
  }
}
