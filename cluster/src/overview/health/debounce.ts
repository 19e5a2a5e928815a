/** Keeps the headline steady for those who watch (../SPEC.md, OV9). A pure state machine. */
import { troubles, type Verdict } from '../overview.ts'

/** The headline changes at most this often. */
const leastMs = 1_000
/** … and gets milder only after this time without the worse trouble. */
const calmMs = 2_000

export interface Steady {
  readonly shown: Verdict
  /** When the headline last changed. */
  readonly changedMs: number
  /** When the newest verdict was last as bad as the one shown. */
  readonly badMs: number
}

/** `atMs` never goes back. */
export function steady(before: Steady | undefined, newest: Verdict, atMs: number): Steady {
  if (before === undefined) return { shown: newest, changedMs: atMs, badMs: atMs }
  const { shown, changedMs } = before
  const badMs = rank(newest) <= rank(shown) ? atMs : before.badMs
  if (newest.headline === shown.headline) return { shown: newest, changedMs, badMs }
  const mayChange = atMs - changedMs >= leastMs && (badMs === atMs || atMs - badMs >= calmMs)
  return mayChange ? { shown: newest, changedMs: atMs, badMs: atMs } : { shown, changedMs, badMs }
}

/** 0 is the worst. */
function rank({ trouble }: Verdict): number {
  return troubles.indexOf(trouble)
}
