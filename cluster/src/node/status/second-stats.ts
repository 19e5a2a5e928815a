/** Samples a node's per-second statistics, for its event log (recording/NOTES.md). */
import { performance as nodePerformance } from 'node:perf_hooks'
import { replicaAddress, replicaType, type TransactionsStatus } from '@synod/actors'
import type { RunningNode } from '@synod/runtime/host'
import { actorId, type Delays, type Figures, isSlow, type Json } from '@synod/runtime/protocol'
import type { Durations } from '../metrics/histogram.ts'
import type { NodeMetrics } from '../metrics/node-metrics.ts'

type Entries = Readonly<Record<string, Json>>
/** By section. Empty sections are omitted. */
export type SecondStats = Readonly<Record<string, Entries>>

/** Monotonic counters that may be reset. */
class Counters {
  readonly #last = new Map<string, number>()

  /** The increase since the last call. The first call returns 0 by default, because the counter may be hours old. */
  delta(name: string, count: number, first = count): number {
    const before = this.#last.get(name) ?? first
    this.#last.set(name, count)
    return count < before ? count : count - before
  }
}

/** The counts of admission control, for requests that the routes cannot count. */
export interface AdmissionCounts {
  /** How many requests were rejected before a route saw them. */
  readonly rejectedEarly: number
  /** How many have waited for more than a second, and still do. */
  late(): number
}

export class StatsSampler {
  readonly #node: RunningNode
  readonly #metrics: NodeMetrics
  readonly #clients: AdmissionCounts
  readonly #counters = new Counters()
  #loop = nodePerformance.eventLoopUtilization()
  #atMs = performance.now()

  constructor(node: RunningNode, metrics: NodeMetrics, clients: AdmissionCounts) {
    this.#node = node
    this.#metrics = metrics
    this.#clients = clients
  }

  /** The statistics since the last call. `isComplete`: includes unchanged values. */
  take(isComplete: boolean): SecondStats {
    const requests = Object.fromEntries(
      Array.from(this.#metrics.requestsLately())
        .filter(([kind]) => !operatorRoutes.test(kind))
        .map(([kind, counts, took, role]) => [kind, { ...counts, ...times(took), ...(role && { role }) }]),
    )
    const commits = this.#metrics.kernel.commitsLately()
    const waitMs = rounded(this.#waitMs())
    const delays = this.#delays(commits.longestMs)
    const { groups, changes } = this.#takeGroups()
    const links = this.#takeLinks(isComplete)
    const busy = this.#busy()
    const overloaded = this.#counters.delta('overloaded', this.#clients.rejectedEarly)
    const late = this.#clients.late()
    const clients = this.#metrics.clientImpact.take()
    const isBusy =
      Object.keys(requests).length + commits.count + overloaded + late > 0 || clients !== undefined
    const waits = Object.values(groups).some(({ waiting, inDoubt }) => (waiting ?? inDoubt) !== undefined)
    if (!isBusy && !waits && !isSlow(delays, 1) && !isComplete) return {}
    return {
      ...section('requests', requests),
      node: {
        commits: { count: commits.count, ...times(commits) },
        busy,
        waitMs,
        ...delays,
        ...(overloaded > 0 && { overloaded }),
        ...(late > 0 && { late }),
        ...(clients && { clients: { ...clients } }),
      },
      ...section('groups', groups),
      ...section('links', links),
      ...section('changes', changes),
      ...section('faults', this.#faults()),
    }
  }

  #waitMs(): number {
    const beganMs = this.#atMs
    this.#atMs = performance.now()
    return this.#metrics.kernel.waitLately(this.#atMs - beganMs)
  }

  /** A long commit also counts in the second of its end, so that a series of them has no gaps. */
  #delays(longestCommitMs: number): Delays & { readonly commitAgeMs?: number } {
    const { kernel } = this.#node
    const { diskMs = 0, loopMs = 0 } = kernel?.delays()?.current ?? {}
    const commitAgeMs = Math.round(kernel?.commitAgeMs() ?? 0)
    const longMs = [commitAgeMs, Math.round(longestCommitMs)].filter(ms => ms >= longCommitMs)
    return {
      diskMs: Math.max(diskMs, ...longMs),
      loopMs,
      ...(commitAgeMs >= longCommitMs && { commitAgeMs }),
    }
  }

  #busy(): number {
    const now = nodePerformance.eventLoopUtilization()
    const { utilization } = nodePerformance.eventLoopUtilization(now, this.#loop)
    this.#loop = now
    return rounded(utilization)
  }

  #takeGroups() {
    const handled = new Map<string, number>()
    for (const { id, handled: count } of this.#node.kernel?.actors() ?? []) {
      const name = id.slice(id.indexOf('/') + 1)
      handled.set(name, (handled.get(name) ?? 0) + count)
    }
    const prefix = actorId(replicaType, '')
    const groups: Record<string, GroupSecond> = {}
    const changes: Record<string, number> = {}
    for (const [id, figures] of this.#node.kernel?.figures() ?? []) {
      if (!id.startsWith(prefix)) continue
      const group = id.slice(prefix.length)
      const count = this.#counters.delta(`handled ${group}`, handled.get(group) ?? 0)
      groups[group] = groupOf(figures, count, this.#counters.delta(`slots ${group}`, figures.chosen ?? 0))
      for (const [name, value] of Object.entries(figures)) {
        // A shard is counted from its first change under this leader.
        const delta = name.startsWith(changesOf) ? this.#counters.delta(name, value, 0) : 0
        if (delta > 0) changes[name.slice(changesOf.length)] = delta
      }
    }
    return { groups, changes }
  }

  /** `isComplete`: includes each peer's clock offset. */
  #takeLinks(isComplete: boolean): Record<string, Json> {
    const groups = this.#node.kernel?.sentByGroups()
    const links = this.#node.links().map(link => {
      const { peer, reachable, clock } = link
      const delta = (name: 'sent' | 'received' | 'sentBytes' | 'receivedBytes') =>
        this.#counters.delta(`${name} ${peer}`, link[name])
      return [
        peer,
        {
          sent: delta('sent'),
          received: delta('received'),
          sentBytes: delta('sentBytes'),
          receivedBytes: delta('receivedBytes'),
          ...section('groups', this.#takeSent(peer, groups?.get(peer))),
          ...(reachable ? {} : { down: true }),
          ...(isComplete && clock !== undefined && { offsetMs: Math.round(clock.offsetMs * 10) / 10 }),
        },
      ] as const
    })
    return Object.fromEntries(links)
  }

  /** By group. */
  #takeSent(
    peer: string,
    groups: ReadonlyMap<string, { readonly count: number }> = new Map(),
  ): Record<string, number> {
    const sent = Array.from(groups, ([group, { count }]) => {
      return [group, this.#counters.delta(`sent ${group} ${peer}`, count)] as const
    })
    return Object.fromEntries(sent.filter(([, count]) => count > 0))
  }

  #faults(): Record<string, Json> {
    const rules = this.#node.faults?.activeRules(performance.now()) ?? []
    return Object.fromEntries(rules.map(({ id, action }) => [id, action]))
  }
}

