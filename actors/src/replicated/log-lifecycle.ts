/** Starts a log after a reconfiguration, and erases a log that has ended (../replica/SPEC.md, RP12, RP14). */
import type { AnyActorType, KeyRange, Outbox, Rows } from '@synod/runtime/protocol'
import type { FormerLog, LogConfig } from './log.ts'

const configRow = 'config'
const endedRow = 'ended'
const allRows: KeyRange = { from: '', to: '~' }

/** A log actor that the host activates for its first message, `begin`. It stores that message's configuration. */
export function startedByMessage(type: AnyActorType): AnyActorType {
  return {
    ...type,
    start(start, rows, out) {
      const { group, after } = start.config as LogConfig
      const stored = rows.get(configRow)
      if (stored === undefined) out.save(configRow, { group, after })
      return type.start({ ...start, config: { ...start.config, ...(stored ?? {}) } }, rows, out)
    },
  }
}

/** The host always starts the actors of a group's first log, so a row marks that log as ended. */
export function eraseLog(after: FormerLog | undefined, out: Outbox): void {
  out.erase(allRows)
  if (after === undefined) out.save(endedRow, true)
}

export function hasEnded(rows: Rows): boolean {
  return rows.get(endedRow) === true
}
