/** [ND90] Copies warnings and errors to standard error. All members and clients of a process share one printer. */
import { createHash } from 'node:crypto'
import { clearInterval, setInterval } from 'node:timers'
import { entryText, type Secrets } from './entry-text.ts'
import type { Log } from './log.ts'
import { LogOutput } from './log-output.ts'
import { RepeatLimiter } from './repeat-limiter.ts'

const intervalMs = 60_000
const maxEntryLength = 4_000

/** Exists only while messages are remembered, so a healthy process has no extra timer, listener or descriptor. */
let printer: Printer | undefined

class Printer {
  // `process.stderr` would raise an error on a closed pipe, and would lose its buffer in `process.exit`.
  readonly #output = new LogOutput(2)
  readonly #limiter = new RepeatLimiter(text => this.#write(text))
  readonly #timer = setInterval(() => this.#endInterval(), intervalMs).unref()

  constructor() {
    process.on('exit', flushStandardError)
  }

  print(identity: string, text: string): void {
    const key = createHash('sha256').update(identity).digest('base64')
    // A slice alone would keep the whole string in memory.
    const shown = text.length > maxEntryLength ? structuredClone(`${text.slice(0, maxEntryLength)}...`) : text
    this.#limiter.add(key, shown)
  }

  close(): void {
    this.#limiter.endInterval()
    clearInterval(this.#timer)
    process.off('exit', flushStandardError)
    this.#output.close()
  }

  #endInterval(): void {
    this.#limiter.endInterval()
    if (this.#limiter.isEmpty) flushStandardError()
  }

  #write(text: string): void {
    this.#output.write(`${text}\n`)
    const gap = this.#output.takeGap()
    if (gap !== undefined)
      this.#output.write(`synod: ${gap.lines} earlier entries could not be printed (${gap.why})\n`)
  }
}

/** Writes every entry to `log`, and prints warnings, errors and entries with `isNotice` while `isEnabled` returns true. */
export function withStandardError(
  log: Log,
  node: string,
  isEnabled: () => boolean,
  secrets: Secrets = [],
): Log {
  return (level, message, { isNotice, ...fields } = {}) => {
    log(level, message, fields)
    if (level === 'debug' || (level === 'info' && isNotice !== true) || !isEnabled()) return
    // These counters change with each repetition.
    const identity = entryText(
      node,
      level,
      message,
      { ...fields, count: undefined, restarts: undefined },
      secrets,
    )
    printer ??= new Printer()
    printer.print(identity, entryText(node, level, message, fields, secrets))
  }
}

/** Prints the pending counts of repetitions, and releases the printer until the next warning. */
export function flushStandardError(): void {
  printer?.close()
  printer = undefined
}