/** The lock waits, escrow reservations and in-doubt transactions of groups that this node leads. */
export async function waitsOf(node: RunningNode, groups: readonly string[]): Promise<SecondStats> {
  const waits: Record<string, Json> = {}
  const promised: Record<string, Json> = {}
  const inDoubt: Record<string, Json> = {}
  for (const group of groups) {
    const response = await node.ask(
      replicaAddress(node.node, group),
      { type: 'transactions' },
      queryTimeoutMs,
    )
    const status = response.outcome === 'answered' ? (response.result as TransactionsStatus) : undefined
    if (status?.type !== 'transactions') continue
    for (const { tx, items, holders, waitedMs } of status.waiting.slice(0, waitsPerGroup)) {
      waits[tx] = {
        group,
        items: items.slice(0, maxItems).map(truncated),
        holders,
        waitedMs: Math.round(waitedMs),
      }
    }
    for (const { item, down, up, count } of status.promised) promised[truncated(item)] = { down, up, count }
    for (const { tx, coordinator } of status.inDoubt.slice(0, waitsPerGroup))
      inDoubt[tx] = { group, coordinator }
  }
  return { ...section('waits', waits), ...section('promised', promised), ...section('inDoubt', inDoubt) }
}

/** Monitoring, admin requests and the inspection of actors are not client load, and their failures affect no client. */
const operatorRoutes = /^(\w+ \/admin|GET \/(app\/|metrics|healthz|readyz|openapi\.json|$))/
const longCommitMs = 1_000
const changesOf = 'changes '
const queryTimeoutMs = 800
const waitsPerGroup = 20
const maxItems = 4

type GroupSecond = Readonly<
  Partial<
    Record<'leads' | 'handled' | 'slots' | 'waiting' | 'longestWaitMs' | 'inDoubt' | 'longestDoubtMs', number>
  >
>

/** Omits zeros, because most groups are usually idle. */
function groupOf(figures: Figures, handled: number, slots: number): GroupSecond {
  const { leads = 0, waiting = 0, longestWaitMs = 0, inDoubt = 0, longestDoubtMs = 0 } = figures
  const all = {
    leads,
    handled,
    slots,
    waiting,
    longestWaitMs: waiting > 0 ? Math.round(longestWaitMs) : 0,
    inDoubt,
    longestDoubtMs: inDoubt > 0 ? Math.round(longestDoubtMs) : 0,
  }
  return Object.fromEntries(Object.entries(all).filter(([, value]) => value !== 0))
}

/** A key may have a kilobyte. */
const truncated = (item: string) => item.slice(0, 100)

function section(name: string, entries: Entries): SecondStats {
  return Object.keys(entries).length === 0 ? {} : { [name]: entries }
}

function times({ medianMs, p99Ms, longestMs }: Durations) {
  return { medianMs: rounded(medianMs), p99Ms: rounded(p99Ms), longestMs: rounded(longestMs) }
}

function rounded(value: number): number {
  return Number(value.toPrecision(3))
}
