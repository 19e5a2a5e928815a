/** What a journal waits for: a worker in a lane (SG41), or a slot in a queue. Pure. */
import {
  actionFor,
  allSteps,
  hasUndoTicket,
  isCompensated,
  isRunnable,
  type Journal,
  nextTask,
  outstanding,
  type StepRecord,
  type StepSpec,
  sharesQueueKey,
  stepNamed,
  type Task,
  type Ticket,
  usesQueue,
} from './journal.ts'

/** Starts with the run type and a space. Undefined if the task needs the code of several steps, or of none. */
export function laneName(
  type: string,
  action: Task['type'],
  { name, kind, undo }: StepSpec,
): string | undefined {
  if (kind === 'workflow') return `${type} workflow`
  if (kind === 'wait' || (action !== 'execute' && !(action === 'compensate' && undo === 'call')))
    return undefined
  return `${type} ${action} ${kind} ${encodeURIComponent(name.toWellFormed())}`
}

/** The code that a lane with its version needs. A workflow has no `step`. */
export function codeOf(lane: string): { type: string; step: string | undefined; version: number } {
  const [name = '', version] = lane.split('@')
  const [type = '', , , step] = name.split(' ')
  return { type, step: step && decodeURIComponent(step), version: Number(version) }
}

/** The same for a message, without the type. */
export function codeText(lane: string): string {
  const { step, version } = codeOf(lane)
  return step === undefined ? `version ${version}` : `the step "${step}"`
}

export interface Readiness {
  readonly lane: string
  /** [WF5] The lowest version of the code that can run it. */
  readonly version: number
  readonly step: StepRecord
}

/** Undefined unless the run is ready. */
export function readinessOf(type: string, journal: Journal): Readiness | undefined {
  if (!journal.isDue || journal.lease !== null || !journal.hasStepList) return undefined
  const task = nextTask(journal)
  if (task === undefined || task.steps.length === 0) return undefined
  const step =
    journal.workflow === undefined ? stepNamed(journal, task.steps[0]) : (journal.steps[0] as StepRecord)
  const lane = laneName(type, task.type, step)
  return lane === undefined ? undefined : { lane, version: step.version ?? 0, step }
}

/** When the latest attempt at the step's next action ended, in Unix milliseconds. Undefined until the first one has ended. */
export function lastAttemptEndMs(journal: Journal, step: StepRecord): number | undefined {
  const times = actionFor(journal, step) === 'execute' ? step.times : step.undoTimes
  return times?.at(times.length % 2 === 0 ? -1 : -2)
}

/** Whether a ready run needs its worker to repeat an attempt. */
export function isReadyForRetry(journal: Journal): boolean {
  const calls = journal.workflow?.open.filter(({ kind }) => kind === 'call') ?? []
  return [stepNamed(journal, nextTask(journal)?.steps[0]), ...calls].some(
    step => isRunnable(step) && lastAttemptEndMs(journal, step) !== undefined,
  )
}

export interface QueuedStep {
  readonly step: StepRecord
  readonly ticket: Ticket
  /** [QU5] `paused`: it waits for a retry, or is parked. */
  readonly status: 'waiting' | 'admitted' | 'running' | 'paused'
}

export function ticketsOf(journal: Journal): QueuedStep[] {
  const tickets: QueuedStep[] = []
  for (const step of allSteps(journal)) {
    if (step.queue === undefined || step.queuedAt === undefined) continue
    // A stored step can have a slot although its compensation has ended.
    if (isCompensated(step)) continue
    const status = step.slot ?? statusWithoutSlot(journal, step)
    if (status !== undefined) tickets.push({ step, ticket: step.queue, status })
  }
  return tickets
}

/** The lane, with its version, in which a waiting step will be ready once it has a slot. */
export function laneAfterAdmission(type: string, journal: Journal, step: StepRecord): string {
  const code = journal.workflow === undefined ? step : (journal.steps[0] as StepRecord)
  return `${laneName(type, actionFor(journal, step), code)}@${code.version ?? 0}`
}

/** A step that waits in a queue, and the lane in which it needs a worker. */
export interface AwaitedLane {
  readonly step: string
  readonly queue: string
  readonly lane: string
}

export function awaitedLanes(type: string, journal: Journal): AwaitedLane[] {
  return ticketsOf(journal).flatMap(({ step, ticket, status }) =>
    status === 'waiting'
      ? { step: step.name, queue: ticket.name, lane: laneAfterAdmission(type, journal, step) }
      : [],
  )
}

/** A paused call in doubt must not block the compensations of its own run (QU9). */
function yieldsKey(journal: Journal, step: StepRecord): boolean {
  return journal.steps.some(other => hasUndoTicket(journal, other) && sharesQueueKey(step, other))
}

function statusWithoutSlot(journal: Journal, step: StepRecord): 'waiting' | 'paused' | undefined {
  if (journal.steps.includes(step)) {
    if (!outstanding(journal).includes(step) || !usesQueue(journal, step)) return undefined
    if (!isRunnable(step) && yieldsKey(journal, step)) return undefined
  } else if (journal.failure !== null) return undefined
  else if (journal.steps[0]?.parked !== undefined) return 'paused'
  return isRunnable(step) ? 'waiting' : 'paused'
}
