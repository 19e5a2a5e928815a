/**
 * Copies what matters out of the detail, before newer records replace it: the story of each request that must be kept,
 * on all nodes, and everything around a fault (SPEC.md, RC9–RC12). It works in the background, block by block.
 */
import { setImmediate as nextRound } from 'node:timers/promises'
import type { Changes } from './changes.ts'
import type { BlockWriter } from './format/block-writer.ts'
import { flags, kinds, numbersEnd } from './format/layout.ts'
import { RawBlock, type RawRecord } from './format/raw-block.ts'
import { NumberSet } from './number-set.ts'
import type { RetentionReason } from './retention.ts'
import type { RingFile } from './ring-file.ts'
import { add, type Numbers, Selection } from './selection.ts'
import { addSpan, type TimeSpan } from './time-spans.ts'

/** Sent to the other nodes. Times are relative, because monotonic clocks have no common origin. */
export interface KeepMessage {
  readonly type: 'keep'
  readonly spans: readonly { readonly fromAgoMs: number; readonly toAgoMs: number }[]
  readonly transactions: NumberLists
  readonly calls: NumberLists
  readonly slots: NumberLists
}
type NumberLists = readonly (readonly [owner: string, numbers: readonly number[]])[]

export interface KeeperPorts {
  readonly detail: RingFile
  readonly kept: BlockWriter
  /** What transactions changed, and where it is written for the stories. */
  readonly changes: Changes
  readonly values: BlockWriter
  /** The first block of the detail that this process wrote. */
  readonly first: number
  monotonicMs(): number
  tellOthers(message: KeepMessage): void
}

/** The requests, or parts of requests, to keep from a span of time. */
interface Wanted {
  readonly selection: Selection
  readonly spans: TimeSpan[]
}

/**
 * Work after the answer, such as telling the participants, belongs to the story. It takes longer where requests take
 * longer.
 */
const afterAnswer = { leastMs: 200, mostMs: 1_000, factor: 10 }
/** Around a fault, a death or a change of the lead. */
const around = { beforeMs: 1_000, afterMs: 3_000 }
/** Clocks differ. */
const marginMs = 20
const inTime = { leastMs: 0, mostMs: 0 }
/** The most words that one fault may take of the kept file: 4 MB. */
const mostAround = 1 << 20
/** How many requests of this node and messages of others may wait. */
const mostWaiting = 2_000
/** Beyond this, the node is too busy to keep stories. Those for comparison go first. */
const mostRounds = { asked: 20, failed: 20, other: 10 }
const mostArrivals = 64
/** 4 MB. */
const mostBlocks = 4

export class Keeper {
  /** Stories that were dropped, because too many waited or the detail could not be read. */
  dropped = 0
  /** How long reading and copying has taken since the begin. */
  spentMs = 0
  readonly #ports: KeeperPorts
  /** Collects stories until the next round of work. */
  #open: Wanted | undefined
  #waiting = 0
  /** Waits until the last story of each is old enough. */
  #closed: Wanted[] = []
  readonly #blocks = new Map<number, RawBlock>()
  #coveredMs = Number.NEGATIVE_INFINITY
  #isBusy = false

  constructor(ports: KeeperPorts) {
    this.#ports = ports
  }

  /** Keeps the story of a request of this node that has ended. */
  keep(kind: RetentionReason, event: number, beganMs: number, endedMs: number): void {
    // Times in records are cut to microseconds, so that the request may seem to begin earlier.
    const afterMs = Math.min(
      Math.max((endedMs - beganMs) * afterAnswer.factor, afterAnswer.leastMs),
      afterAnswer.mostMs,
    )
    this.#want(kind, [{ fromMs: beganMs - 1, toMs: endedMs + afterMs }])?.events.add(event)
  }

