import { setImmediate } from 'node:timers/promises'

const maxBlockingMs = 10

/** Returns a function that yields to the event loop if it has not done so for `maxBlockingMs`. */
export function createYielder(): () => Promise<void> {
  let since = performance.now()
  return async () => {
    if (performance.now() - since < maxBlockingMs) return
    await setImmediate()
    since = performance.now()
  }
}
