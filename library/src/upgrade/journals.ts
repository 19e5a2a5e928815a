/** [SG17] Brings the journals that releases before 0.8.0 have stored to the current schema. The row changes with its next write. */
import type { TreeRow } from '../data/model/actors/row.ts'
import type { StoredJournal } from '../runs/journal/journal-format.ts'

/** The newest `form` that 0.7.0 gave the row of a journal. A leader of 0.8.0 requires it in a poll (SG53). */
export const lastJournalForm = 4

/** [SG53] Up to 0.7.0, the forms 2 to 4 hid a journal from older workers. They have the same schema as form 1. */
export function internalFormOf({ form = 1, state }: TreeRow): number {
  return form <= lastJournalForm && '$saga' in (state as object) ? 1 : form
}

/** Returns `journal` itself if it needs no change. The row may hold any JSON value (AP37). */
export function upgradeJournal(journal: StoredJournal): StoredJournal {
  const atMs = journal?.startAtMs
  // Up to 0.5.0, a start date was set or moved without `notBefore`, which a restart needs (JB20).
  return typeof atMs !== 'number' || journal.notBefore?.atMs === atMs
    ? journal
    : { ...journal, notBefore: { ...journal.notBefore, atMs } }
}
