/** Warnings about how a program uses the library. */
import { printableLines } from '../text/printable.ts'

export type Warn = (code: string, message: string) => void

const maxRememberedCharacters = 500_000

/** Passes each distinct message to `warn` once. Messages can repeat after the memory limit is reached. */
export function deduplicated(warn: Warn): Warn {
  const shown = new Set<string>()
  let characters = 0
  return (code, message) => {
    if (shown.has(message)) return
    characters += message.length
    if (characters > maxRememberedCharacters) {
      shown.clear()
      characters = message.length
    }
    shown.add(message)
    warn(code, message)
  }
}

/** `process.emitWarning` is often silenced, and is lost if the process exits in the same tick. */
export function printWarning(code: string, message: string): void {
  // The console ignores only the first failed write to a closed pipe. The second would end the process.
  if (process.stderr.listenerCount('error') === 0) process.stderr.once('error', () => undefined)
  console.warn(`synod: [${code}] ${printableLines(message)}`)
}

/** Writes each distinct warning to standard error once. For code that has no access to a member's log. */
export const warnOnce: Warn = deduplicated(printWarning)
