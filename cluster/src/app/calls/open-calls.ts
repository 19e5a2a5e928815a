/** [CQ1–CQ4] Admits API calls as the heap allows, and tracks them so that a shutdown can wait for them. */
import { sizeOf } from '@synod/actors'
import { isPlainJson, type Json } from '@synod/runtime/protocol'
import { Unavailable } from '../../client/errors.ts'
import type { Environment } from '../model/environment.ts'
import { storedSizeOf } from '../model/values/tags.ts'
import { isStorable } from '../model/values/value.ts'
import type { FenceGuard } from './fence-guard.ts'

export interface OpenCallsPorts {
  readonly environment: Pick<Environment, 'nowMs' | 'schedule'>
  readonly deadlineMs: number
  readonly fence?: FenceGuard
  /** The limit is that of the old generation. The usage includes garbage. */
  readonly heap: { readonly limitBytes: number; usedBytes(): number; oldUsedBytes(): number }
}

export interface CallCost {
  readonly argumentBytes?: number
  /** Both take twice the memory of other calls. A saga may depend on later calls. */
  readonly kind?: 'transaction' | 'saga'
}

/** Arguments that could not be stored count as empty. */
export function argumentBytesOf(args: unknown): number {
  if (isPlainJson(args)) return sizeOf(args as Json)
  return args !== undefined && isStorable(args) ? storedSizeOf(args) : 0
}

/** Estimates for a running call: a method call takes about 7 kB, and its arguments are copied into drafts and messages. */
const baseBytes = 16 << 10
const argumentCopies = 8
/** How much more a call takes when it runs than while it waits. */
const runningFactor = 8
/** Fractions of the heap limit. With more than 50 % of a 256 MB heap in use, V8 collects garbage continuously. */
const shares = {
  reserved: 1 / 8,
  addedPerTick: 1 / 128,
  startBelow: 0.35,
  allSagasFitBelow: 0.75,
  maxWaiting: 1 / 4,
  rejectAbove: 0.5,
} as const
const tickMs = 10
const maxCalls = 100_000
const heapBytesPerCall = 5 << 10
/** A call that started later would probably end with an unknown outcome. */
const maxWaitShare = 0.9

interface Waiter {
  readonly bytes: number
  readonly sinceMs: number
  readonly resume: (waited: number | Unavailable) => void
  next: Waiter | undefined
}

interface Lane {
  runningBytes: number
  /** Includes calls that have left the list and start in a microtask, which later calls must not overtake. */
  waitingBytes: number
  first?: Waiter | undefined
  last?: Waiter | undefined
}

type Call<Result> = (waitedMs: number) => Promise<Result>

export class OpenCalls {
  readonly #ports: OpenCallsPorts
  readonly #calls: Lane = { runningBytes: 0, waitingBytes: 0 }
  readonly #sagas: Lane = { runningBytes: 0, waitingBytes: 0 }
  readonly #ended = Promise.withResolvers<void>()
  #count = 0
  /** The lowest heap usage since calls began to wait. */
  #minUsedBytes = 0
  #isOver = false
  #isTickScheduled = false
  /** Shared until the next tick, because an error takes more memory than a waiting call. */
  #rejection: Promise<never> | undefined

  constructor(ports: OpenCallsPorts) {
    this.#ports = ports
  }

