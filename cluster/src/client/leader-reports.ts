/** [CL22] Ranks the leaders that the connected nodes report. Pure, and shared by `synod/client` and `connect`. */
import type { Leadership } from '@synod/actors'
import type { LeaderReport } from '../node/socket/leaders.ts'

export interface LeaderChange {
  readonly group: string
  /** The node that led before. */
  readonly previous: string
}

/** Positive if `left` is the later one. In one round, Paxos ranks ballots by the text after the number. */
export function compareLeadership(left: Leadership, right: Leadership): number {
  return (
    left.succession - right.succession ||
    Number.parseInt(left.ballot, 10) - Number.parseInt(right.ballot, 10) ||
    Number(left.ballot > right.ballot) - Number(left.ballot < right.ballot)
  )
}

/** `Source` identifies a connection. */
export class LeaderReports<Source> {
  readonly #reports = new Map<Source, LeaderReport>()
  #latest = new Map<string, Leadership>()

  /**
   * Replaces the report of a source, or removes it. Returns the groups whose highest ballot has risen, each with the leader
   * of the previous one.
   */
  update(source: Source, report: LeaderReport | undefined): Map<string, string | undefined> {
    if (report === undefined) this.#reports.delete(source)
    else this.#reports.set(source, report)
    const before = this.#latest
    this.#latest = new Map()
    const risen = new Map<string, string | undefined>()
    for (const { groups } of this.#reports.values()) {
      for (const [group, leadership] of Object.entries(groups)) {
        if (outranks(leadership, this.#latest.get(group))) this.#latest.set(group, leadership)
        if (outranks(leadership, before.get(group))) risen.set(group, before.get(group)?.leader)
      }
    }
    return risen
  }

  /** By the highest ballot. */
  leaderOf(group: string): string | undefined {
    return this.#latest.get(group)?.leader
  }

  namedBy(source: Source, group: string): string | undefined {
    return this.#reports.get(source)?.groups[group]?.leader
  }

  /** Whether the source still names a deposed leader, and is not the new one. */
  isOutdated(source: Source, group: string): boolean {
    const named = this.namedBy(source, group)
    const leader = this.leaderOf(group)
    return named !== undefined && named !== leader && this.#reports.get(source)?.node !== leader
  }

  /** [CL23] Whether open requests must leave a source, which is a connection to `node`. It may report nothing. */
  mustLeave(source: Source, node: string | undefined, { group, previous }: LeaderChange): boolean {
    const named = this.namedBy(source, group)
    return this.isOutdated(source, group) || (node === previous && (named ?? previous) === previous)
  }
}

function outranks(leadership: Leadership, other: Leadership | undefined): boolean {
  return other === undefined || compareLeadership(leadership, other) > 0
}
