/** Counts what an export leaves out, and warns of the work that an import of it would not continue. */

import type { GroupStates } from '@synod/cluster/backup/group-states.ts'
import { counted } from '@synod/cluster/text/format.ts'
import { isErasureKey, isPurgeNotice } from '@synod/library/data/erasure/model/marker-format.ts'
import { onceType } from '@synod/library/data/idempotency/model/once.ts'
import { actorIn, keyspace as actorKeyspace } from '@synod/library/data/model/actors/keys.ts'
import { isRow, treeIn } from '@synod/library/data/model/actors/row.ts'
import { jobsIn } from '@synod/library/runs/jobs/model/chunks.ts'
import { scheduleType } from '@synod/library/runs/jobs/model/rows.ts'
import { isDeletable } from '@synod/library/runs/journal/journal.ts'
import { bufferedSignals, decodeJournal } from '@synod/library/runs/journal/journal-format.ts'
import { queueRow, queueType } from '@synod/library/runs/queues/model/queue-actor.ts'
import { rowsIn } from './rows.ts'

/** `unfinishedSagas` includes jobs, so both kinds of unfinished runs are reported as one number. */
const nouns = {
  unfinishedWorkflows: 'unfinished run',
  unfinishedSagas: 'unfinished run',
  bufferedSignals: 'buffered signal',
  unfinishedErasures: 'unfinished erasure',
  failedRuns: 'failed run',
  completedRuns: 'completed run',
  idempotencyRecords: 'idempotency record',
  queues: 'queue',
  schedules: 'schedule',
  tokens: 'token',
} as const

type Kind = keyof typeof nouns
/** Has no zeros. */
export type Omitted = Partial<Record<Kind, number>>

const maxNamedTypes = 10

export function findOmissions(
  copies: GroupStates,
  hasActors: boolean,
): { omitted: Omitted; warnings: string[] } {
  const omitted: Omitted = {}
  const types = new Set<string>()
  const add = (kind: Kind, count = 1): void => {
    if (count > 0) omitted[kind] = (omitted[kind] ?? 0) + count
  }
  const addRow = (kind: Kind, type: string): void => {
    add(kind)
    if ((kind === 'unfinishedWorkflows' || kind === 'unfinishedSagas') && types.size <= maxNamedTypes)
      types.add(type)
  }
  for (const { key, value } of rowsIn(copies, hasActors ? [actorKeyspace] : [])) {
    const type = actorIn(key)?.type
    if (type === undefined || !isRow(value)) continue
    const kind = kindOf(key, type, treeIn(value))
    if (kind === undefined) add('bufferedSignals', bufferedSignals(treeIn(value))?.length ?? 0)
    else addRow(kind, type)
    for (const { start, completion } of jobsIn(key, value))
      addRow(completion === undefined ? 'unfinishedSagas' : 'completedRuns', start.type)
  }
  add('tokens', copies.begin.tokens?.tokens.length ?? 0)
  return { omitted, warnings: warningsOf(omitted, [...types].sort().fill('…', maxNamedTypes)) }
}

function kindOf(key: string, type: string, state: object): Kind | undefined {
  if (isErasureKey(key)) return isPurgeNotice(key) ? undefined : 'unfinishedErasures'
  if (type === onceType) return 'idempotencyRecords'
  if (type === queueType) return key.startsWith(queueRow('')) ? 'queues' : undefined
  if (type === scheduleType) return 'schedules'
  const journal = decodeJournal(state)
  if (journal === undefined) return undefined
  // A row that was written as a plain key can have any shape (AP37).
  if (!Array.isArray(journal?.steps)) return 'unfinishedSagas'
  if (isDeletable(journal)) return journal.failure === null ? 'completedRuns' : 'failedRuns'
  return journal.workflow === undefined ? 'unfinishedSagas' : 'unfinishedWorkflows'
}

function warningsOf(omitted: Omitted, types: readonly string[]): string[] {
  const runs = describeOmitted(omitted, ['unfinishedWorkflows', 'unfinishedSagas'])
  const signals = describeOmitted(omitted, ['bufferedSignals'])
  const erasures = describeOmitted(omitted, ['unfinishedErasures'])
  return [
    runs &&
      `the export omits ${runs} (${types.join(', ')}). After an import, running, waiting and queued runs neither continue nor compensate: let them finish first, or restore a backup instead`,
    signals && `the export omits ${signals} for runs that have not started: send each again after an import`,
    erasures &&
      `the export omits ${erasures}, but has the rows that are not erased yet: import it with --exclude-tenants`,
  ].filter(warning => warning !== '')
}

/** Empty if nothing of these kinds is omitted. */
export function describeOmitted(omitted: Omitted, kinds = Object.keys(nouns) as Kind[]): string {
  const totals = new Map<string, number>()
  for (const kind of kinds)
    if (omitted[kind]) totals.set(nouns[kind], (totals.get(nouns[kind]) ?? 0) + omitted[kind])
  return Array.from(totals, ([noun, count]) => counted(count, noun)).join(', ')
}
