/** The part of a run's state machine that grants, extends and revokes leases. Pure. */

import { assert } from '@synod/runtime/protocol'
import { revokeOperations } from '../workflows/model/transitions.ts'
import { adopt } from './adoption.ts'
import type { Claim, RunEffects } from './events.ts'
import {
  allSteps,
  copyJournal,
  crashesOf,
  hasIncident,
  isTerminal,
  type Journal,
  type Lease,
  nextTask,
  outstanding,
  runLimits,
  stepNamed,
  supports,
  type Task,
} from './journal.ts'
import { ticketsOf } from './lanes.ts'
import { enforceMaxAttempts, resume, schedule } from './scheduling.ts'
import {
  beginAttempt,
  beginUndo,
  countLoss,
  endAttempt,
  endUndo,
  holdCompensations,
  increment,
  markInDoubt,
  park,
} from './step-transitions.ts'
import { issueUndoTickets } from './undo-tickets.ts'

/** A member cannot tell code that was removed from a worker that has stopped or is blocked, so the message names both (SG5). */
export const missingDefinition =
  'the deployed code does not define this step as the run recorded it, or its workers are down'

export function onClaim(stored: Journal, claim: Claim, out: RunEffects): boolean {
  if (!stored.isDue || stored.lease?.owner === claim.owner) return false
  const journal = copyJournal(stored)
  if (journal.lease !== null) revokeLease(journal, journal.lease, out)
  if (claim.hasOnFailure) journal.hasOnFailure = true
  if (!isTerminal(journal)) adopt(journal, claim.definition)
  if (journal.failure !== null) holdCompensations(journal, stored)
  enforceMaxAttempts(journal)
  for (const step of outstanding(journal)) {
    if (supports(claim.definition, journal, step)) {
      if (step.parked !== 'definition') continue
      // [SG8] Its crashes still count: they may be why it had no worker.
      delete step.parked
      delete step.error
    } else if (claim.isLastResort === true && step.parked === undefined) {
      park(journal, step, 'definition', missingDefinition)
    }
  }
  issueUndoTickets(journal, out)
  const task = nextTask(journal)
  if (task?.steps.some(name => !supports(claim.definition, journal, stepNamed(journal, name)))) return false
  if (task?.type === 'report' && journal.isReportDeferred && defersReport(journal, claim)) return false
  // [SG5] The timer must stay due, or a leader without the code would hide the run from a process that has it.
  const needsOtherCode =
    task === undefined && outstanding(journal).some(({ parked }) => parked === 'definition')
  if (needsOtherCode && stored.lease === null && claim.isLastResort !== true) return false
  Object.assign(stored, journal)
  if (isTerminal(stored)) schedule(stored, out)
  else resume(stored, out)
  if (task !== undefined && (claim.only === undefined || isSameTask(task, claim.only))) {
    grantLease(stored, claim, task, out)
  }
  return true
}

function isSameTask(task: Task, other: Task | null): boolean {
  return task.type === other?.type && task.steps[0] === other.steps[0]
}

/** Whether the report must wait for a process that has `onFailure` (SG33). */
function defersReport(journal: Journal, { definition, hasOnFailure, isLastResort }: Claim): boolean {
  if (hasOnFailure || !hasIncident(journal)) return false
  return definition.length === 0 || (journal.hasOnFailure === true && !isLastResort)
}

function grantLease(journal: Journal, claim: Claim, task: Task, out: RunEffects): void {
  assert(journal.lease === null, 'a lease is revoked before the next one is granted')
  const step = task.steps.length === 0 ? undefined : stepNamed(journal, task.steps[0])
  if (task.type === 'execute' && step?.kind === 'call') markInDoubt(step)
  if (task.type === 'execute' && step !== undefined && step.kind !== 'workflow')
    beginAttempt(step, claim.startedAtMs ?? out.wallMs)
  if (task.type === 'compensate')
    for (const name of task.steps) beginUndo(stepNamed(journal, name), out.wallMs)
  if (task.type === 'compensate' && step?.slot !== undefined) step.slot = 'running'
  const isProvisional =
    task.type === 'report'
      ? defersReport(journal, claim)
      : task.type === 'compensate' && step?.undo === 'call' && step.abandoned !== undefined
  journal.attempt += 1
  journal.lease = {
    owner: claim.owner,
    task,
    ...(isProvisional && { isProvisional }),
    ...(claim.leaseMs && { durationMs: claim.leaseMs }),
  }
  extendLease(journal, out)
}

export function extendLease(journal: Journal, out: RunEffects): true {
  journal.isDue = false
  out.setTimer('wake', journal.lease?.durationMs ?? runLimits.leaseMs, true)
  return true
}

/** [QU16, SG71] Undoes the first claim of a run. A queued job keeps its slot, unless it was cancelled meanwhile. */
export function onDecline(journal: Journal, { task }: Lease, out: RunEffects): true {
  const step = stepNamed(journal, task.steps[0])
  const slot = journal.failure === null && step.queue !== undefined ? 'admitted' : undefined
  Object.assign(step, { state: 'pending', times: undefined, slot })
  journal.lease = null
  return schedule(journal, out)
}

export function onRelease(journal: Journal, out: RunEffects): boolean {
  if (!journal.isDue || ticketsOf(journal).every(({ step }) => step.slot === undefined)) return false
  if (journal.lease !== null) revokeLease(journal, journal.lease, out)
  for (const step of allSteps(journal)) if (step.slot === 'admitted') delete step.slot
  return schedule(journal, out)
}

/** The crash is recorded, because the step may have caused it (SG8). */
function revokeLease(
  journal: Journal,
  { task: { type, steps }, isProvisional }: Lease,
  out: RunEffects,
): void {
  assert(journal.isDue, 'only an expired lease is revoked')
  journal.lease = null
  // An overdue attempt has left the quarantine, so another step may have caused the crash (SG55).
  const overdue = allSteps(journal).filter(({ isOverdue }) => isOverdue)
  for (const step of overdue) {
    increment(step, 'timeouts')
    for (const one of [step, ...steps.map(name => stepNamed(journal, name))]) delete one.crashes
  }
  const hasOperationFailed = revokeOperations(journal, out)
  for (const name of steps) endAttempt(stepNamed(journal, name), out.wallMs)
  for (const name of steps) endUndo(stepNamed(journal, name), out.wallMs)
  if (type === 'report' && !isProvisional) journal.reportAttemptsLeft -= 1
  for (const step of outstanding(journal).filter(({ name }) => steps.includes(name))) {
    const isCall = type !== 'evaluate' && (type === 'execute' ? step.kind : step.undo) === 'call'
    const counter = type === 'execute' ? 'failures' : 'undoFailures'
    const hasFailed = countLoss(step, isCall ? counter : undefined, overdue.includes(step))
    const crashes = crashesOf(journal, step)
    if (crashes < runLimits.maxCrashes) continue
    // A retry of the workflow counts from the start.
    for (const operation of journal.workflow?.open ?? []) delete operation.crashes
    // A step without attempts fails as after an error. A workflow gets another lease to learn of such an operation.
    if (!hasFailed && !hasOperationFailed)
      park(journal, step, 'crashes', `${step.error} ${crashes} times in a row`)
  }
}
