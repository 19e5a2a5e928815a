/** The code that the saga models check, and planted bugs that wrap it. */
import type { RunEffects, RunEvent } from '../../../library/src/runs/journal/events.ts'
import { isTerminal, type Journal, outstanding } from '../../../library/src/runs/journal/journal.ts'
import { journalActor } from '../../../library/src/runs/journal/journal-actor.ts'
import { decodeJournal } from '../../../library/src/runs/journal/journal-format.ts'
import { transition } from '../../../library/src/runs/journal/transitions.ts'

export interface Implementation {
  readonly transition: typeof transition
  /** A client repeats its request. */
  repeatStart(journal: Journal, args: number, out: RunEffects): Journal
  /** The service forgets a key when it compensates it. */
  readonly forgetsKeys?: true
}

// A repeated start that used the settings or a timer would throw, and fail the search.
const { start } = journalActor('orders', {} as never).definition.on as unknown as {
  start(state: object, request: object, context: object): void
}

export const correct: Implementation = {
  transition,
  repeatStart(journal, args) {
    const state = { $saga: journal }
    try {
      start(state, { args }, { key: 'order' })
    } catch (error) {
      if (args === journal.args || !String(error).includes('other arguments')) throw error
    }
    return decodeJournal(state) as Journal
  },
}

/** Changes the journal, or replaces the event, before each transition. */
function before(change: (journal: Journal, event: RunEvent) => RunEvent): Partial<Implementation> {
  return { transition: (journal, event, out) => transition(journal, change(journal, event), out) }
}

/** Runs after each accepted event. */
function after(
  change: (journal: Journal, event: RunEvent, out: RunEffects) => void,
): Partial<Implementation> {
  return {
    transition(journal, event, out) {
      const isAccepted = transition(journal, event, out)
      if (isAccepted) change(journal, event, out)
      return isAccepted
    },
  }
}

function keepsSlot(type: RunEvent['type']): Partial<Implementation> {
  return {
    transition(journal, event, out) {
      const slots = journal.steps.map(({ slot }) => slot)
      const isAccepted = transition(journal, event, out)
      for (const [at, step] of journal.steps.entries())
        if (event.type === type && slots[at]) step.slot ??= slots[at]
      return isAccepted
    },
  }
}

