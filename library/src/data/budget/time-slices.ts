/**
 * Cooperative scheduling for the application's functions (../calls/SPEC.md, CY1 to CY4). A call without I/O settles in a
 * microtask, so a loop of such calls would keep timers, sockets and the node itself from running.
 */
import { inEmptyContext } from '@synod/cluster/client/async-context.ts'
import type { Environment, EventLoop } from '../model/environment.ts'

export interface Pacing {
  /** Called before a call settles. If it returns a promise, the call must wait for it. */
  pause(): Promise<void> | undefined
}

export interface SlicePolicy {
  /** The length of a slice, relative to the time that other work has taken since the previous one. */
  readonly share: number
  /** The delay between two slices, once the functions have been busy for `slicesBeforeRest`. */
  readonly restMs?: number
}

export const sliceLimits = {
  /** Most functions make no more calls than this, and so never read the clock. */
  freeCalls: 8,
  minSliceMs: 2,
  maxSliceMs: 20,
  /** For all functions that start in one iteration of the event loop. */
  maxTurnMs: 50,
  slicesBeforeRest: 500,
  /** Virtual time stands still while code runs, so a simulation charges this time for each call. */
  simulatedCallMs: 0.01,
} as const

interface Waiter {
  readonly busyMs: number
  resume(): void
}

/** Resumes paused functions, for one slice in each iteration of the event loop. */
export class TimeSlicer {
  /** The length of the running slice. */
  sliceMs: number = sliceLimits.minSliceMs
  readonly #environment: Pick<Environment, 'nowMs' | 'schedule'> & EventLoop
  readonly #policy: SlicePolicy
  readonly #waiters = new Set<Waiter>()
  #turn = 0
  #isTurnEndScheduled = false
  #firstCall: { readonly turn: number; readonly atMs: number } | undefined
  #simulatedMs = 0
  #isRunning = false

  constructor(environment: Pick<Environment, 'nowMs' | 'schedule'> & EventLoop, policy: SlicePolicy) {
    this.#environment = environment
    this.#policy = policy
  }

  /** A number that changes once the event loop has run, or virtual time has advanced. */
  turn(): number {
    const { defer } = this.#environment
    if (defer === undefined) return this.#environment.nowMs()
    if (!this.#isTurnEndScheduled) defer(this.#endTurn)
    this.#isTurnEndScheduled = true
    return this.#turn
  }

  readonly #endTurn = (): void => {
    this.#isTurnEndScheduled = false
    this.#turn += 1
  }

  nowMs(): number {
    return this.#environment.nowMs()
  }

  /** Accounts for one call, and returns the clock by which slices are measured. */
  charge(): number {
    this.#simulatedMs += sliceLimits.simulatedCallMs
    return this.#clockMs()
  }

  isTurnTooLong(turn: number, nowMs: number): boolean {
    if (this.#firstCall?.turn !== turn) this.#firstCall = { turn, atMs: nowMs }
    return nowMs - this.#firstCall.atMs >= sliceLimits.maxTurnMs
  }

  enqueue(waiter: Waiter): void {
    this.#waiters.add(waiter)
    if (!this.#isRunning) void inEmptyContext(() => this.#run())
  }

  #clockMs(): number {
    return this.#environment.defer === undefined ? this.#simulatedMs : this.#environment.nowMs()
  }

  async #run(): Promise<void> {
    const { minSliceMs, maxSliceMs, slicesBeforeRest } = sliceLimits
    const { share, restMs } = this.#policy
    this.#isRunning = true
    for (let count = 0; this.#waiters.size > 0; count++) {
      const pausedAtMs = this.#clockMs()
      await this.#nextTurn(count < slicesBeforeRest ? undefined : restMs)
      const startMs = this.#clockMs()
      this.sliceMs = Math.min(Math.max(share * (startMs - pausedAtMs), minSliceMs), maxSliceMs)
      // Every second slice prefers the functions that have run least. The others go in order, so that none starves.
      const waiters = [...this.#waiters]
      if (count % 2 === 0) waiters.sort((a, b) => a.busyMs - b.busyMs)
      for (const waiter of waiters) {
        this.#waiters.delete(waiter)
        waiter.resume()
        // The function has paused again, or waits for I/O, when the microtasks have run.
        await new Promise(resolve => process.nextTick(resolve))
        if (this.#clockMs() - startMs >= this.sliceMs) break
      }
      this.sliceMs = minSliceMs
    }
    this.#isRunning = false
  }

  #nextTurn(delayMs: number | undefined): Promise<void> {
    const environment = this.#environment
    return new Promise(resolve => {
      if (delayMs === undefined && environment.defer !== undefined) environment.defer(resolve)
      else environment.schedule(delayMs ?? sliceLimits.minSliceMs, resolve)
    })
  }
}

export interface PaceOptions {
  /** The function is not paused until it has been busy for this long. */
  readonly graceMs?: number
  readonly onPause?: () => void
}

/** The time slices of one execution of a function. Its calls share a pause, so they settle in their order. */
export class Pace implements Pacing {
  /** The time that it has spent between calls without I/O. */
  busyMs = 0
  /** The time that it has spent in pauses. */
  pausedMs = 0
  isClosed = false
  readonly #slicer: TimeSlicer
  readonly #options: PaceOptions | undefined
  #calls = 0
  #maxCalls = Number.POSITIVE_INFINITY
  #pause: Promise<void> | undefined
  #turn: number | undefined
  #lastCallMs = 0
  /** `busyMs` at the start of the slice. */
  #sliceStartMs = 0

  constructor(slicer: TimeSlicer, options?: PaceOptions) {
    this.#slicer = slicer
    this.#options = options
  }

  pause(): Promise<void> | undefined {
    // Nothing refers to this promise, so the function that awaits it is garbage-collected.
    if (++this.#calls > this.#maxCalls) return new Promise(() => undefined)
    if (this.#calls <= sliceLimits.freeCalls || this.#pause !== undefined) return this.#pause
    const slicer = this.#slicer
    const turn = slicer.turn()
    const nowMs = slicer.charge()
    if (turn === this.#turn) this.busyMs += nowMs - this.#lastCallMs
    else this.#sliceStartMs = this.busyMs
    this.#turn = turn
    this.#lastCallMs = nowMs
    if (this.busyMs < (this.#options?.graceMs ?? 0)) return undefined
    if (this.busyMs - this.#sliceStartMs < slicer.sliceMs && !slicer.isTurnTooLong(turn, nowMs))
      return undefined
    this.#pause = this.#nextSlice()
    this.#options?.onPause?.()
    return this.#pause
  }

  /** The function has ended or was abandoned. After `lateCalls` further calls, no call settles. */
  close(lateCalls: number): void {
    this.isClosed = true
    this.#maxCalls = Math.min(this.#maxCalls, this.#calls + lateCalls)
  }

  #nextSlice(): Promise<void> {
    const slicer = this.#slicer
    const pausedAtMs = slicer.nowMs()
    return new Promise(resolve => {
      const resume = (): void => {
        this.pausedMs += slicer.nowMs() - pausedAtMs
        this.#pause = undefined
        this.#turn = slicer.turn()
        this.#lastCallMs = slicer.charge()
        this.#sliceStartMs = this.busyMs
        resolve()
      }
      slicer.enqueue({ busyMs: this.busyMs, resume })
    })
  }
}
