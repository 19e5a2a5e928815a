/** [CN6] Passes due timers and sagas from the leader of a group to the clients that have their code. */
import { heapSizeOf } from '@synod/actors'
import type { Change } from '../model/actors/row.ts'
import type { Environment } from '../model/environment.ts'
import type { ChangeStream } from '../replica/change-stream.ts'
import { type Loan, nextLoan, presenceMs, type ReadyWork } from './ready-work.ts'
import type { WorkQuery, WorkResponse } from './remote/client-protocol.ts'
import { maxQueryWaitMs } from './remote/protocol.ts'

export const workLimits = {
  /** Per group and type. The timer scheduler offers further rows again later. */
  offers: 10_000,
  types: 10_000,
  /** Rows in one response. */
  batch: 32,
  /** Their heap size. The last row of each type may exceed it. */
  batchBytes: 2 << 20,
  /** A client takes only ready sagas (SG41) while it has this many sagas in progress. */
  activeRuns: 1_000,
} as const

interface Queue {
  polledMs: number
  readonly rows: Set<string>
  readonly sent: Map<string, Loan & { readonly version: number }>
  readonly polls: Set<() => void>
}

/** ../../runs/queues/exchange.ts implements it. */
export interface Exchange {
  request(queue: string): void
  hasWorker(lane: string): boolean
  /** The lanes in which the steps of a queue wait, in any group. */
  waitingLanes(queue: string): readonly string[]
  onPoll(poll: WorkQuery & { readonly worker: string }): void
  grantsFor(poll: WorkQuery & { readonly worker: string }): Required<Pick<WorkResponse, 'items' | 'grants'>>
  complete(completed: NonNullable<WorkQuery['completed']>): Promise<NonNullable<WorkResponse['recorded']>>
}

/** The offers of one group on a member. */
export class WorkOffers {
  exchange: Exchange | undefined
  /** Whether storage rejects new data. */
  isStorageFull = (): boolean => false
  readonly #changeStream: Pick<ChangeStream, 'stored'>
  readonly #environment: Environment
  /** By type, for the types that clients poll. */
  readonly #queues = new Map<string, Queue>()
  readonly #ready: ReadyWork | undefined
  /** By worker: the open polls with lanes. */
  readonly #pulls = new Map<string, { isOver: boolean; wake: () => void }>()

  constructor(changeStream: Pick<ChangeStream, 'stored'>, environment: Environment, ready?: ReadyWork) {
    this.#ready = ready
    this.#changeStream = changeStream
    this.#environment = environment
  }

  /** Returns whether a client polls for the type. */
  offer(type: string, row: string): boolean {
    const queue = this.#queues.get(type)
    if (queue === undefined) return false
    const sent = queue.sent.get(row)
    if (sent !== undefined && sent.version !== this.#changeStream.stored(row)?.version) queue.sent.delete(row)
    else if (sent !== undefined && this.#environment.nowMs() < sent.resendAt) return true
    if (queue.rows.size < workLimits.offers) queue.rows.add(row)
    const polls = [...queue.polls]
    // At random, so that a client with outdated code does not receive every repetition.
    polls[Math.floor(this.#environment.random() * polls.length)]?.()
    return true
  }

  /** Whether the row waits for a poll. */
  has(type: string, row: string): boolean {
    return this.#queues.get(type)?.rows.has(row) === true
  }

  announce(types: readonly string[]): void {
    for (const type of types) this.#queueOf(type)
  }

  /** A saga has become ready. The polls resume in random order, which spreads the work. */
  wake(): void {
    const pulls = [...this.#pulls.values()]
    const first = Math.floor(this.#environment.random() * pulls.length)
    for (const pull of [...pulls.slice(first), ...pulls.slice(0, first)]) pull.wake()
  }

  async poll(query: WorkQuery): Promise<WorkResponse> {
    const response = await this.#poll(query)
    return this.isStorageFull() ? { ...response, isStorageFull: true } : response
  }

  async #poll(query: WorkQuery): Promise<WorkResponse> {
    const { types, limit, lanes, worker } = query
    const announced = types.flatMap(type => this.#queueOf(type) ?? [])
    const queues = limit > 0 ? announced : []
    const pull = { isOver: false, wake: (): void => undefined }
    const wake = (): void => pull.wake()
    const resolve = (): void => {
      pull.isOver = true
      wake()
    }
    if (worker !== undefined) {
      this.#pulls.get(worker)?.wake()
      this.#pulls.set(worker, pull)
      this.exchange?.onPoll({ ...query, worker })
    }
    for (const { polls } of queues) polls.add(resolve)
    let cancel: (() => void) | undefined
    try {
      while (worker === undefined || this.#pulls.get(worker) === pull) {
        const ready = lanes && this.#ready?.take(lanes)
        const waiting = queues.filter(({ rows }) => rows.size > 0)
        const share = Math.ceil(Math.min(limit, workLimits.batch) / waiting.length)
        const due = waiting.flatMap(queue => this.#take(queue, share, workLimits.batchBytes / waiting.length))
        const items = [...(ready?.items ?? []), ...due]
        const granted = worker === undefined ? undefined : this.exchange?.grantsFor({ ...query, worker })
        if (granted?.grants.length) return { ...ready, ...granted, items: [...items, ...granted.items] }
        if (items.length > 0 || pull.isOver) return { ...ready, items }
        cancel ??= this.#environment.schedule(maxQueryWaitMs, resolve)
        await new Promise<void>(resume => {
          pull.wake = resume
        })
      }
      return { items: [] }
    } finally {
      cancel?.()
      for (const { polls } of queues) polls.delete(resolve)
      if (worker !== undefined && this.#pulls.get(worker) === pull) this.#pulls.delete(worker)
    }
  }

  /** [CN8] Forgets the types whose clients have gone. */
  expire(): void {
    const sinceMs = this.#environment.nowMs() - presenceMs
    for (const [type, { polledMs }] of this.#queues) if (polledMs < sinceMs) this.#queues.delete(type)
  }

  #queueOf(type: string): Queue | undefined {
    if (!this.#queues.has(type) && this.#queues.size >= workLimits.types) return undefined
    const queue: Queue = this.#queues.get(type) ?? {
      polledMs: 0,
      rows: new Set(),
      sent: new Map(),
      polls: new Set(),
    }
    queue.polledMs = this.#environment.nowMs()
    this.#queues.set(type, queue)
    return queue
  }

  #take({ rows, sent }: Queue, limit: number, maxBytes: number): Change[] {
    let bytes = 0
    const items: Change[] = []
    if (sent.size >= workLimits.offers) sent.clear()
    for (const row of rows) {
      if (!(items.length < limit) || bytes >= maxBytes) break
      rows.delete(row)
      const { row: kept, version = 0 } = this.#changeStream.stored(row) ?? {}
      if (kept === undefined) continue
      sent.set(row, { version, ...nextLoan(sent.get(row), this.#environment.nowMs()) })
      bytes += heapSizeOf(kept)
      items.push({ row, kept: this.#ready?.asDue(row, kept) ?? kept })
    }
    return items
  }
}