export const sagaBugs: Readonly<Record<string, Partial<Implementation>>> = {
  noFencing: before(({ lease, attempt }, event) =>
    event.type === 'rejected' && lease?.task.type === 'execute'
      ? { ...event, owner: lease.owner, attempt }
      : event,
  ),
  attemptNotChecked: before(({ lease, attempt }, event) =>
    event.type === 'succeeded' && lease?.task.type === 'execute' ? { ...event, attempt } : event,
  ),
  argumentsReplaced: {
    repeatStart: (journal, args) => (journal.failure === null ? journal : { ...journal, args }),
  },
  lateFailureRevives: {
    transition(journal, event, out) {
      if (event.type !== 'rejected' || !isTerminal(journal)) return transition(journal, event, out)
      journal.failure ??= { step: '', message: event.message, cause: 'rejected' }
      return true
    },
  },
  unstorableRepeated: before(({ lease }, event) =>
    event.type === 'succeeded' && event.resultError !== undefined
      ? { ...event, type: 'failed', steps: lease?.task.steps ?? [], kind: 'error', message: '', backoffMs: 1 }
      : event,
  ),
  renewalIgnored: {
    transition: (journal, event, out) => event.type === 'renew' || transition(journal, event, out),
  },
  repeatEndsLease: {
    repeatStart: journal => (journal.lease === null ? journal : { ...journal, isDue: true }),
  },
  deadlineEndsLease: after((journal, { type }) => {
    if (type === 'deadline') journal.isDue = true
  }),
  stepsByPosition: after((journal, event) => {
    if (event.type !== 'claim' || journal.lease?.task.type !== 'execute') return
    journal.steps = journal.steps.map((step, at) => ({ ...step, ...event.definition[at] }))
    journal.lease = {
      owner: event.owner,
      task: { type: 'execute', steps: outstanding(journal).map(({ name }) => name) },
    }
  }),
  crashesNotCounted: after(({ steps }) => {
    for (const step of steps) delete step.crashes
  }),
  compensationBlocks: after(journal => {
    const [first, ...others] = outstanding(journal)
    if (first?.undoFailures === undefined) return
    for (const step of others) Object.assign(step, { backoffMs: first.backoffMs, parked: first.parked })
  }),
  failureNotReported: after(journal => {
    journal.reportAttemptsLeft = 0
  }),
  blindRefund: after(({ steps, failure }) => {
    for (const step of steps) if (failure !== null && step.state === 'inDoubt') step.state = 'done'
  }),
  timerLost: after((_journal, { type }, out) => {
    if (type === 'failed') out.cancelTimer('wake')
  }),
  rejectedClaimCounts: before((journal, event) => {
    if (event.type === 'claim') journal.attempt += 1
    return event
  }),
  serviceForgetsKey: { forgetsKeys: true },
  eraseActsAsOperator: before((_journal, event) =>
    event.type === 'cancel' ? { ...event, isAutomatic: false } : event,
  ),
  irreversibleDropped: after(({ steps }, event) => {
    if (event.type !== 'claim') return
    for (const step of steps)
      step.irreversible = event.definition.find(({ name }) => name === step.name)?.irreversible
  }),
  retiredStepReturns: before((journal, event) => {
    if (event.type === 'claim') delete journal.retiredSteps
    return event
  }),
  irreversibleNotAdopted: before((_journal, event) =>
    event.type === 'claim'
      ? { ...event, definition: event.definition.map(spec => ({ ...spec, irreversible: false })) }
      : event,
  ),
  compensationNotHeld: after(({ steps }) => {
    for (const step of steps) if (step.parked === 'error') delete step.parked
  }),
  missingDefinitionAllowsCancel: before((journal, event) => {
    const [step] = outstanding(journal)
    const isManual = event.type === 'cancel' && !event.isAutomatic
    if (isManual && journal.failure === null && step?.parked === 'definition') step.parked = 'error'
    return event
  }),
  reportedWithoutDefinition: before((_journal, event) =>
    event.type === 'claim' ? { ...event, hasOnFailure: true } : event,
  ),
  erasedBeforeReport: after(journal => {
    delete journal.hasOnFailure
  }),
  claimWithoutSlot: after((journal, event, out) => {
    const queuedAt = outstanding(journal)[0]?.queuedAt
    if (
      event.type === 'claim' &&
      queuedAt !== undefined &&
      transition(journal, { type: 'admit', queuedAt }, out)
    )
      transition(journal, event, out)
  }),
  takeoverKeepsSlot: keepsSlot('claim'),
  cancelKeepsSlot: keepsSlot('cancel'),
  outcomeKeepsSlot: keepsSlot('succeeded'),
  shutdownSpendsAttempt: before((_journal, event) =>
    event.type === 'failed' ? { ...event, isShutdown: false } : event,
  ),
  shutdownAlwaysFree: before((_journal, event) =>
    event.type === 'failed' && event.isShutdown ? { ...event, kind: 'interrupted' } : event,
  ),
  restartKeepsKey: after(({ steps }) => {
    for (const step of steps) delete step.generation
  }),
  restartReplacesKeyInDoubt: after(({ steps }, { type }) => {
    for (const step of steps) if (type === 'restart' && step.state === 'inDoubt') step.generation = 1
  }),
  restartRepeatsSteps: after(({ steps }, { type }) => {
    for (const step of steps)
      if (type === 'restart' && step.state === 'done')
        Object.assign(step, { state: 'pending', generation: 1 })
  }),
}
