/**
 * Reports the node's status from memory, so that frequent polls are cheap and a lagging node still responds. The node
 * also calls it every second, to track how long each condition has held.
 */
import { type GroupFigures, readReplicasIn, replicaNow, replicaType, type ShardMap } from '@synod/actors'
import type { LinkStatus, RunningNode } from '@synod/runtime/host'
import { actorId, getOrCreate } from '@synod/runtime/protocol'
import type { BackupStatus } from '../../backup/scheduled/scheduler.ts'
import { release } from '../../config/release.ts'
import { longDelays } from './health-rules.ts'
import { moveProgress } from './move-progress.ts'
import type {
  FaultRuleReport,
  GroupStatusReport,
  LinkStatusReport,
  MemberStatusReport,
  NodeStatusReport,
  VersionStatus,
} from './node-status.ts'
import type { Readiness } from './readiness.ts'
import { replicaSetStatuses } from './replica-sets.ts'
import type { SecondStats } from './second-stats.ts'
import { UsualRoundTrip } from './usual-round-trip.ts'

export interface StatusSources extends Pick<NodeStatusReport, 'cluster'> {
  readonly nodes: () => NodeStatusReport['nodes']
  readonly map: () => ShardMap
  readonly isReadReplica?: () => boolean
  readonly plan: () => NodeStatusReport['plan']
  /** The replica sets that the node serves. */
  readonly registers?: ShardMap['registers'] | undefined
  readonly lastBackup: () => BackupStatus | undefined
  readonly clusterVersion: () => VersionStatus
  /** The capacity error. */
  readonly refusal: () => string | null
  /** The latest statistics. */
  readonly second: () => SecondStats
}

export class StatusReporter {
  readonly #node: RunningNode
  readonly #readiness: Pick<Readiness, 'waits'>
  readonly #sources: StatusSources
  readonly #since = new Map<string, number>()
  /** Group → the slot that its member here has yet to apply. */
  readonly #awaitedSlots = new Map<string, number>()
  /** By peer. */
  readonly #roundTrips = new Map<string, UsualRoundTrip>()

  constructor(node: RunningNode, readiness: Pick<Readiness, 'waits'>, sources: StatusSources) {
    this.#node = node
    this.#readiness = readiness
    this.#sources = sources
  }

  report(): NodeStatusReport {
    const { cluster, nodes, map, registers, second, clusterVersion } = this.#sources
    const backup = this.#sources.lastBackup()
    const plan = this.#sources.plan()
    const full = this.#sources.refusal()
    const links = new Map(this.#node.links().map(link => [String(link.peer), link]))
    const stats = second()
    const slowForMs = this.#forMs('slow', longDelays(stats.node).length > 0)
    const figures = this.#node.kernel?.figures()
    const { groups: all, phases } = map()
    const isReadReplica = this.#sources.isReadReplica?.() === true
    const readReplicas = readReplicasIn(map())
    const move = moveProgress(map())
    const groups = Object.values(all)
      .filter(({ group }) => phases?.[group] === undefined)
      .map(({ group, members }): GroupStatusReport => {
        const own = isReadReplica || members.includes(this.#node.node)
        const figuresOf = figures?.get(actorId(replicaType, group)) as GroupFigures
        const member = own ? this.#member(group, links, figuresOf) : undefined
        return { group, members, ...(isReadReplica && { isReadReplica }), ...(member && { member }) }
      })
    const waits = this.#readiness.waits()
    const replicaSets = replicaSetStatuses(this.#node.kernel, registers)
    return {
      cluster,
      node: this.#node.node,
      release,
      level: clusterVersion(),
      ...(full !== null && { full }),
      ...(backup && { backup }),
      ready: waits === undefined,
      ...(waits && { waits }),
      faultsAllowed: this.#node.faults !== undefined,
      ...(this.#node.faults && { faults: this.#faults() }),
      nodes: nodes(),
      ...(readReplicas.length > 0 && { readReplicas }),
      ...(plan && { plan }),
      ...(move && { move }),
      groups,
      ...(replicaSets.length > 0 && { replicaSets }),
      links: Object.fromEntries([...links].map(([peer, link]) => [peer, this.#link(link)])),
      ...(slowForMs === undefined ? {} : { slowForMs }),
      second: stats,
    }
  }

  #member(
    group: string,
    links: ReadonlyMap<string, LinkStatus>,
    figures: GroupFigures | undefined,
  ): MemberStatusReport | undefined {
    const state = this.#node.kernel?.state(actorId(replicaType, group))
    // An actor that has failed has no figures until it runs again.
    if (state === undefined || figures === undefined) return undefined
    const { role, leader, ballot, chosen, applied, commands, keys, digests, changes } = replicaNow(
      state,
      this.#node.kernel,
    )
    const hearsLeader =
      leader !== null && (leader === this.#node.node || links.get(leader)?.reachable === true)
    const leaderlessForMs = this.#forMs(`leader ${group}`, !hearsLeader)
    // A new member gets the state first.
    const behindForMs = figures.lagMs ?? this.#behindForMs(group, changes ? applied : chosen, applied)
    const { inDoubt = 0, longestDoubtMs = 0 } = figures
    return {
      role,
      leader,
      ballot,
      chosen,
      applied,
      commands,
      keys,
      digests,
      ...(changes && { changes }),
      inDoubt,
      oldestDoubtMs: inDoubt > 0 ? Math.round(longestDoubtMs) : 0,
      ...(leaderlessForMs === undefined ? {} : { leaderlessForMs }),
      ...(behindForMs === undefined ? {} : { behindForMs }),
    }
  }

  /** A member under load always lacks the newest slots. It is behind if it still lacks one of some time ago. */
  #behindForMs(group: string, chosen: number, applied: number): number | undefined {
    const awaitedSlot = this.#awaitedSlots.get(group)
    if (awaitedSlot === undefined || applied >= awaitedSlot) {
      this.#since.delete(`slot ${group}`)
      if (applied < chosen) this.#awaitedSlots.set(group, chosen)
      else this.#awaitedSlots.delete(group)
    }
    return this.#forMs(`slot ${group}`, applied < chosen)
  }

  #link({ peer, reachable, rttMs }: LinkStatus): LinkStatusReport {
    const silentForMs = this.#forMs(`link ${peer}`, !reachable)
    const usual = getOrCreate(this.#roundTrips, peer, () => new UsualRoundTrip())
    const isSlow = reachable && rttMs !== undefined && usual.isSlow(rttMs, performance.now())
    const slowForMs = this.#forMs(`round trip ${peer}`, isSlow)
    return {
      ...(rttMs === undefined ? {} : { rttMs: Math.round(rttMs * 100) / 100 }),
      ...(silentForMs === undefined ? {} : { silentForMs }),
      ...(slowForMs === undefined ? {} : { slowForMs }),
    }
  }

  #faults(): FaultRuleReport[] {
    return (this.#node.faults?.activeRules(performance.now()) ?? []).flatMap(rule => {
      if (rule.action === 'crash') return []
      const { endsAt: _, ...reported } = rule
      return [reported]
    })
  }

  /** For how long a condition has held. */
  #forMs(condition: string, holds: boolean): number | undefined {
    if (!holds) {
      this.#since.delete(condition)
      return undefined
    }
    const nowMs = performance.now()
    const sinceMs = getOrCreate(this.#since, condition, () => nowMs)
    return Math.round(nowMs - sinceMs)
  }
}
