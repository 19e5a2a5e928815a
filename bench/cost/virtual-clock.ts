/**
 * Replaces the timers and clocks of a measured process. Under valgrind, a real clock would fire heartbeats and
 * checkpoints at other points in each run, and far more often per operation than at full speed.
 */
import { syncBuiltinESMExports } from 'node:module'
import promises from 'node:timers/promises'

let nowMs = 0
const timers = new Set<Timer>()

class Timer {
  readonly #callback: () => void
  readonly #delayMs: number
  readonly #repeats: boolean
  atMs = 0

  constructor(callback: () => void, delayMs: number, repeats: boolean) {
    this.#callback = callback
    this.#delayMs = Math.max(1, delayMs)
    this.#repeats = repeats
    this.refresh()
  }

  ring(): void {
    if (this.#repeats) this.refresh()
    else timers.delete(this)
    this.#callback()
  }

  refresh(): this {
    this.atMs = nowMs + this.#delayMs
    timers.add(this)
    return this
  }

  ref(): this {
    return this
  }

  unref(): this {
    return this
  }
}

const starter =
  (repeats: boolean) =>
  (callback: (...args: unknown[]) => void, delayMs = 0, ...args: unknown[]): Timer =>
    new Timer(() => callback(...args), delayMs, repeats)

/** `originMs`: the date at which the clock starts. */
export function installVirtualClock(originMs: number): void {
  const clear = (timer: Timer): boolean => timers.delete(timer)
  const [setTimeout, setInterval] = [starter(false), starter(true)]
  Object.assign(globalThis, { setTimeout, setInterval, clearTimeout: clear, clearInterval: clear })
  const sleep = (delayMs: number, value: unknown, { signal }: { signal?: AbortSignal } = {}) =>
    new Promise((resolve, reject) => {
      signal?.throwIfAborted()
      const abort = (): void => reject(signal?.reason)
      signal?.addEventListener('abort', abort)
      setTimeout(() => resolve(signal?.removeEventListener('abort', abort) ?? value), delayMs)
    })
  Object.assign(promises, { setTimeout: sleep })
  syncBuiltinESMExports()
  performance.now = () => nowMs
  Date.now = () => originMs + Math.floor(nowMs)
  process.hrtime.bigint = () => BigInt(Math.round(nowMs * 1e6))
  process.uptime = () => nowMs / 1_000
}

export function nextTimerMs(): number {
  let atMs = Number.POSITIVE_INFINITY
  for (const timer of timers) atMs = Math.min(atMs, timer.atMs)
  return atMs
}

export function advanceTo(atMs: number): void {
  nowMs = atMs
  for (const timer of timers) if (timer.atMs <= atMs) timer.ring()
}
