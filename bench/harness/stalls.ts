/** Measures the longest stall of this process's event loop. */
import { monitorEventLoopDelay } from 'node:perf_hooks'
import { setTimeout as sleep } from 'node:timers/promises'

const resolutionMs = 1
const delays = monitorEventLoopDelay({ resolution: resolutionMs })

export async function startStallMonitor(): Promise<void> {
  delays.reset()
  delays.enable()
  // The monitor records the time between two of its ticks, so it misses a stall before the first.
  await sleep(2 * resolutionMs)
}

/** Resolves to the longest stall since the start, in milliseconds. */
export async function stopStallMonitor(): Promise<number> {
  await sleep(2 * resolutionMs)
  delays.disable()
  return delays.max / 1e6
}
