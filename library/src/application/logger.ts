/** [AP94] Copies the log of a member to the application's logger. */

import * as is from '@synod/cluster/config/option-rules.ts'
import { deduplicated, printWarning, type Warn } from '@synod/cluster/config/warnings.ts'
import type { Log } from '@synod/cluster/node/logging/log.ts'
import { printableLines } from '@synod/cluster/text/printable.ts'
import { messageOf } from '../runs/journal/errors.ts'

/** A logger such as winston or `console`, whose methods receive `(message, fields)`. */
export interface Logger {
  /** Receives routine events, such as startup and elections. */
  info(message: string, fields: Record<string, unknown>): unknown
  /** Receives warnings, such as a failed step of a run. */
  warn(message: string, fields: Record<string, unknown>): unknown
  /** Receives errors, such as a parked run. */
  error(message: string, fields: Record<string, unknown>): unknown
}

/** A logger in the style of pino, recognized by `child` and `fatal`. Its methods receive `(fields, message)`. */
export interface PinoLogger {
  /** As in `Logger`. */
  info(fields: object, message: string): unknown
  /** As in `Logger`. */
  warn(fields: object, message: string): unknown
  /** As in `Logger`. */
  error(fields: object, message: string): unknown
  /** Receives unrecoverable errors. */
  fatal(fields: object, message: string): unknown
  /** Only identifies this style of logger. */
  readonly child: unknown
}

type AnyLogger = Logger | PinoLogger

export const loggerRule = is.withMethods(
  'an object with the methods info, warn and error, like pino, winston or console',
  'info',
  'warn',
  'error',
)

/** A winston logger with custom levels can have both methods, too. */
function isPino(logger: AnyLogger): logger is PinoLogger {
  return 'child' in logger && 'fatal' in logger && !('transports' in logger)
}

/** Writes to `log` and to the current logger. The first failure of each logger is reported in `log`. */
export function withLogger(log: Log, node: string, current: () => AnyLogger | undefined): Log {
  let failed: AnyLogger | undefined
  return (level, message, fields) => {
    log(level, message, fields)
    const logger = current()
    if (logger === undefined || level === 'debug') return
    const all = { component: 'synod', node, ...printableFields(fields) }
    const text = printableLines(message)
    const write = async (): Promise<unknown> =>
      isPino(logger) ? logger[level](all, text) : logger[level === 'fatal' ? 'error' : level](text, all)
    write().catch((error: unknown) => {
      if (failed !== logger) log('warn', `the application's logger failed: ${messageOf(error)}`)
      failed = logger
    })
  }
}

/** [ND60] Loggers that write JSON escape only C0 controls. */
function printableFields(fields: Readonly<Record<string, unknown>> = {}): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [
      name,
      typeof value === 'string' ? printableLines(value) : value,
    ]),
  )
}

/** Writes each warning once, to the log and, unless the application has a logger, to standard error. */
export function warningsTo(log: Log, hasLogger: () => boolean): Warn {
  return deduplicated((code, message) => {
    log('warn', message, { code })
    if (!hasLogger()) printWarning(code, message)
  })
}
