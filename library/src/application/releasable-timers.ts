/** The `Environment` of a real process. */
import { monotonicMs } from '@synod/runtime/host'
import { ChurnMap } from '@synod/runtime/protocol'
import { nanoid } from 'nanoid'
import type { Environment, EventLoop } from '../data/model/environment.ts'

/** [CN9, AP118] Released timers still fire, so that background loops end, but they do not keep the process alive. */
export function releasableTimers<System extends Environment>(
  system: System,
): { readonly environment: System; releaseTimers(): void } {
  const timers = new ChurnMap<NodeJS.Timeout, true>()
  let isReleased = false
  const schedule = (ms: number, run: () => void): (() => void) => {
    const fire = (): void => {
      timers.delete(timer)
      run()
    }
    const timer = setTimeout(fire, Math.min(ms, 2 ** 31 - 1))
    if (isReleased) timer.unref()
    timers.set(timer, true)
    return () => {
      timers.delete(timer)
      clearTimeout(timer)
    }
  }
  return {
    environment: { ...system, schedule, sleep: ms => new Promise(resolve => schedule(ms, resolve)) },
    releaseTimers(): void {
      isReleased = true
      for (const timer of timers.keys()) timer.unref()
    },
  }
}

/** The real clock, timers and randomness. */
export const environment: Environment & EventLoop = {
  defer: run => void setImmediate(run),
  nowMs: monotonicMs,
  sleep: ms => new Promise(done => setTimeout(done, ms)),
  schedule(ms, run) {
    const timer = setTimeout(run, Math.min(ms, 2 ** 31 - 1))
    return () => clearTimeout(timer)
  },
  random: Math.random,
  unique: () => nanoid(),
}
