/** How a log that succeeds another one begins on a node, and how any log ends there (../replica/SPEC.md, RP12, RP14). */
import type { AnyActorType, KeyRange, Outbox, Rows } from '@synod/runtime/protocol'
import type { FormerLog, LogConfig } from './log.ts'

const configRow = 'config'
const endedRow = 'ended'
const allRows: KeyRange = { from: '', to: '~' }

/** An actor of a log that the host starts for its first message, `begin`. Its rows keep the configuration that it got. */
export function startedByMessage(type: AnyActorType): AnyActorType {
  return {
    ...type,
    start(start, rows, out) {
      const { group, after } = start.config as LogConfig
      const kept = rows.get(configRow)
      if (kept === undefined) out.save(configRow, { group, after })
      return type.start({ ...start, config: { ...start.config, ...(kept ?? {}) } }, rows, out)
    },
  }
}

/** The host starts the actors of a group's first log again each time, so a row tells them that it has ended. */
export function eraseLog(after: FormerLog | undefined, out: Outbox): void {
  out.erase(allRows)
  if (after === undefined) out.save(endedRow, true)
}

export function hasEnded(rows: Rows): boolean {
  return rows.get(endedRow) === true
}
