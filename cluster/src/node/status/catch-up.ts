/** Decides when the replicas of a node that has just started have caught up (ND21). */
import type { GroupStatusReport, MemberStatusReport } from './node-status.ts'

/** Under load, a follower never has the newest slot, so lag is measured in time. */
const maxLagMs = 2_000
/** How long a group without a leader delays readiness: enough for several elections. */
const leaderTimeoutMs = 5_000
/** How long a replica that was behind, and is not running, delays readiness. Its group may have stopped permanently. */
const restartTimeoutMs = 60_000

export class CatchUp {
  readonly #node: string
  /** Group → the slot that its replica has to reach, and when that was the last chosen one. */
  readonly #targets = new Map<string, { readonly slot: number; readonly atMs: number }>()
  readonly #caughtUp = new Set<string>()
  /** Group → the last chosen slot that its replica was seen to lack, and when. A restarted replica has forgotten it. */
  readonly #missing = new Map<string, { readonly slot: number; readonly atMs: number }>()
  #startMs: number | undefined
  #isComplete = false

  constructor(node: string) {
    this.#node = node
  }

  /** Describes what is missing. Once it has returned undefined, it always does. */
  pending(groups: readonly GroupStatusReport[], nowMs: number): string | undefined {
    if (this.#isComplete) return undefined
    this.#startMs ??= nowMs
    const reasons: string[] = []
    for (const { group, members, member, isReadReplica } of groups) {
      if (!(isReadReplica || members.includes(this.#node)) || this.#caughtUp.has(group)) continue
      if (isReadReplica && (member?.applied ?? 0) === 0) reasons.push(`${group} has not been copied yet`)
      else if (member !== undefined && !this.#keepsPace(group, member, nowMs)) {
        this.#missing.set(group, { slot: member.chosen, atMs: nowMs })
        reasons.push(`${group} has applied ${member.applied} of ${member.chosen} slots`)
      } else if (member !== undefined && member.leaderlessForMs === undefined) this.#caughtUp.add(group)
      else if (this.#wasBehind(group, member, nowMs)) reasons.push(`${group} is restarting`)
      else if (nowMs - this.#startMs < leaderTimeoutMs) reasons.push(`${group} has no leader yet`)
    }
    this.#isComplete = reasons.length === 0
    return this.#isComplete ? undefined : `this node is catching up: ${reasons.join(', ')}`
  }

  #wasBehind(group: string, member: MemberStatusReport | undefined, nowMs: number): boolean {
    const missing = this.#missing.get(group)
    if (missing === undefined || nowMs - missing.atMs > restartTimeoutMs) return false
    return member === undefined || member.chosen < missing.slot
  }

  #keepsPace(
    group: string,
    { applied, chosen, leaderlessForMs }: MemberStatusReport,
    nowMs: number,
  ): boolean {
    const target = this.#targets.get(group)
    if (target !== undefined && nowMs - target.atMs <= maxLagMs) return applied >= target.slot
    // Without a leader, `chosen` may be as old as the replica's state.
    if (leaderlessForMs === undefined) this.#targets.set(group, { slot: chosen, atMs: nowMs })
    return applied >= chosen
  }
}