  /**
   * Another node asks to keep its part of some requests. The message took between `leastMs` and `mostMs` until it was
   * read.
   */
  asked({ spans, transactions, calls, slots }: KeepMessage, { leastMs, mostMs } = inTime): void {
    const nowMs = this.#ports.monotonicMs()
    const selection = this.#want(
      'asked',
      spans.map(({ fromAgoMs, toAgoMs }) => ({
        fromMs: nowMs - mostMs - fromAgoMs - marginMs,
        toMs: nowMs - leastMs - toAgoMs + marginMs,
      })),
    )
    if (selection === undefined) return
    take(selection.transactions, transactions)
    take(selection.calls, calls)
    take(selection.slots, slots)
  }

  /** Keeps everything around this moment. */
  keepAround(atMs: number): void {
    const fromMs = Math.max(atMs - around.beforeMs, this.#coveredMs)
    const toMs = atMs + around.afterMs
    if (toMs - fromMs < around.afterMs / 2) return
    this.#coveredMs = toMs
    const selection = new Selection()
    selection.all = true
    this.#closed.push({ selection, spans: [{ fromMs, toMs }] })
  }

  /** Does all work that is due. Called about once a second, so that the stories of a second share its cost. */
  async work(): Promise<void> {
    if (this.#open !== undefined) this.#closed.push(this.#open)
    this.#open = undefined
    this.#waiting = 0
    if (this.#isBusy) return
    this.#isBusy = true
    try {
      const nowMs = this.#ports.monotonicMs()
      const isDue = ({ spans }: Wanted) => spans.every(span => span.toMs <= nowMs)
      const due = this.#closed.filter(isDue)
      this.#closed = this.#closed.filter(wanted => !due.includes(wanted))
      for (const wanted of due) {
        if (!wanted.selection.all) await this.#find(wanted)
        await this.#copy(wanted)
        this.#copyChanges(wanted)
        this.#blocks.clear()
      }
      this.#ports.kept.flush()
      this.#ports.values.flush()
    } catch {
      // The detail cannot be read. That costs stories, and must not end the node.
      this.dropped++
    } finally {
      this.#blocks.clear()
      this.#isBusy = false
    }
  }

  /** The selection that a story joins, or undefined if too many wait. */
  #want(kind: RetentionReason, spans: readonly TimeSpan[]): Selection | undefined {
    if (this.#waiting >= mostWaiting || this.#closed.length >= mostRounds[kind]) {
      this.dropped++
      return undefined
    }
    this.#waiting++
    this.#open ??= { selection: new Selection(), spans: [] }
    for (const { fromMs, toMs } of spans) addSpan(this.#open.spans, fromMs, toMs)
    return this.#open.selection
  }

  /** Finds the calls, transactions and slots of the requests, and tells them to the other nodes. */
  async #find(wanted: Wanted): Promise<void> {
    const { selection } = wanted
    await this.#each(wanted, (block, record) => {
      if (selection.events.size > 0) selection.follow(block, record)
      selection.findShared(block, record)
    })
    const { news } = selection
    if (news.transactions.size + news.calls.size + news.slots.size === 0) return
    const nowMs = this.#ports.monotonicMs()
    this.#ports.tellOthers({
      type: 'keep',
      spans: wanted.spans.map(({ fromMs, toMs }) => ({ fromAgoMs: nowMs - fromMs, toAgoMs: nowMs - toMs })),
      transactions: listed(news.transactions),
      calls: listed(news.calls),
      slots: listed(news.slots),
    })
  }

  async #copy(wanted: Wanted): Promise<void> {
    const copier = new Copier(wanted.selection, this.#ports.kept)
    await this.#each(wanted, (block, record) => copier.see(block, record))
  }

  #copyChanges({ selection, spans }: Wanted): void {
    const { changes, values } = this.#ports
    const fromMs = Math.min(...spans.map(span => span.fromMs))
    if (selection.transactions.size > 0) changes.copy(selection.transactions, fromMs, values)
  }

  /** Two passes follow each other, so the last blocks stay in memory for the second. */
  #read(sequence: number): RawBlock | undefined {
    const known = this.#blocks.get(sequence)
    if (known !== undefined) return known
    const bytes = this.#ports.detail.read(sequence)
    if (bytes === undefined) return undefined
    const block = new RawBlock(bytes)
    if (this.#blocks.size < mostBlocks) this.#blocks.set(sequence, block)
    return block
  }

  /** Visits the records of the wanted time, and lets the node work after each block. */
  async #each(
    { selection, spans }: Wanted,
    visit: (block: RawBlock, record: RawRecord) => void,
  ): Promise<void> {
    const { detail, first } = this.#ports
    for (const { sequence, beganMs, endedMs } of detail.spans(first)) {
      const began = performance.now()
      const inBlock = spans.filter(span => span.fromMs <= endedMs && span.toMs >= beganMs)
      const block = inBlock.length === 0 ? undefined : this.#read(sequence)
      if (block === undefined) continue
      const see = (record: RawRecord) => visit(block, record)
      const seeRun = selection.all ? see : (run: RawRecord) => block.eachOf(run, see)
      for (const { fromMs, toMs } of inBlock) block.each(fromMs, toMs, seeRun)
      this.spentMs += performance.now() - began
      await nextRound()
    }
  }
}

