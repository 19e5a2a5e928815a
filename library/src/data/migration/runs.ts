/** [MG5] Decides whether the code can finish an open saga or job. Workflows are replayed instead (WF5). */
import type { Json } from '@synod/runtime/protocol'
import { adopt } from '../../runs/journal/adoption.ts'
import type { Saga } from '../../runs/journal/definition.ts'
import {
  copyJournal,
  isPassed,
  isTerminal,
  type Journal,
  outstanding,
  supports,
} from '../../runs/journal/journal.ts'
import { decodeJournal } from '../../runs/journal/journal-format.ts'
import { isRow } from '../model/actors/row.ts'
import { decodeRow } from '../model/actors/row-encoding.ts'

/** Undefined unless the value is the row of an unfinished run. */
export function openJournalIn(value: Json): Journal | undefined {
  const journal = isRow(value) ? decodeJournal(decodeRow(value).state as object) : undefined
  // A row that was written as a plain key can have any shape (AP37).
  return journal !== undefined && Array.isArray(journal?.steps) && !isTerminal(journal) ? journal : undefined
}

/** Why this code would park the run, now or at a later step. */
export function incompatibility({ specs }: Saga, stored: Journal): string | undefined {
  if (stored.workflow !== undefined) return 'it was started as a workflow'
  const journal = copyJournal(stored)
  adopt(journal, specs)
  const ahead =
    journal.failure === null ? journal.steps.filter(step => !isPassed(step)) : outstanding(journal)
  const unsupported = ahead.find(step => !supports(specs, journal, step))
  if (unsupported !== undefined)
    return `the code does not define the step ${unsupported.name} as the run recorded it`
  const irrevocable = journal.steps.find(
    ({ name, state, undo }) =>
      state === 'done' && undo !== undefined && specs.find(spec => spec.name === name)?.undo !== undo,
  )
  return irrevocable && `the code cannot compensate the step ${irrevocable.name} if the run fails`
}
