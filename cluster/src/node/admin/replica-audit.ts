/** Audits a snapshot of a replica in short steps, over one request or many. */
import { randomUUID } from 'node:crypto'
import { setImmediate as nextRound, setTimeout as sleep } from 'node:timers/promises'
import { type GroupAudit, type GroupQuery, replicaAuditAt, type Walk } from '@synod/actors'

type AuditWalk = Walk<GroupAudit | undefined>

/** How long a step may block the event loop. */
const stepMs = 2
const slotTimeoutMs = 2_000
const pollMs = 10
/** A paused audit pins a snapshot. */
const maxPaused = 32
const maxPauseMs = 15_000

/** Hashes the state as of `slot`. The hash is null if the replica is past the slot, or does not reach it in time. */
export async function auditAtSlot(
  slot: number,
  state: () => unknown,
  ask: (query: GroupQuery) => Promise<unknown>,
): Promise<AuditWalk | undefined> {
  await ask({ type: 'group.audit', captureAt: slot })
  const deadlineMs = performance.now() + slotTimeoutMs
  let audit = replicaAuditAt(state(), slot)
  while (audit?.isPending === true && performance.now() < deadlineMs) {
    await sleep(pollMs)
    audit = replicaAuditAt(state(), slot)
  }
  if (audit?.isPending === true) await ask({ type: 'group.audit', release: slot })
  return audit?.walk
}

export class ReplicaAudits {
  readonly #paused = new Map<string, { readonly walk: AuditWalk; readonly timer: NodeJS.Timeout }>()

  /** Returns a cursor for `resume` if the audit takes longer than `maxMs`, and undefined after an abort. */
  async run(
    walk: AuditWalk,
    maxMs: number,
    signal: AbortSignal,
  ): Promise<GroupAudit | { readonly cursor: string } | undefined> {
    const deadlineMs = performance.now() + maxMs
    for (let beganMs = performance.now(); ; ) {
      const step = walk.next()
      if (step.done === true) return step.value
      const nowMs = performance.now()
      if (nowMs >= deadlineMs) return { cursor: this.#pause(walk) }
      if (nowMs - beganMs < stepMs) continue
      await nextRound()
      if (signal.aborted) return walk.return(undefined).value
      beganMs = performance.now()
    }
  }

  /** Undefined if the cursor has expired or was used before. */
  resume(cursor: string): AuditWalk | undefined {
    const paused = this.#paused.get(cursor)
    this.#paused.delete(cursor)
    clearTimeout(paused?.timer)
    return paused?.walk
  }

  #pause(walk: AuditWalk): string {
    const cancel = (cursor: string): unknown => this.resume(cursor)?.return(undefined)
    const [oldest = ''] = this.#paused.keys()
    if (this.#paused.size >= maxPaused) cancel(oldest)
    const cursor = randomUUID()
    this.#paused.set(cursor, { walk, timer: setTimeout(cancel, maxPauseMs, cursor).unref() })
    return cursor
  }
}
