/** Structured logs: JSON lines on standard output or in a file. Callers log named fields, and so no secrets. */

import pino from 'pino'
import { printableLines } from '../../text/printable.ts'
import { counter, type Metric } from '../metrics/metric.ts'
import type { LogOutput } from './log-output.ts'

export type Level = 'debug' | 'info' | 'warn' | 'error' | 'fatal'
export type Log = (level: Level, message: string, fields?: Readonly<Record<string, unknown>>) => void

/** Never throws. */
export function logTo(output: LogOutput, base: Readonly<Record<string, unknown>>): Log {
  const logger = pino(
    { base, timestamp: pino.stdTimeFunctions.isoTime, hooks: { streamWrite: printableLines } },
    output,
  )
  return (level, message, fields = {}) => {
    logger[level](fields, message)
    const gap = output.takeGap()
    if (gap !== undefined) logger.warn(gap, 'some earlier log lines could not be written')
  }
}

export function logMetrics(output: LogOutput): readonly Metric[] {
  return [counter('synod_log_lines_lost_total', 'Log lines that could not be written', output.lost)]
}
