/**
 * [SG54] Paces the starts of steps that block the event loop. Steps that start together also block together, and their worker
 * then renews no lease until the last one has ended. Each lane has a window, which works like that of TCP's congestion control
 * (RFC 5681): it grows while it limits the lane, and a stall of the event loop shrinks it.
 */
import type { Environment } from '../model/environment.ts'

export const paceLimits = {
  /** A lane starts one window per period, and the steps of a window should block for at most that long. */
  periodMs: 500,
  tickMs: 50,
  /** A tick that is later than this indicates a stall. */
  minStallMs: 100,
  /** After a longer one, the process was probably suspended. */
  maxStallMs: 10_000,
  /** How fast a window grows while its steps are still running. It takes ten times the last stall, if that is longer. */
  doublingMs: 400,
  maxDoublingMs: 30_000,
} as const

/** The state of one lane. It has no clock. */
export class StartWindow {
  #window = 1
  /** The recent starts that count against the window. It decays, and a step that ends no longer counts. */
  #recent = 0
  #running = 0
  /** The steps that ended since the last tick. They may have caused its stall. */
  #ended = 0
  #doublingMs: number = paceLimits.doublingMs

  /** How many steps may start now. A window below 1 allows single steps, with pauses between them. */
  get allowance(): number {
    return Math.max(this.#recent === 0 ? 1 : 0, Math.floor(this.#window - this.#recent))
  }

  get isActive(): boolean {
    return this.#running + this.#ended > 0
  }

  start(): void {
    this.#running += 1
    this.#recent += 1
  }

  /** `isResponsive`: the event loop has not stalled lately. */
  end(isResponsive: boolean): void {
    if (isResponsive && this.#isLimited) this.#window += 1
    this.#running -= 1
    this.#ended += 1
    this.#recent = Math.max(0, this.#recent - 1)
  }

  /** `stallMs` is 0 if the tick was on time. */
  tick(stallMs: number): void {
    const { periodMs, tickMs, doublingMs, maxDoublingMs } = paceLimits
    if (stallMs === 0 && this.#isLimited) this.#window *= 2 ** (tickMs / this.#doublingMs)
    if (stallMs > periodMs) {
      const blockers = Math.max(1, Math.min(this.#window, this.#running + this.#ended))
      this.#window = (blockers * periodMs) / stallMs
    }
    if (stallMs > 0) this.#doublingMs = Math.min(Math.max(doublingMs, 10 * stallMs), maxDoublingMs)
    // The steps that ended had their turn to block, so the last stall says less about the next ones.
    else if (this.#ended > 0) this.#doublingMs = Math.max(doublingMs, 0.9 * this.#doublingMs)
    this.#recent = Math.max(0, this.#recent - (this.#window * (tickMs + stallMs)) / periodMs)
    this.#ended = 0
  }

  /** A window that grew without being used would not protect against the next burst. */
  get #isLimited(): boolean {
    return this.#recent > this.#window / 2
  }
}

/** Measures the stalls of this process while steps are running, and keeps the pace of each lane. */
export class StartPacer {
  readonly #environment: Pick<Environment, 'nowMs' | 'schedule'>
  readonly #onTick: () => void
  readonly #lanes = new Map<string, StartWindow>()
  /** By lane: the jobs that were claimed with their start since the last tick. Their commits may still be in flight. */
  readonly #reserved = new Map<string, number>()
  /** Infinite while no step is running. */
  #tickAtMs = Number.POSITIVE_INFINITY
  #lastStallAtMs = Number.NEGATIVE_INFINITY

  /** `onTick`: allowances may have grown. */
  constructor(environment: Pick<Environment, 'nowMs' | 'schedule'>, onTick: () => void) {
    this.#environment = environment
    this.#onTick = onTick
  }

  allowance(lane: string): number {
    // During a stall, the window does not reflect it yet.
    return this.#isStalled ? 0 : this.#paceOf(lane).allowance
  }

  /** Returns whether a job may be claimed in the transaction that starts it. One transaction can start a thousand. */
  reserve(lane: string): boolean {
    const reserved = this.#reserved.get(lane) ?? 0
    if (reserved >= this.allowance(lane)) return false
    this.#reserved.set(lane, reserved + 1)
    this.#scheduleTick()
    return true
  }

  start(lane: string): void {
    this.#paceOf(lane).start()
    this.#reserved.delete(lane)
    this.#scheduleTick()
  }

  end(lane: string): void {
    const isRecent = this.#environment.nowMs() < this.#lastStallAtMs + paceLimits.periodMs
    this.#paceOf(lane).end(!this.#isStalled && !isRecent)
  }

  get #isStalled(): boolean {
    return this.#environment.nowMs() >= this.#tickAtMs + paceLimits.minStallMs
  }

  #paceOf(lane: string): StartWindow {
    const pace = this.#lanes.get(lane) ?? new StartWindow()
    this.#lanes.set(lane, pace)
    return pace
  }

  #scheduleTick(): void {
    if (Number.isFinite(this.#tickAtMs)) return
    this.#tickAtMs = this.#environment.nowMs() + paceLimits.tickMs
    this.#environment.schedule(paceLimits.tickMs, () => this.#tick())
  }

  #tick(): void {
    const nowMs = this.#environment.nowMs()
    const stallMs = this.#isStalled ? Math.min(nowMs - this.#tickAtMs, paceLimits.maxStallMs) : 0
    if (stallMs > 0) this.#lastStallAtMs = nowMs
    this.#tickAtMs = Number.POSITIVE_INFINITY
    this.#reserved.clear()
    for (const pace of this.#lanes.values()) {
      if (pace.isActive) pace.tick(stallMs)
      if (pace.isActive) this.#scheduleTick()
    }
    this.#onTick()
  }
}
