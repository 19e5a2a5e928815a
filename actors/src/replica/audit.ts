/** The audit of a member: digests of its log, and sums over all its rows. */

import { hashing } from '../replicated/digest.ts'
import type { GroupAudit, GroupQuery } from '../replicated/queries.ts'
import type { StateMachine } from '../replicated/state-machine.ts'
import { type StoreSnapshot, snapshotStore } from '../replicated/store/snapshot.ts'
import { finished, type Walk } from '../replicated/store/walk.ts'
import type { ReplicaState } from './state.ts'

/** A requested slot and, once it is applied, its state. */
export interface AuditPoint {
  readonly slot: number
  readonly expiresMs: number
  readonly audit?: GroupAudit
  readonly rows?: StoreSnapshot
}

/** A query is answered within one event, so larger states need `auditInSteps`. */
const maxRowsAtOnce = 20_000
const auditPointMs = 10_000

/** Without the rows, so it takes no time. */
function logAuditOf({ place, host, digests }: ReplicaState): GroupAudit {
  return {
    group: place.group,
    node: place.node,
    applied: host.applied,
    index: host.index,
    timeMs: host.timeMs,
    digest: host.digest,
    digests: [...digests].sort(([left], [right]) => left - right),
    size: host.store.size,
    stateHash: null,
    audit: null,
  }
}

/** Audits the state as of its first step. The caller must finish the walk, or end it with `return`. */
export function* auditInSteps(state: ReplicaState, machine: StateMachine): Walk<GroupAudit> {
  return yield* auditCapture(logAuditOf(state), snapshotStore(state.host.store), machine)
}

/** Releases the capture. Returns `position` alone if the host closes the capture first. */
function* auditCapture(position: GroupAudit, rows: StoreSnapshot, machine?: StateMachine): Walk<GroupAudit> {
  function* count(): Walk<GroupAudit> {
    while (!rows.verifyStep()) yield
    const stateHash = yield* hashing(rows.store.scan())
    const audit = machine?.audit === undefined ? null : yield* machine.audit(rows.store)
    return { ...position, stateHash, audit }
  }
  try {
    for (const walk = count(); !rows.isClosed; yield) {
      const step = walk.next()
      if (step.done === true) return step.value
    }
    return position
  } finally {
    rows.release()
  }
}

export function onAudit(
  state: ReplicaState,
  machine: StateMachine,
  { captureAt, release }: Extract<GroupQuery, { type: 'group.audit' }>,
): GroupAudit | null {
  if (captureAt !== undefined) {
    releaseAudit(state)
    state.auditPoint = { slot: captureAt, expiresMs: state.clock.now.monotonicMs + auditPointMs }
    captureForAudit(state)
  } else if (release === undefined) {
    return state.host.store.size > maxRowsAtOnce ? logAuditOf(state) : finished(auditInSteps(state, machine))
  } else if (state.auditPoint?.slot === release) releaseAudit(state)
  return null
}

/** Called after each slot. */
export function captureForAudit(state: ReplicaState): void {
  const { auditPoint, host } = state
  if (auditPoint?.slot !== host.applied || auditPoint.rows !== undefined) return
  state.auditPoint = { ...auditPoint, audit: logAuditOf(state), rows: snapshotStore(host.store) }
}

/** Releases a capture that its requester has not taken. */
export function expireAudit(state: ReplicaState): void {
  if (state.auditPoint && state.auditPoint.expiresMs <= state.clock.now.monotonicMs) releaseAudit(state)
}

export function releaseAudit(state: ReplicaState): void {
  state.auditPoint?.rows?.release()
  state.auditPoint = undefined
}

export interface SlotAudit {
  /** The replica has yet to apply the slot. */
  readonly isPending: boolean
  /** Unaffected by later commands. Without a capture, it returns the current position and no state hash. */
  readonly walk: Walk<GroupAudit>
}

/** Takes over the capture, if there is one. The caller must then start the walk, which releases it. */
export function auditAt(state: ReplicaState, slot: number): SlotAudit {
  const point = state.auditPoint?.slot === slot ? state.auditPoint : undefined
  const isPending = point !== undefined && state.host.applied < slot
  if (point !== undefined && !isPending) state.auditPoint = undefined
  function* walk(): Walk<GroupAudit> {
    if (point?.audit === undefined || point.rows === undefined) return logAuditOf(state)
    return yield* auditCapture(point.audit, point.rows)
  }
  return { isPending, walk: walk() }
}

/**
 * Digests of the log by slot: the last two slots, the last two that are divisible by 4, by 16, and so on. Members that are
 * at most `step` slots apart share one that is divisible by `step`.
 */
export function landmarksOf({ host, digests }: ReplicaState): Readonly<Record<number, number>> {
  const found: Record<number, number> = {}
  for (let step = 1; step <= digests.size; step *= 4) {
    const last = host.applied - (host.applied % step)
    for (const slot of [last, last - step]) {
      const digest = digests.get(slot)
      if (digest !== undefined) found[slot] = digest
    }
  }
  return found
}
