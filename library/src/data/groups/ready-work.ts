/** [SG41, SG42] The ready sagas of a group, as its leader hands them to workers. */
import { heapSizeOf } from '@synod/actors'
import { ChurnMap } from '@synod/runtime/protocol'
import { currentJournalIn, withWakeTimer } from '../../runs/journal/journal-format.ts'
import { readinessOf } from '../../runs/journal/lanes.ts'
import { laneOfJob, shortJournalIn, stageIn, stages } from '../../runs/journal/short-journal.ts'
import {
  afterTurn,
  type Contender,
  nextInTurn,
  retryPriorities,
  type Turns,
} from '../../runs/queues/model/turns.ts'
import { actorIn } from '../model/actors/keys.ts'
import { type Row, treeIn } from '../model/actors/row.ts'
import type { ClusterTime, Environment } from '../model/environment.ts'
import type { ChangeStream } from '../replica/change-stream.ts'
import type { ReadyLane, RunIndex } from '../replica/run-index.ts'
import type { LaneCapacity, WorkItem, WorkResponse } from './remote/client-protocol.ts'

/** A lane or a type has a worker for this long after its latest poll. */
export const presenceMs = 10_000
/** Before a row that has not changed is sent again. */
const resendMs = { first: 1_000, max: 16_000 } as const
const limits = {
  lent: 10_000,
  lanes: 100_000,
  rows: 64,
  bytes: 2 << 20,
  unattendedRows: 1_000,
  unattendedBytes: 4 << 20,
} as const

export interface Loan {
  readonly count: number
  readonly resendAt: number
}

interface Candidate extends Contender {
  readonly row: string
}

export function nextLoan(previous: Loan | undefined, nowMs: number): Loan {
  const count = previous?.count ?? 0
  return { count: count + 1, resendAt: nowMs + Math.min(resendMs.first * 2 ** count, resendMs.max) }
}

export class ReadyWork {
  /** Whether no run may start, for example because storage is full. */
  isPaused: () => boolean = () => false
  /** Runs within a turn of the node, so it must only schedule work. */
  onReady: ((type: string, row: string, isAttended: boolean) => void) | undefined
  readonly #changeStream: ChangeStream
  readonly #environment: Environment
  readonly #now: () => ClusterTime
  /** The rows that were sent to a worker, and have not changed since. */
  readonly #lent = new ChurnMap<string, Loan>()
  /** By lane name: the latest poll with the highest version. */
  readonly #polled = new Map<string, { readonly version: number; readonly atMs: number }>()
  /** By lane ID, for the lanes that have had retries. */
  readonly #turns = new Map<string, Turns>()
  /** By lane name: the lanes with sagas but no worker, since when by the group's clock, and the positions of their next pages. */
  #unattended = new Map<string, { readonly sinceMs: number; readonly from: Map<string, string> }>()

  constructor(changeStream: ChangeStream, environment: Environment, now: () => ClusterTime) {
    this.#changeStream = changeStream
    this.#environment = environment
    this.#now = now
    changeStream.follow({
      changed: ({ changes }) => {
        for (const { row, kept } of changes) this.#onChange(row, kept)
      },
      skipped: () => this.#lent.clear(),
    })
  }

  #onChange(row: string, stored: Row | undefined): void {
    if (this.#lent.size > 0) this.#lent.delete(row)
    const stage = stageIn(treeIn(stored))
    if (stage !== undefined && stage !== stages.waiting) return
    const short = shortJournalIn(treeIn(stored))
    const journal = short ? undefined : currentJournalIn(stored, head => head.ready)
    if (short === undefined && journal === undefined) return
    const type = actorIn(row)?.type ?? ''
    const ready =
      short?.queue === '' ? { lane: laneOfJob(type), version: 0 } : journal && readinessOf(type, journal)
    if (ready !== undefined) this.onReady?.(type, row, this.#isAttended(ready.lane, ready.version))
  }

  #isAttended(name: string, version: number): boolean {
    const polled = this.#polled.get(name)
    return (
      polled !== undefined &&
      polled.version >= version &&
      this.#environment.nowMs() < polled.atMs + presenceMs
    )
  }

