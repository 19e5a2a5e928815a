/** [CL22, EX14] Decides which node leads each group, from pushed reports and polled routes. Pure. */
import type { RoutesAnswer } from '@synod/actors'
import type { LeaderReport } from '../node/socket/leaders.ts'
import { type LeaderChange, LeaderReports } from './leader-reports.ts'

/** How long one node's routes count as evidence against another's. */
const evidenceMs = 3_000
/** [CL24] How long a new leader may take to drain the backlog of an outage. */
const recoveryMs = 10_000

type PolledRoutes = Pick<RoutesAnswer, 'node' | 'leaders'>

export interface LeaderTablePorts {
  nowMs(): number
  /** How many nodes the client knows, whether or not it is connected. */
  nodeCount(): number
}

/** `Source` identifies a connection. */
export class LeaderTable<Source> {
  readonly #ports: LeaderTablePorts
  readonly #reports = new LeaderReports<Source>()
  readonly #polled = new Map<Source, PolledRoutes & { readonly atMs: number }>()
  readonly #leaders = new Map<string, string>()
  readonly #changedAtMs = new Map<string, number>()

  constructor(ports: LeaderTablePorts) {
    this.#ports = ports
  }

  leaderOf(group: string): string | undefined {
    return this.#leaders.get(group)
  }

  /** [CL24] The backlog of an outage overloads a new leader, but only until it has drained. */
  isRecovering(group: string): boolean {
    return this.#ports.nowMs() - (this.#changedAtMs.get(group) ?? Number.NEGATIVE_INFINITY) < recoveryMs
  }

  onReport(source: Source, report: LeaderReport): LeaderChange[] {
    const risen = this.#reports.update(source, report)
    return Object.entries(report.groups).flatMap(([group, { leader }]) =>
      risen.has(group) || this.#acceptsReported(group, leader) ? this.#set(group, leader) : [],
    )
  }

  onRoutes(source: Source, { node, leaders }: PolledRoutes): LeaderChange[] {
    this.#polled.set(source, { node, leaders, atMs: this.#ports.nowMs() })
    return Object.entries(leaders).flatMap(([group, polled]) => {
      const reported = this.#reports.namedBy(source, group)
      const isAccepted =
        reported === undefined ? this.#acceptsPolled(group, node) : this.#acceptsReported(group, reported)
      return isAccepted ? this.#set(group, reported ?? polled) : []
    })
  }

  onDisconnect(source: Source): void {
    this.#reports.update(source, undefined)
    this.#polled.delete(source)
  }

  /** Whether the source knows the same leader as this table. */
  agrees(source: Source, group: string): boolean {
    return this.#namedBy(source, group) === this.#leaders.get(group)
  }

  isOutdated(source: Source, group: string): boolean {
    return this.#reports.isOutdated(source, group)
  }

  /** [CL23] Whether open requests must leave a source, which is a connection to `node`. */
  mustLeave(source: Source, node: string | undefined, change: LeaderChange): boolean {
    return !this.agrees(source, change.group) && this.#reports.mustLeave(source, node, change)
  }

  #set(group: string, leader: string): LeaderChange[] {
    const previous = this.#leaders.get(group)
    this.#leaders.set(group, leader)
    if (previous === undefined || previous === leader) return []
    this.#changedAtMs.set(group, this.#ports.nowMs())
    return [{ group, previous }]
  }

  #acceptsReported(group: string, leader: string): boolean {
    return leader === this.#reports.leaderOf(group) && !this.#isBypassed(group, leader)
  }

  /** Without a ballot, the node that gets the requests knows best, because another may hold an outdated belief. */
  #acceptsPolled(group: string, node: string): boolean {
    const current = this.#leaders.get(group)
    if (current === undefined || this.#isBypassed(group, current)) return true
    if (current === this.#reports.leaderOf(group)) return false
    return current === node || ![...this.#polled.values()].some(polled => polled.node === current)
  }

  /**
   * Whether all other nodes that respond, and they are a majority, name a different leader. Then the node may be cut off
   * without knowing it.
   */
  #isBypassed(group: string, leader: string): boolean {
    const sinceMs = this.#ports.nowMs() - evidenceMs
    const others = [...this.#polled].filter(
      ([source, { node, atMs }]) => node !== leader && atMs > sinceMs && !this.isOutdated(source, group),
    )
    return (
      new Set(others.map(([, { node }]) => node)).size > this.#ports.nodeCount() / 2 &&
      others.every(([source]) => this.#namedBy(source, group) !== leader)
    )
  }

  #namedBy(source: Source, group: string): string | undefined {
    return this.#reports.namedBy(source, group) ?? this.#polled.get(source)?.leaders[group]
  }
}
