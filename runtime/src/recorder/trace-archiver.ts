/**
 * Archives records before the detail ring overwrites them: the traces of retained requests, on all nodes, and
 * everything around a fault. It copies them to the recording `kept` in the background, block by block.
 */
import { setImmediate as nextRound } from 'node:timers/promises'
import type { Changes } from './changes.ts'
import { Copier } from './copier.ts'
import type { BlockWriter } from './format/block-writer.ts'
import { RawBlock, type RawRecord } from './format/raw-block.ts'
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

export interface TraceArchiverPorts {
  readonly detail: RingFile
  readonly archive: BlockWriter
  /** The values that transactions changed, and their archive. */
  readonly changes: Changes
  readonly values: BlockWriter
  /** The first block of the detail that this process wrote. */
  readonly first: number
  monotonicMs(): number
  tellOthers(message: KeepMessage): void
}

type Origin = 'local' | 'peer'

/** The requests, or parts of requests, to archive from some time spans. */
interface Batch {
  readonly selection: Selection
  readonly spans: TimeSpan[]
  /** The parts of `spans` with local requests, and with the transactions of peers. */
  readonly reported?: Readonly<Record<Origin, TimeSpan[]>>
}

/** A trace includes the work after the response, such as notifying participants, which scales with the request's latency. */
const afterResponse = { minMs: 200, maxMs: 1_000, factor: 10 }
/** Around a fault, a crash or a leadership change. */
const around = { beforeMs: 1_000, afterMs: 3_000 }
/** For clock skew. */
const marginMs = 20
const noDelay = { minMs: 0, maxMs: 0 }
/** Local requests and peers' messages in the open batch. */
const maxWaiting = 2_000
/** Beyond this backlog, traces are dropped, starting with the samples for comparison. */
const maxBatches = { asked: 20, failed: 20, other: 10 }
/** 4 MB. */
const maxCachedBlocks = 4

export class TraceArchiver {
  /** Traces lost to the backlog or to a read error. */
  dropped = 0
  /** The records that it has visited in search of traces. */
  scannedRecords = 0
  readonly #ports: TraceArchiverPorts
  /** Collects traces until the next call of `work`. */
  #open: Batch | undefined
  #waiting = 0
  /** Each batch waits until its last time span has ended. */
  #closed: Batch[] = []
  readonly #blocks = new Map<number, RawBlock>()
  #coveredMs = Number.NEGATIVE_INFINITY
  #isBusy = false

  constructor(ports: TraceArchiverPorts) {
    this.#ports = ports
  }

  /** Archives the trace of a completed local request. `shared`: its transaction, which another call may have sent. */
  keep(kind: RetentionReason, event: number, beganMs: number, endedMs: number, shared?: unknown): void {
    // Recorded times are truncated to microseconds, so the request may appear to start earlier.
    const afterMs = Math.min(
      Math.max((endedMs - beganMs) * afterResponse.factor, afterResponse.minMs),
      afterResponse.maxMs,
    )
    const fromMs = beganMs - (shared === undefined ? 1 : marginMs)
    const selection = this.#enqueue(kind, 'local', [{ fromMs, toMs: endedMs + afterMs }])
    selection?.events.add(event)
    const { session, sequence } = Object(shared) as Record<string, unknown>
    if (typeof session === 'string' && typeof sequence === 'number')
      selection?.found('transactions', session, sequence)
  }

