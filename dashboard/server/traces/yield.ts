import { setImmediate } from 'node:timers/promises'

/** How long the process may work on one request before others get their turn. */
const turn_ms = 10

/** Returns a function that waits for other work of the process if the last wait was long ago. */
export function breather(): () => Promise<void> {
  let since = performance.now()
  return async () => {
    if (performance.now() - since < turn_ms) return
    await setImmediate()
    since = performance.now()
  }
}
