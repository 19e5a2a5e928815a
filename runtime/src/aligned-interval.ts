import { alignedDelayMs } from './aligned-delay.ts'

export type AlignedInterval = { stop(): void }

/** Like `setInterval`, but with `alignedDelayMs`. Only with `ref` does it keep the process alive. */
export function alignedInterval(run: () => void, intervalMs: number, { ref = false } = {}): AlignedInterval {
  const tick = (): void => {
    timer = schedule(alignedDelayMs(intervalMs, Date.now()))
    run()
  }
  const schedule = (delayMs: number): NodeJS.Timeout => setTimeout(tick, delayMs)[ref ? 'ref' : 'unref']()
  let timer = schedule(intervalMs)
  return { stop: () => clearTimeout(timer) }
}
