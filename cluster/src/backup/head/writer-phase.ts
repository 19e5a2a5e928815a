/** The lifecycle of a running node towards its claim: its phases, and what each step of the claim leads to. Pure. */
import type { Action } from './decision.ts'

/**
 * - `serving`: it serves as far as its claim and its lease allow.
 * - `draining`: a successor has asked for the claim. The node still serves while its running steps finish.
 * - `offering`: it still serves, and waits for the successor to show that it is running.
 * - `flushing`: it has stopped serving, and stores its last point.
 * - `handedOver`: it has passed on the claim with all its writes.
 * - `displaced`: another writer has taken the claim without a handover.
 * - `ending`: its data is not current and no process serves, so it has asked to be restarted.
 * - `stopping`: a shutdown stores the last point.
 * - `stopped`: that shutdown gives up the claim.
 */
export type PhaseName =
  | 'serving'
  | 'draining'
  | 'offering'
  | 'flushing'
  | 'handedOver'
  | 'displaced'
  | 'ending'
  | 'stopping'
  | 'stopped'

const transitions: Readonly<Record<PhaseName, readonly PhaseName[]>> = {
  serving: ['draining', 'displaced', 'stopping'],
  draining: ['offering', 'serving'],
  offering: ['flushing', 'serving'],
  flushing: ['handedOver', 'serving'],
  handedOver: ['serving', 'ending', 'stopped'],
  displaced: ['serving', 'ending', 'stopping'],
  ending: ['stopped'],
  stopping: ['stopped'],
  stopped: [],
}

export function isTransition(from: PhaseName, to: PhaseName): boolean {
  return transitions[from].includes(to)
}

/** What the node knows after a step of its claim. */
export interface Observation {
  readonly claim: Exclude<Action, 'verify'> | 'unknown'
  /** Whether another process has the claim that this data had. */
  readonly isDisplaced: boolean
  /** Whether a process has asked this one for a handover. */
  readonly hasSuccessor: boolean
  /** False after a release, and once the writer has been silent for its timeout. */
  readonly hasLiveWriter: boolean
  /** Whether it is a single process that has nothing to lose by exiting: the bucket has all its acknowledged writes. */
  readonly mayEnd: boolean
}

/** [HD22] The phase that a step of the claim leads to. A handover and a shutdown make their own transitions. */
export function nextPhase(phase: PhaseName, now: Observation): PhaseName {
  switch (phase) {
    case 'serving':
      if (now.isDisplaced) return 'displaced'
      return now.claim === 'hold' && now.hasSuccessor ? 'draining' : phase
    case 'handedOver':
    case 'displaced':
      if (now.claim === 'hold') return 'serving'
      // A restart beside a live writer would take the service away from the release that has replaced this one.
      return now.claim === 'stale' && !now.hasLiveWriter && now.mayEnd ? 'ending' : phase
    case 'draining':
    case 'offering':
    case 'flushing':
    case 'ending':
    case 'stopping':
    case 'stopped':
      return phase
  }
}
