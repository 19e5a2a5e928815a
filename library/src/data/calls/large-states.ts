/** [CQ5, CQ6] Limits how many large actors are in use at once. Their size is not known when a call is admitted. */
import { oldLimitBytes } from '@synod/cluster/node/capacity/heap-limit.ts'
import { smallRowBytes } from '../budget/heap-allowance.ts'
import { Overcommit } from '../budget/overcommit.ts'
import type { Groups } from '../groups/groups.ts'
import type { Caller, Environment } from '../model/environment.ts'
import { CallQueue } from '../store/call-queue.ts'

/** Divided among the size classes in use. A call holds several copies of a state, and a transaction may wait for other services. */
const heapShares = { calls: 1 / 64, transactions: 1 / 16 } as const
/** The hard limit of one size class, as a multiple of that share. */
const maxOvercommit = 4

export class LargeStateQueues {
  readonly #nowMs: () => number
  readonly #limitBytes: number
  readonly #queues = new Map<number, CallQueue>()
  readonly #overcommit: Overcommit

  constructor(environment: Pick<Environment, 'nowMs' | 'schedule'>, kind: keyof typeof heapShares) {
    this.#limitBytes = heapShares[kind] * oldLimitBytes()
    this.#nowMs = environment.nowMs
    this.#overcommit = new Overcommit(environment, bytes => this.#admitMore(bytes))
  }

  /** By heap size. Undefined for a small state. */
  forSize(bytes: number): CallQueue | undefined {
    if (bytes <= smallRowBytes) return undefined
    const classBytes = 2 ** Math.ceil(Math.log2(bytes))
    const queue =
      this.#queues.get(classBytes) ??
      new CallQueue(this.#nowMs, () => Math.ceil(this.#limitBytes / this.#busyClasses() / classBytes))
    this.#queues.set(classBytes, queue)
    return queue
  }

  /** Runs `work` in a queue from `forSize`. */
  run<Result>(queue: CallQueue, caller: Caller, work: () => Promise<Result>): Promise<Result> {
    const result = queue.run(caller, work)
    if (queue.waiting > 0) this.#overcommit.request()
    return result
  }

  #admitMore(bytes: number): boolean {
    const waiting = [...this.#queues].filter(([, queue]) => queue.waiting > 0)
    for (const [classBytes, queue] of waiting) {
      const limit = (maxOvercommit * this.#limitBytes) / classBytes
      const target = Math.min(limit, queue.holders + bytes / waiting.length / classBytes)
      queue.admit(() => queue.holders < target)
    }
    return waiting.length > 0
  }

  #busyClasses(): number {
    let count = 0
    for (const { holders } of this.#queues.values()) count += Number(holders > 0)
    return Math.max(1, count)
  }
}

type ReadKind = 'linearizable' | 'stale'

/** [CQ5] Runs reads within the limit for large states. A remote state is in use only once it arrives. */
export class ReadAdmission {
  readonly #groups: Groups
  /** Separate, because a call may wait for a transaction that reads, and only stale reads work without a quorum. */
  readonly #queues: Readonly<Record<ReadKind, LargeStateQueues>>

  constructor(environment: Environment, groups: Groups) {
    this.#groups = groups
    this.#queues = {
      linearizable: new LargeStateQueues(environment, 'calls'),
      stale: new LargeStateQueues(environment, 'calls'),
    }
  }

  run<Result>(row: string, kind: ReadKind, caller: Caller, read: () => Promise<Result>): Promise<Result> {
    const { isHere, changeStream } = this.#groups.of(row)
    const queues = this.#queues[kind]
    const queue = isHere ? queues.forSize(changeStream.heapSizeOf(row)) : undefined
    return queue === undefined ? read() : queues.run(queue, caller, read)
  }
}

/** [CQ6] The places of one call or transaction. It takes them in ascending order of size, so transactions cannot deadlock. */
export class StateReservation {
  readonly #queues: LargeStateQueues
  readonly #caller: Caller
  #bytes = 0
  #largest: CallQueue | undefined
  #pending: Promise<void> | undefined
  #released: PromiseWithResolvers<void> | undefined
  #isReleased = false

  constructor(queues: LargeStateQueues, caller: Caller) {
    this.#queues = queues
    this.#caller = caller
  }

  /** Returns a promise if the transaction must wait before it holds this many further bytes. */
  add(bytes: number): Promise<void> | undefined {
    this.#bytes += bytes
    return this.#acquire()
  }

  /** Like `add`, for a call that holds one state at a time. */
  growTo(bytes: number): Promise<void> | undefined {
    return this.add(Math.max(0, bytes - this.#bytes))
  }

  release(): void {
    this.#isReleased = true
    this.#released?.resolve()
  }

  #acquire(): Promise<void> | undefined {
    if (this.#pending !== undefined) return this.#pending.then(() => this.#acquire())
    const queue = this.#queues.forSize(this.#bytes)
    if (queue === undefined || queue === this.#largest || this.#isReleased) return undefined
    this.#largest = queue
    this.#released ??= Promise.withResolvers()
    const released = this.#released.promise
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    this.#pending = promise
    // A queue with a free place calls this synchronously.
    const hold = (): Promise<void> => {
      this.#pending = undefined
      resolve()
      return released
    }
    this.#queues.run(queue, this.#caller, hold).catch(reject)
    return this.#pending
  }
}