  run<Result>(call: Call<Result>, cost?: CallCost): Promise<Result> {
    if (this.#isOver) return Promise.reject(unavailable('has left its cluster'))
    const lane = cost?.kind === 'saga' ? this.#sagas : this.#calls
    const weight = cost?.kind === undefined ? 1 : 2
    const limit = Math.min(maxCalls, Math.floor(this.#ports.heap.limitBytes / heapBytesPerCall / weight))
    const bytes = weight * baseBytes + argumentCopies * (cost?.argumentBytes ?? 0)
    const mustWait = lane.waitingBytes > 0 || !this.#hasReserve(lane)
    if (this.#count >= limit || (mustWait && this.#isHeapFull())) return this.#reject()
    this.#count += 1
    if (mustWait) return this.#enqueue(lane, bytes, call)
    lane.runningBytes += bytes
    return this.#execute(lane, bytes, call, 0)
  }

  /** Rejects later calls. Resolves when the others have ended, which each does by its deadline. */
  end(): Promise<void> {
    this.#isOver = true
    if (this.#count === 0) this.#ended.resolve()
    return this.#ended.promise
  }

  #reject(): Promise<never> {
    this.#rejection ??= Promise.reject(
      unavailable(
        this.#count >= maxCalls
          ? `has reached its limit of ${maxCalls} concurrent calls`
          : `has no memory for more than ${this.#count} concurrent calls: make fewer at a time, or raise --max-old-space-size`,
      ),
    )
    this.#scheduleTick()
    return this.#rejection
  }

  /** `then` preserves the caller's async context, and takes less memory than an async function. */
  #enqueue<Result>(lane: Lane, bytes: number, call: Call<Result>): Promise<Result> {
    this.#scheduleTick()
    lane.waitingBytes += bytes
    return new Promise<number | Unavailable>(resume => {
      const waiter: Waiter = { bytes, sinceMs: this.#ports.environment.nowMs(), resume, next: undefined }
      if (lane.last === undefined) lane.first = waiter
      else lane.last.next = waiter
      lane.last = waiter
    }).then(waited => {
      lane.waitingBytes -= bytes
      if (typeof waited !== 'number') throw waited
      return this.#execute(lane, bytes, call, waited)
    })
  }

  async #execute<Result>(lane: Lane, bytes: number, call: Call<Result>, waitedMs: number): Promise<Result> {
    try {
      const result = await call(waitedMs)
      this.#ports.fence?.requireStillOpen()
      return result
    } finally {
      lane.runningBytes -= bytes
      this.#onEnded()
      if (lane.first !== undefined) this.#advance(lane, 0)
    }
  }

  /** Starts the calls that fit into the reserve, or into `extraBytes` beyond the running ones. */
  #advance(lane: Lane, extraBytes: number): void {
    const nowMs = this.#ports.environment.nowMs()
    const maxBytes = lane.runningBytes + extraBytes
    let timeout: Unavailable | undefined
    for (let waiter = lane.first; waiter !== undefined; waiter = lane.first) {
      const waitedMs = nowMs - waiter.sinceMs
      if (waitedMs > maxWaitShare * this.#ports.deadlineMs) {
        timeout ??= unavailable('is overloaded: the call timed out while it waited for memory')
        waiter.resume(timeout)
        this.#onEnded()
      } else if (this.#hasReserve(lane) || lane.runningBytes < maxBytes) {
        lane.runningBytes += waiter.bytes
        waiter.resume(waitedMs)
      } else return
      lane.first = waiter.next
    }
    lane.last = undefined
  }

  #scheduleTick(): void {
    if (this.#isTickScheduled) return
    this.#isTickScheduled = true
    this.#ports.environment.schedule(tickMs, () => this.#tick())
  }

  #tick(): void {
    this.#isTickScheduled = false
    this.#rejection = undefined
    const { heap } = this.#ports
    const usedBytes = heap.oldUsedBytes()
    for (const lane of [this.#calls, this.#sagas]) {
      const hasSpace =
        usedBytes < shares.startBelow * heap.limitBytes ||
        (lane === this.#sagas && usedBytes + lane.waitingBytes < shares.allSagasFitBelow * heap.limitBytes)
      this.#advance(lane, hasSpace ? shares.addedPerTick * heap.limitBytes : 0)
      if (lane.first !== undefined) this.#scheduleTick()
    }
  }

  #hasReserve({ runningBytes }: Lane): boolean {
    return runningBytes < shares.reserved * this.#ports.heap.limitBytes
  }

  /** [CQ2] */
  #isHeapFull(): boolean {
    const { heap } = this.#ports
    const usedBytes = heap.usedBytes()
    const estimatedBytes = (this.#calls.waitingBytes + this.#sagas.waitingBytes) / runningFactor
    this.#minUsedBytes = estimatedBytes === 0 ? usedBytes : Math.min(this.#minUsedBytes, usedBytes)
    const waitingBytes = Math.min(estimatedBytes, usedBytes - this.#minUsedBytes)
    return (
      waitingBytes > shares.maxWaiting * heap.limitBytes && usedBytes > shares.rejectAbove * heap.limitBytes
    )
  }

  #onEnded(): void {
    this.#count -= 1
    if (this.#isOver && this.#count === 0) this.#ended.resolve()
  }
}

function unavailable(reason: string): Unavailable {
  return new Unavailable(`this process ${reason}; no changes were applied`)
}