  /** Records the poll, and lends the first sagas of each lane that fit. */
  take(capacities: readonly LaneCapacity[]): Required<Pick<WorkResponse, 'items' | 'backlog'>> {
    const nowMs = this.#environment.nowMs()
    if (this.#polled.size > limits.lanes) this.#polled.clear()
    if (this.#turns.size > limits.lanes) this.#turns.clear()
    if (this.#lent.size > limits.lent) this.#lent.clear()
    for (const { name, version } of capacities)
      if (!this.#isAttended(name, version + 1)) this.#polled.set(name, { version, atMs: nowMs })
    const index = this.#changeStream.runs
    const items: WorkItem[] = []
    const backlog: string[] = []
    const wanted = new Map(capacities.map(one => [one.name, { ...one }]))
    const lanes =
      index?.lanes().filter(({ name, version }) => (wanted.get(name)?.version ?? -1) >= version) ?? []
    if (index === undefined || lanes.length === 0 || this.isPaused()) return { items, backlog }
    for (const lane of lanes) {
      const capacity = wanted.get(lane.name) as { free: number }
      let [rows, bytes] = [0, 0]
      // One more than fits shows whether there is a backlog.
      for (const row of this.#inTurns(index, lane, Math.min(capacity.free, limits.rows) + 1, nowMs)) {
        if (capacity.free < 1 || rows >= limits.rows || bytes >= limits.bytes / lanes.length) {
          backlog.push(lane.name)
          break
        }
        const { value, version } = this.#changeStream.found(row)
        const stored = value as unknown as Row
        this.#lent.set(row, nextLoan(this.#lent.get(row), nowMs))
        items.push({ row, kept: stored, version })
        capacity.free -= 1
        rows += 1
        bytes += heapSizeOf(stored)
      }
    }
    return { items, backlog }
  }

  /** Rows that are not lent, with first attempts and retries in turns (QU21). A row uses its turn when the caller continues. */
  *#inTurns(index: RunIndex, lane: ReadyLane, limit: number, nowMs: number): Generator<string> {
    const lines = new Map<string | undefined, Candidate[]>()
    const lineOf = (retryPriority?: string): Candidate[] => {
      const line = lines.get(retryPriority) ?? []
      if (lines.has(retryPriority)) return line
      for (const { row, priority } of index.readyIn(lane, retryPriority)) {
        if (nowMs < (this.#lent.get(row)?.resendAt ?? nowMs)) continue
        if (!(line.push({ row, priority, lane: lane.id, isRetry: retryPriority !== undefined }) < limit))
          break
      }
      lines.set(retryPriority, line)
      return line
    }
    const priorities = index.retryPriorities(lane)
    for (;;) {
      const turns = this.#turns.get(lane.id)
      const [first] = lineOf()
      const priority = retryPriorities(turns, priorities, first).find(one => lineOf(one).length > 0)
      const next = nextInTurn(turns, first, priority === undefined ? undefined : lineOf(priority)[0])
      if (next === undefined) return
      yield next.row
      lineOf(next.isRetry ? priority : undefined).shift()
      const after = afterTurn(turns, next)
      if (after !== undefined) this.#turns.set(lane.id, after)
    }
  }

  /** The next rows of the lanes that were already unattended in the previous call. `lanes`: all, or none on a follower. */
  sweep(lanes: readonly ReadyLane[]): string[] {
    const unattended = lanes.filter(({ name, version }) => !this.#isAttended(name, version))
    const previous = this.#unattended
    const sinceMs = this.#now().earliestMs
    this.#unattended = new Map(
      unattended.map(({ name }) => [name, previous.get(name) ?? { sinceMs, from: new Map() }]),
    )
    const found: string[] = []
    for (const lane of unattended) {
      const cursors = previous.get(lane.name)?.from
      if (cursors === undefined) continue
      const from = cursors.get(lane.id)
      cursors.delete(lane.id)
      let [rows, bytes] = [0, 0]
      for (const { row, position } of this.#changeStream.runs?.ready(lane, from) ?? []) {
        if (
          rows++ >= limits.unattendedRows / unattended.length ||
          bytes >= limits.unattendedBytes / unattended.length
        ) {
          cursors.set(lane.id, position)
          break
        }
        bytes += heapSizeOf(this.#changeStream.read(row).kept)
        found.push(row)
      }
    }
    return found
  }

  /** [SG5] Gives a ready row a timer, which has been due for as long as no worker could have taken it. */
  asDue(row: string, stored: Row): Row {
    const journal = currentJournalIn(stored)
    const ready = journal && readinessOf(actorIn(row)?.type ?? '', journal)
    if (ready === undefined) return stored
    const { earliestMs, wallMs } = this.#now()
    const readyMs = earliestMs - Math.max(0, wallMs - (journal?.readyAt ?? 0) / 1_000)
    // The clock of a client lags by the latency of its link.
    return withWakeTimer(
      stored,
      Math.floor(Math.max(readyMs, this.#unattended.get(ready.lane)?.sinceMs ?? earliestMs)) - 1_000,
    )
  }
}
