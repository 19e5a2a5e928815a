/** Keeps the large arguments of an open workflow in a collection, so that its commits do not rewrite them (SG48, SG49). Pure. */
import { heapSizeOf } from '@synod/actors'
import type { Json } from '@synod/runtime/protocol'
import type { Collection } from '../../../data/collections/model/collection.ts'
import { collectionLimits, jsonBytes } from '../../../data/collections/model/format.ts'
import { storedSizeOf } from '../../../data/model/values/tags.ts'
import { digestOf } from '../../journal/digest.ts'
import type { RunEvent } from '../../journal/events.ts'
import { isTerminal, type Journal } from '../../journal/journal.ts'
import type { StoredJournal } from '../../journal/journal-format.ts'
import { workflowLimits } from './state.ts'

/** A run that ends within the next commit would save nothing. */
const commitsBeforeMove = 2

export function setArgs(journal: Journal, args: Json): void {
  const { workflow } = journal
  journal.args = args
  if (workflow === undefined) return
  workflow.movedArgs &&= undefined
  if (storedSizeOf(args) > workflowLimits.inlineArgsBytes) workflow.mayMoveArgs = true
  else workflow.mayMoveArgs &&= undefined
}

/** Call it after `events` have applied. Only the worker of a run moves its arguments, because it already has a copy. */
export function moveArgs(journal: StoredJournal, events: readonly RunEvent[], input: Collection<Json>): void {
  const { workflow, args, revision } = journal
  if (!workflow?.mayMoveArgs || workflow.movedArgs !== undefined) return
  if (revision < commitsBeforeMove || isTerminal(journal)) return
  if (!events.some(({ type }) => type === 'advance' || type === 'renew' || type === 'compensated')) return
  const actions = events.flatMap(event => (event.type === 'advance' ? event.actions : []))
  if (actions.some(({ type }) => type === 'continue')) return
  // The entries of the batch count towards the same limits (CO9).
  const appended = actions.reduce((sum, action) => sum + ('bytes' in action ? action.bytes : 0), 0)
  if (appended + jsonBytes(args) > collectionLimits.entryBytes) return
  input.clear()
  input.append(args)
  workflow.movedArgs = { digest: digestOf(args), heapBytes: heapSizeOf(args) }
  journal.args = null
}

/** Returns the arguments to the row of a run that has ended, because no further commit rewrites it (SG49). */
export function restoreArgs(journal: Journal, args: Json): void {
  const moved = journal.workflow?.movedArgs
  if (moved !== undefined && isTerminal(journal) && moved.digest === digestOf(args)) setArgs(journal, args)
}

/** Whether this copy of a journal needs the arguments from its collection. */
export function lacksArgs({ workflow, args }: Journal): boolean {
  return workflow?.movedArgs !== undefined && args === null
}

/** Completes a journal from another copy, if that has the same arguments. The result must not be stored. */
export function withArgsFrom(journal: StoredJournal, source: StoredJournal | undefined): StoredJournal {
  if (!lacksArgs(journal) || source === undefined || source.args === null) return journal
  const digest = source.workflow?.movedArgs?.digest ?? digestOf(source.args)
  return digest === journal.workflow?.movedArgs?.digest ? { ...journal, args: source.args } : journal
}