  /** Archives the local part of a peer's requests. `minMs` and `maxMs` bound the delay of its message. */
  asked({ spans, transactions, calls, slots }: KeepMessage, { minMs, maxMs } = noDelay): void {
    const nowMs = this.#ports.monotonicMs()
    const selection = this.#enqueue(
      'asked',
      transactions.length > 0 ? 'peer' : undefined,
      spans.map(({ fromAgoMs, toAgoMs }) => ({
        fromMs: nowMs - maxMs - fromAgoMs - marginMs,
        toMs: nowMs - minMs - toAgoMs + marginMs,
      })),
    )
    if (selection === undefined) return
    addAll(selection.transactions, transactions)
    addAll(selection.calls, calls)
    addAll(selection.slots, slots)
  }

  /** Archives all records around `atMs`. */
  keepAround(atMs: number): void {
    const fromMs = Math.max(atMs - around.beforeMs, this.#coveredMs)
    const toMs = atMs + around.afterMs
    if (toMs - fromMs < around.afterMs / 2) return
    this.#coveredMs = toMs
    const selection = new Selection()
    selection.all = true
    this.#closed.push({ selection, spans: [{ fromMs, toMs }] })
  }

  /** Called about once per second, so that the traces of that second share one scan. */
  async work(): Promise<void> {
    if (this.#open !== undefined) this.#closed.push(this.#open)
    this.#open = undefined
    this.#waiting = 0
    if (this.#isBusy) return
    this.#isBusy = true
    try {
      const nowMs = this.#ports.monotonicMs()
      this.#ports.changes.expire(nowMs)
      const isDue = ({ spans }: Batch) => spans.every(span => span.toMs <= nowMs)
      const due = this.#closed.filter(isDue)
      this.#closed = this.#closed.filter(batch => !due.includes(batch))
      for (const batch of due) {
        if (!batch.selection.all) await this.#find(batch)
        await this.#copy(batch)
        this.#copyChanges(batch)
        this.#blocks.clear()
      }
      this.#ports.archive.flush()
      this.#ports.values.flush()
    } catch {
      // An unreadable detail ring loses traces, but must not stop the node.
      this.dropped++
    } finally {
      this.#blocks.clear()
      this.#isBusy = false
    }
  }

  /** Keeps a running pass from archiving records that were deleted from the detail ring. */
  dropCachedBlocks(): void {
    this.#blocks.clear()
  }

  /** The selection that a trace joins, or undefined if the backlog is full. */
  #enqueue(
    kind: RetentionReason,
    origin: Origin | undefined,
    spans: readonly TimeSpan[],
  ): Selection | undefined {
    if (this.#waiting >= maxWaiting || this.#closed.length >= maxBatches[kind]) {
      this.dropped++
      return undefined
    }
    this.#waiting++
    this.#open ??= { selection: new Selection(), spans: [], reported: { local: [], peer: [] } }
    for (const { fromMs, toMs } of spans) addSpan(this.#open.spans, fromMs, toMs)
    const reported = origin && this.#open.reported?.[origin]
    if (reported) for (const { fromMs, toMs } of spans) addSpan(reported, fromMs, toMs)
    return this.#open.selection
  }

  /** Finds the calls, transactions and slots of the requests, and sends them to the other nodes. */
  async #find(batch: Batch): Promise<void> {
    const { selection } = batch
    await this.#each(batch, (block, record) => {
      if (selection.events.size > 0) selection.follow(block, record)
      selection.findShared(block, record)
    })
    const { transactions, calls, slots } = selection.news
    this.#report(batch.reported?.local, {
      transactions: listed(transactions),
      calls: listed(calls),
      slots: listed(slots),
    })
    // A message without transactions gets no reply. Otherwise busy nodes would pass ever longer spans back and forth.
    this.#report(batch.reported?.peer, { transactions: [], calls: [], slots: listed(slots) })
  }

  #report(spans: readonly TimeSpan[] | undefined, found: Omit<KeepMessage, 'type' | 'spans'>): void {
    if (!spans?.length || Object.values(found).every(lists => lists.length === 0)) return
    const nowMs = this.#ports.monotonicMs()
    this.#ports.tellOthers({
      type: 'keep',
      spans: spans.map(({ fromMs, toMs }) => ({ fromAgoMs: nowMs - fromMs, toAgoMs: nowMs - toMs })),
      ...found,
    })
  }

  async #copy(batch: Batch): Promise<void> {
    const copier = new Copier(batch.selection, this.#ports.archive)
    await this.#each(batch, (block, record) => copier.see(block, record))
  }

  #copyChanges({ selection, spans }: Batch): void {
    const { changes, values } = this.#ports
    const fromMs = Math.min(...spans.map(span => span.fromMs))
    if (selection.transactions.size > 0) changes.copy(selection.transactions, fromMs, values)
  }

  /** Caches some blocks for the second pass. */
  #read(sequence: number): RawBlock | undefined {
    const known = this.#blocks.get(sequence)
    if (known !== undefined) return known
    const bytes = this.#ports.detail.read(sequence)
    if (bytes === undefined) return undefined
    const block = new RawBlock(bytes)
    if (this.#blocks.size < maxCachedBlocks) this.#blocks.set(sequence, block)
    return block
  }

  /** Visits the records in the batch's spans, and yields to the event loop after each block. */
  async #each(
    { selection, spans }: Batch,
    visit: (block: RawBlock, record: RawRecord) => void,
  ): Promise<void> {
    const { detail, first } = this.#ports
    for (const { sequence, beganMs, endedMs } of detail.spans(first)) {
      const inBlock = spans.filter(span => span.fromMs <= endedMs && span.toMs >= beganMs)
      const block = inBlock.length === 0 ? undefined : this.#read(sequence)
      if (block === undefined) continue
      const see = (record: RawRecord) => visit(block, record)
      const seeRun = selection.all
        ? see
        : (run: RawRecord) => {
            this.scannedRecords += run.count
            block.eachOf(run, see)
          }
      for (const { fromMs, toMs } of inBlock) block.each(fromMs, toMs, seeRun)
      await nextRound()
    }
  }
}

function listed(numbers: Numbers): NumberLists {
  return [...numbers].map(([owner, set]) => [owner, [...set]])
}

function addAll(numbers: Numbers, lists: NumberLists): void {
  for (const [owner, list] of lists) for (const number of list) add(numbers, owner, number)
}
