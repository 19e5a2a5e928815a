/**
 * Admission control for API calls (CQ1 to CQ4). Calls start at once while their estimated memory fits into a reserved share
 * of the heap. Later ones wait in order. While any wait, a tick measures the heap, and starts more if it has space. A call
 * is rejected only if the waiting calls themselves fill the heap, or if it has waited for most of its timeout. Sagas have a
 * separate lane, because they may depend on later calls. A shutdown waits here until all calls have ended.
 */

import { heapSizeOf } from '@synod/actors'
import { Unavailable } from '@synod/cluster/client/errors.ts'
import { Semaphore } from '../budget/semaphore.ts'
import type { Environment } from '../model/environment.ts'
import { tryCapture, Unstorable } from '../model/values/value.ts'
import type { CallPacer } from './call-pacer.ts'
import type { FenceGuard } from './fence-guard.ts'

export interface OpenCallsPorts {
  readonly environment: Pick<Environment, 'nowMs' | 'schedule'>
  readonly deadlineMs: number
  readonly fence?: FenceGuard
  readonly pacer: CallPacer
  /** The limit is that of the old generation. The usage includes garbage. */
  readonly heap: { readonly limitBytes: number; usedBytes(): number; oldUsedBytes(): number }
  /** [SG10] Whether the caller is a step that a shutdown would wait for. */
  isInStep?(): boolean
  /** For each call that is rejected for lack of memory, at once or after its wait. */
  onRejected?(cost: CallCost | undefined): void
}

export interface CallCost {
  readonly argumentBytes?: number
  /** Both take twice the memory of other calls. A saga may depend on later calls. */
  readonly kind?: 'transaction' | 'run'
  /** [AP15] No caller waits for it, and another process repeats it if necessary. */
  readonly isBackground?: true
}

/** Arguments that could not be stored count as empty. */
export function argumentBytesOf(args: unknown): number {
  const captured = tryCapture(args)
  if (captured instanceof Unstorable) return 0
  // The pass does not measure dates and bigints, and each waiting call holds its own copy of every date.
  return captured.hasTags ? heapSizeOf(captured.value) : captured.bytes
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
  allRunsFitBelow: 0.75,
  maxWaiting: 1 / 4,
  rejectAbove: 0.5,
} as const
const tickMs = 10
/** How long a shutdown waits for background calls. */
const backgroundGraceMs = 2_000
const maxCalls = 100_000
const heapBytesPerCall = 5 << 10
/** A call that started later would probably end with an unknown outcome. */
const maxWaitShare = 0.9

interface WaitingCall {
  readonly bytes: number
  readonly sinceMs: number
  readonly resume: (waited: number | Unavailable) => void
}

/** Its waiters are ranked by their time of arrival. */
class Lane extends Semaphore<WaitingCall> {
  /** Includes admitted calls that start in a microtask, which later calls must not overtake. */
  waitingBytes = 0

  constructor({ heap, environment }: OpenCallsPorts) {
    super({
      weightOf: ({ bytes }) => bytes,
      fits: () => this.weight < shares.reserved * heap.limitBytes,
      onAdmitted: ({ resume, sinceMs }) => resume(environment.nowMs() - sinceMs),
    })
  }
}

type Call<Result> = (waitedMs: number) => Promise<Result>

export class OpenCalls {
  readonly #ports: OpenCallsPorts
  readonly #calls: Lane
  readonly #runs: Lane
  /** Set while a shutdown waits. */
  #ended: PromiseWithResolvers<void> | undefined
  #count = 0
  #waitingWeight = 0
  /** The part of `#count` that has started at once, and is background work. */
  #background = 0
  #isGraceOver = false
  /** The lowest heap usage since calls began to wait. */
  #minUsedBytes = 0
  #isOver = false
  #isTickScheduled = false
  /** Shared until the next tick, because an error takes more memory than a waiting call. */
  #rejection: Promise<never> | undefined

  constructor(ports: OpenCallsPorts) {
    this.#ports = ports
    this.#calls = new Lane(ports)
    this.#runs = new Lane(ports)
  }

