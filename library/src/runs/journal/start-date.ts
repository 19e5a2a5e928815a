/** The part of a run's state machine that remembers when it may start (../jobs/SPEC.md, JB20). Pure. */
import type { RunEffects, Start } from './events.ts'
import type { Journal } from './journal.ts'

/** A cancellation or a predecessor removes the timer of the start, so the journal needs the date itself. */
export function recordStartDate(journal: Journal, { atMs, delayMs }: Start, out: RunEffects): void {
  if (out.wallMs === undefined) return
  if (atMs !== undefined) journal.notBefore = { atMs }
  else if (delayMs) journal.notBefore = { atMs: out.wallMs + delayMs, isDelay: true }
}

/** Lets a run that was restarted or released wait for the rest of the time until its start. */
export function awaitStartDate(journal: Journal, out: RunEffects): void {
  const atMs = journal.notBefore?.atMs
  if (atMs === undefined || atMs <= (out.wallMs ?? 0)) {
    if (typeof journal.startAtMs === 'number') journal.startAtMs = null
    return
  }
  journal.startAtMs = atMs
  if (journal.predecessor === undefined) out.setTimer('wait', { at: atMs })
}

/** A date that has passed must not delay a later restart. */
export function passStartDate(journal: Journal): void {
  journal.startAtMs = null
  if (journal.notBefore !== undefined && !journal.notBefore.isDelay) journal.notBefore = undefined
}
