/** The part of a run's state machine that matches signals to steps, and starts and ends waits. Pure. */
import type { Reschedule, RunEffects } from './events.ts'
import { type Journal, needsEvaluation, outstanding, type Signal, type StepRecord } from './journal.ts'

/**
 * The result of `tx.signal`. Only the first two store the signal.
 *
 * - `accepted`: the run has it, and uses it when it reaches the step.
 * - `buffered`: no run has this key. The signal is kept for the retention period, in case one starts.
 * - `duplicate`: the same value was accepted or buffered earlier.
 * - `conflict`: a different value was accepted or buffered earlier.
 * - `late`: the wait has timed out, or the run has failed or was cancelled.
 * - `unexpected`: the saga omitted the step, or started without it.
 */
export type SignalOutcome = 'accepted' | 'buffered' | 'duplicate' | 'conflict' | 'late' | 'unexpected'

/** [SG28] The recorded signal name decides, and otherwise the step name in the sender's code. */
export function stepFor({ steps }: Journal, { name, step }: Signal): StepRecord | undefined {
  return (
    steps.find(one => one.signal === name) ?? steps.find(one => one.signal !== undefined && one.name === step)
  )
}

function signalFor(journal: Journal, step: StepRecord): Signal | undefined {
  return journal.signals?.find(signal => stepFor(journal, signal) === step)
}

/** [SG23] A step accepts one signal, and the sender learns what has become of its own. */
export function signalOutcome(journal: Journal, signal: Signal): SignalOutcome {
  const step = stepFor(journal, signal)
  if (step === undefined || step.state === 'omitted') return 'unexpected'
  const earlier = signalFor(journal, step)
  if (earlier !== undefined) return repetitionOf(earlier, signal)
  return journal.failure === null && isOpen(step) ? 'accepted' : 'late'
}

export function repetitionOf(earlier: Signal, signal: Signal): SignalOutcome {
  return earlier.digest === signal.digest ? 'duplicate' : 'conflict'
}

function isOpen({ state }: StepRecord): boolean {
  return state === 'pending' || state === 'waiting'
}

/** [SG22] Passes the waits whose signals have arrived, and starts the next one. */
export function advanceWaits(journal: Journal, out: RunEffects): void {
  while (
    journal.failure === null &&
    typeof journal.startAtMs !== 'number' &&
    journal.predecessor === undefined
  ) {
    const [step] = outstanding(journal)
    if (step?.kind !== 'wait' || needsEvaluation(step) || step.inputDigest !== undefined) return
    // The end of the wait would resume a run that only an operator may begin (JB60).
    if (step.parked === 'key') return
    if (!consumeSignal(journal, step)) {
      const due = step.atMs === undefined ? step.waitTimeoutMs : { at: step.atMs }
      if (step.state === 'pending' && due !== undefined) out.setTimer('wait', due)
      if (step.state === 'pending' && out.wallMs !== undefined) step.times = [out.wallMs]
      step.state = 'waiting'
      return
    }
    out.cancelTimer('wait')
  }
}

function consumeSignal(journal: Journal, step: StepRecord): boolean {
  const signal = signalFor(journal, step)
  if (signal === undefined) return false
  const { value, ...consumed } = signal
  step.state = 'done'
  step.result = value
  journal.signals = journal.signals?.map(one => (one === signal ? consumed : one))
  return true
}

/** [SG25] For a run that has just failed. */
export function closeWaits(journal: Journal): void {
  if (journal.startAtMs !== undefined) journal.startAtMs = null
  for (const step of journal.steps.filter(isOpen)) {
    if (!consumeSignal(journal, step)) step.state = 'pending'
  }
}

/** [SG27] A date can move until it has fired, even before the run reaches its step. */
export function onReschedule(journal: Journal, { step: name, atMs }: Reschedule, out: RunEffects): boolean {
  if (name === undefined) {
    if (typeof journal.startAtMs !== 'number') return false
    journal.startAtMs = atMs
    journal.notBefore &&= { ...journal.notBefore, atMs }
    if (journal.predecessor === undefined) out.setTimer('wait', { at: atMs })
    return true
  }
  const step = journal.steps.find(one => one.name === name)
  if (journal.failure !== null || !step?.hasDate || !isOpen(step)) return false
  step.atMs = atMs
  if (step.state === 'waiting') out.setTimer('wait', { at: atMs })
  return true
}
