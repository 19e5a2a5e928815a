/** [WF22] Completes the state of a workflow that release 0.4.0 has written, alone or beside later workers. */
import type { StoredJournal } from '../runs/journal/journal-format.ts'
import type { WorkflowState } from '../runs/workflows/model/state.ts'

/** Returns `journal` itself if it needs no change. The row may hold any JSON value (AP37). */
export function upgradeWorkflow(journal: StoredJournal): StoredJournal {
  const { workflow, restarts } = journal
  if (!workflow) return journal
  const changes: Partial<WorkflowState> = {}
  // 0.4.0 ran past background bugs and a changed `ctx.now()`, including those that follow its last entry.
  if (workflow.beganMs !== undefined && workflow.checkedFrom === undefined)
    changes.checkedFrom = workflow.length + 1
  // A restart below cluster version 5 wrote no record, and a client of 0.4.0 left that of an earlier restart.
  const isRestarted = workflow.start > 0 || workflow.restart !== undefined
  if (isRestarted && restarts !== undefined && workflow.restart?.restarts !== restarts)
    changes.restart = { restarts }
  // Up to 0.7.0, `continueAs` cleared the history without this position in it.
  if (workflow.epoch > 0 && workflow.argsChangedAt !== undefined) changes.argsChangedAt = undefined
  return Object.keys(changes).length === 0 ? journal : { ...journal, workflow: { ...workflow, ...changes } }
}