/** Copies the selected records, the commits that made them durable, and the arrivals of their messages. */
class Copier {
  readonly #selection: Selection
  readonly #kept: BlockWriter
  /** The last arrivals of frames, which are copied with the first message that they brought. */
  readonly #arrivals: RawRecord[] = []
  /** Events about our transactions. The events that they cause on this node show when they went on. */
  readonly #own = new NumberSet()
  #block: RawBlock | undefined
  #wroteMs: number | undefined
  #words = 0

  constructor(selection: Selection, kept: BlockWriter) {
    this.#selection = selection
    this.#kept = kept
  }

  see(block: RawBlock, record: RawRecord): void {
    if (block !== this.#block) this.#arrivals.length = 0
    this.#block = block
    if (record.kind === kinds.received && !this.#selection.all) {
      this.#arrivals.push({ ...record })
      if (this.#arrivals.length > mostArrivals) this.#arrivals.shift()
      return
    }
    const isCommit = record.kind === kinds.committed
    const isWanted = (isCommit && this.#wroteMs !== undefined) || this.#isOurs(block, record)
    // A commit that began earlier has only delayed the one with these rows.
    if (isCommit && block.timeOf(record) >= (this.#wroteMs ?? 0)) this.#wroteMs = undefined
    if (!isWanted || (this.#selection.all && this.#words > mostAround)) return
    if (record.kind === kinds.handled && (record.flags & flags.wrote) !== 0)
      this.#wroteMs = block.timeOf(record)
    this.#words += record.end - record.at
    if (record.kind === kinds.handled) this.#copyArrival(block, block.cause(record))
    const isStory = record.kind === kinds.request && !this.#selection.all
    block.copy(record, this.#kept, isStory ? flags.kept : 0)
  }

  #isOurs(block: RawBlock, record: RawRecord): boolean {
    const { kind, transaction, call } = record
    const isOurs = this.#selection.has(block, record)
    if (kind !== kinds.handled) return isOurs
    if (isOurs && transaction + call > 0) this.#own.add(block.event(record))
    return isOurs || this.#own.has(block.cause(record))
  }

  #copyArrival(block: RawBlock, position: number): void {
    if (position >= 0) return
    const found = this.#arrivals.findIndex(({ at }) => {
      const index = (block.word(at + 3) - position + numbersEnd) % numbersEnd
      return index < block.word(at + 4)
    })
    const [arrival] = found < 0 ? [] : this.#arrivals.splice(found, 1)
    if (arrival !== undefined) block.copy(arrival, this.#kept)
  }
}

function listed(numbers: Numbers): NumberLists {
  return [...numbers].map(([owner, set]) => [owner, [...set]])
}

function take(numbers: Numbers, lists: NumberLists): void {
  for (const [owner, list] of lists) for (const number of list) add(numbers, owner, number)
}