  run<Result>(call: Call<Result>, cost?: CallCost): Promise<Result> {
    if (this.#isOver && !this.#ports.isInStep?.())
      return this.#ports.pacer.pace(() => Promise.reject(unavailable(hasLeft)))
    const lane = cost?.kind === 'run' ? this.#runs : this.#calls
    const weight = cost?.kind === undefined ? 1 : 2
    const limit = Math.min(maxCalls, Math.floor(this.#ports.heap.limitBytes / heapBytesPerCall / weight))
    const bytes = weight * baseBytes + argumentCopies * (cost?.argumentBytes ?? 0)
    if (this.#count >= limit) return this.#reject(cost)
    const isAdmitted = lane.waitingBytes === 0 && lane.tryAcquire(bytes)
    if (!isAdmitted && this.#isHeapFull()) return this.#reject(cost)
    this.#count += 1
    return isAdmitted
      ? this.#execute(lane, bytes, call, 0, cost)
      : this.#enqueue(lane, bytes, weight, call, cost)
  }

  /** The heap that the waiting calls take without their arguments, which they may share with each other. */
  get waitingBytes(): number {
    return (this.#waitingWeight * baseBytes) / runningFactor
  }

  /** Rejects later calls, except those of steps. Resolves when the others have ended, which each does by its deadline. */
  end(): Promise<void> {
    this.#isOver = true
    this.#ended ??= Promise.withResolvers()
    const ended = this.#ended.promise
    this.#resolveIfEnded()
    if (this.#background === 0) return ended
    const cancel = this.#ports.environment.schedule(backgroundGraceMs, () => {
      this.#isGraceOver = true
      this.#resolveIfEnded()
    })
    return ended.finally(cancel)
  }

  #reject(cost: CallCost | undefined): Promise<never> {
    this.#ports.onRejected?.(cost)
    this.#rejection ??= Promise.reject(
      unavailable(
        this.#count >= maxCalls
          ? `has reached its limit of ${maxCalls} concurrent calls`
          : `has no memory for more than ${this.#count} concurrent calls: make fewer at a time, or raise --max-old-space-size`,
      ),
    )
    this.#scheduleTick()
    const rejection = this.#rejection
    const pause = this.#ports.pacer.pause(true)
    if (pause === undefined) return rejection
    // It must not count as unhandled during the pause.
    rejection.catch(() => undefined)
    return pause.then(() => rejection)
  }

  /** `then` preserves the caller's async context, and takes less memory than an async function. */
  #enqueue<Result>(
    lane: Lane,
    bytes: number,
    weight: number,
    call: Call<Result>,
    cost?: CallCost,
  ): Promise<Result> {
    this.#scheduleTick()
    lane.waitingBytes += bytes
    this.#waitingWeight += weight
    return new Promise<number | Unavailable>(resume => {
      const sinceMs = this.#ports.environment.nowMs()
      lane.enqueue({ bytes, sinceMs, resume }, sinceMs)
    }).then(waited => {
      lane.waitingBytes -= bytes
      this.#waitingWeight -= weight
      if (typeof waited === 'number') return this.#execute(lane, bytes, call, waited)
      this.#ports.onRejected?.(cost)
      throw waited
    })
  }

  async #execute<Result>(
    lane: Lane,
    bytes: number,
    call: Call<Result>,
    waitedMs: number,
    cost?: CallCost,
  ): Promise<Result> {
    const { fence, pacer } = this.#ports
    const turn = pacer.turn()
    let hasFailed = true
    if (cost?.isBackground) this.#background += 1
    try {
      const result = await call(waitedMs)
      fence?.requireStillOpen()
      hasFailed = false
      return result
    } finally {
      if (lane.waiting > 0) this.#expire(lane)
      lane.release(bytes)
      if (cost?.isBackground) this.#background -= 1
      this.#onEnded()
      const pause = turn === pacer.turn() ? pacer.pause(hasFailed) : undefined
      if (pause !== undefined) await pause
    }
  }

  #expire(lane: Lane): void {
    const oldestMs = this.#ports.environment.nowMs() - maxWaitShare * this.#ports.deadlineMs
    let timeout: Unavailable | undefined
    for (let call = lane.takeBelow(oldestMs); call !== undefined; call = lane.takeBelow(oldestMs)) {
      timeout ??= unavailable('is overloaded: the call timed out while it waited for memory')
      call.resume(timeout)
      this.#onEnded()
    }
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
    for (const lane of [this.#calls, this.#runs]) {
      const hasSpace =
        usedBytes < shares.startBelow * heap.limitBytes ||
        (lane === this.#runs && usedBytes + lane.waitingBytes < shares.allRunsFitBelow * heap.limitBytes)
      const maxBytes = lane.weight + (hasSpace ? shares.addedPerTick * heap.limitBytes : 0)
      this.#expire(lane)
      lane.admit(() => lane.weight < Math.max(maxBytes, shares.reserved * heap.limitBytes))
      if (lane.waiting > 0) this.#scheduleTick()
    }
  }

  /** The measured usage includes garbage and the application's data, so only its growth counts against the waiters (CQ2). */
  #isHeapFull(): boolean {
    const { heap } = this.#ports
    const usedBytes = heap.usedBytes()
    const estimatedBytes = (this.#calls.waitingBytes + this.#runs.waitingBytes) / runningFactor
    this.#minUsedBytes = estimatedBytes === 0 ? usedBytes : Math.min(this.#minUsedBytes, usedBytes)
    const waitingBytes = Math.min(estimatedBytes, usedBytes - this.#minUsedBytes)
    return (
      waitingBytes > shares.maxWaiting * heap.limitBytes && usedBytes > shares.rejectAbove * heap.limitBytes
    )
  }

  #onEnded(): void {
    this.#count -= 1
    this.#resolveIfEnded()
  }

  #resolveIfEnded(): void {
    if (this.#count !== (this.#isGraceOver ? this.#background : 0)) return
    this.#ended?.resolve()
    this.#ended = undefined
  }
}

const hasLeft = 'has left its cluster: leave and close end the application for all modules that share it'

function unavailable(reason: string): Unavailable {
  return new Unavailable(`this process ${reason}; no changes were applied`)
}
