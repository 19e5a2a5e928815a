/** Decides which waiting steps of a queue get a slot. It only reads, so a model can drive it. */

import type { ClusterTime } from '../model/environment.ts'
import { filterJobs, type LeasedJob, type QueueLease } from '../model/queues/leases.ts'
import {
  currentLog,
  type GroupUsage,
  limitsOf,
  type QueueState,
  type QueueUpdate,
  usageOf,
} from '../model/queues/queue-actor.ts'
import { valuesEqual } from '../model/values/value.ts'
import {
  afterFlow,
  type FlowHead,
  priorityLength,
  type QueueCounts,
  type TicketFilter,
  type WaitingStep,
} from '../replica/run-index.ts'
import type { LeaseState } from './worker-polls.ts'

/** The tickets of one queue in one group, read no earlier than the queue's row. */
export interface TicketSource {
  readonly id: string
  has(row: string): boolean
  /** `unrecorded` has the journal IDs of those `leased` jobs that the counts include as waiting. */
  counts(leased: readonly LeasedJob[]): Promise<QueueCounts & { readonly unrecorded: readonly string[] }>
  flows(from: string, to: string, limit: number, filter: TicketFilter): Promise<readonly string[]>
  heads(
    flows: readonly string[],
    depth: number,
    perKey: number | null,
    filter: TicketFilter,
  ): Promise<readonly FlowHead[]>
}

export interface Admission {
  readonly steps: readonly WaitingStep[]
  /** The claims that must move to their journals. */
  readonly expired: readonly QueueLease[]
  /** Without the slots of `steps` and `expired`, which grants.ts adds to its leases and its usage. */
  readonly update: QueueUpdate
}

export const admissionLimits = {
  /** Admitted steps that no worker has claimed. Further ones stay subject to priority and fairness. */
  unclaimed: 128,
  /** Of the rows in one admission. */
  bytes: 1 << 20,
  flowsPerPage: 64,
  /** [QU7] Of keys at their limit. The next admission continues after them. */
  pages: 32,
}

export interface AdmissionPorts {
  readonly sources: readonly TicketSource[]
  /** The IDs of the unavailable sources. The queue's row must have their usage. */
  readonly missing: readonly string[]
  /** How many steps of a lane the workers can start after the `ready` ones. */
  demand(lane: string, ready: number, state: LeaseState): number
  hasExpired(lease: QueueLease): boolean
  /** By the clock of the queue's row. */
  now(): ClusterTime
  /** Lets other work run between pages of keys that are at their limit. */
  pause(): Promise<void>
  /** With several sources: later reads include all steps that have arrived so far. */
  readonly catchUp?: (() => Promise<void>) | undefined
}

/** Undefined if there is nothing to write. `timers` names the pending timers of the queue's row. */
export async function planAdmission(
  state: QueueState,
  timers: readonly string[],
  ports: AdmissionPorts,
): Promise<Admission | undefined> {
  const { sequence, isPaused, throttledUntilMs } = state
  const { concurrency = Number.POSITIVE_INFINITY, rate, perKey } = limitsOf(state)
  const { counts, leases, usage } = await countSlots(state, ports)
  const leased = leases.flatMap(({ jobs }) => jobs)
  const unclaimed = sum(Object.values(usage), 'admitted') + leased.length
  // The clock is read after the counts, so that no claim is logged before it happened (QU3).
  const now = ports.now()
  const log = currentLog(state, unclaimed, now)
  const tokens = log.reduce((left, [, count]) => left - count, rate?.count ?? Number.POSITIVE_INFINITY)
  const slots = Math.min(concurrency - sum(Object.values(usage), 'running'), tokens) - unclaimed
  const isSuspended = isPaused || (throttledUntilMs !== undefined && now.wallMs < throttledUntilMs)
  // An unavailable group may have an earlier step of any key.
  const isOpen = !isSuspended && (perKey === undefined || ports.missing.length === 0)
  const selection = new Selection(ports, {
    free: isOpen ? Math.min(slots, admissionLimits.unclaimed - sum(counts, 'admitted')) : 0,
    demand: isOpen ? demandOf(counts, { ...state, leases }, ports) : new Map(),
    perKey: perKey?.concurrency ?? null,
    cursors: state.cursors,
    leased,
  })
  for (const priority of [...new Set(counts.flatMap(one => one.priorities))].sort())
    await selection.add(priority)
  const { steps, cursors } = selection
  const isThrottled = isOpen && tokens - unclaimed <= steps.length && sum(counts, 'waiting') > steps.length
  const refillMs =
    rate && isThrottled && log[0] ? Math.ceil(log[0][0] + rate.perMs - now.earliestMs) : undefined
  const expired = filterJobs(leases.filter(ports.hasExpired), ([row]) =>
    ports.sources.some(one => one.has(row)),
  )
  const expiredJobs = new Set(expired.flatMap(({ jobs }) => jobs))
  const isMoved = state.movedAt !== undefined
  const mayCleanUp = isMoved && !timers.includes('cleanup')
  const update: QueueUpdate = {
    sequence,
    admitted: state.admitted + steps.length,
    unclaimed: unclaimed + steps.length,
    log,
    cursors,
    refillMs,
    leases: filterJobs(leases, job => !expiredJobs.has(job)),
    usage: isMoved && Object.keys(usage).length > 1 ? usage : undefined,
    schedulesCleanup: mayCleanUp && steps.length + leases.length > 0,
  }
  const needsWrite =
    steps.length + expired.length > 0 ||
    selection.isPartial ||
    (rate !== undefined && state.unclaimed !== unclaimed) ||
    (refillMs !== undefined && !timers.includes('refill')) ||
    (mayCleanUp && (state.leases !== undefined || !valuesEqual(update.usage, state.usage)))
  return needsWrite ? { steps, expired, update } : undefined
}

/** Each holder of a slot is in `leases` or in `usage`. An unavailable group keeps the slots that it had (QU19). */
async function countSlots(
  state: QueueState,
  { sources, missing }: AdmissionPorts,
): Promise<{ counts: QueueCounts[]; leases: QueueLease[]; usage: Record<string, GroupUsage> }> {
  const { leases = [] } = state
  const leased = leases.flatMap(({ jobs }) => jobs)
  const counts = await Promise.all(
    sources.map(source => source.counts(leased.filter(([row]) => source.has(row)))),
  )
  const unrecorded = new Set(counts.flatMap(one => one.unrecorded))
  return {
    counts,
    leases: filterJobs(leases, ([row, id]) => unrecorded.has(id) || !sources.some(source => source.has(row))),
    usage: Object.fromEntries([
      ...counts.map(({ admitted, running }, at) => [sources[at]?.id, { admitted, running }]),
      ...missing.map(id => [id, usageOf(state, id)]),
    ]),
  }
}

function demandOf(
  counts: readonly QueueCounts[],
  state: LeaseState,
  ports: AdmissionPorts,
): Map<string, number> {
  const ready = new Map<string, number>()
  for (const [lane, count] of counts.flatMap(({ lanes = [] }) => lanes))
    ready.set(lane, (ready.get(lane) ?? 0) + count)
  return new Map(Array.from(ready, ([lane, count]) => [lane, ports.demand(lane, count, state)]))
}

export function sum<Field extends string>(
  all: readonly Readonly<Record<NoInfer<Field>, number>>[],
  field: Field,
): number {
  return all.reduce((total, one) => total + one[field], 0)
}

interface Bounds {
  readonly free: number
  /** The free slots of the workers, by lane. */
  readonly demand: Map<string, number>
  readonly perKey: number | null
  readonly cursors: QueueState['cursors']
  readonly leased: readonly LeasedJob[]
}

interface Flow {
  readonly key: string
  readonly steps: WaitingStep[]
}

/** Takes steps by priority, by the turns of their keys, and by arrival (QU4, QU5). */
class Selection {
  readonly steps: WaitingStep[] = []
  isPartial = false
  readonly cursors: Record<string, string>
  readonly #ports: AdmissionPorts
  readonly #perKey: number | null
  /** The selected and the leased steps by key. A key can have several priorities. */
  readonly #selected = new Map<string, number>()
  readonly #rows = new Set<string>()
  readonly #demand: Map<string, number>
  readonly #filter: TicketFilter
  #free: number
  #bytes = 0

  constructor(ports: AdmissionPorts, { free, demand, perKey, cursors, leased }: Bounds) {
    this.#demand = demand
    this.#filter = {
      starved: [...demand].flatMap(([lane, slots]) => (slots > 0 ? [] : lane)),
      leased: leased.map(([row]) => row),
    }
    for (const [, , key] of leased) this.#selected.set(key, (this.#selected.get(key) ?? 0) + 1)
    this.#ports = ports
    this.#free = free
    this.#perKey = perKey
    this.cursors = { ...cursors }
  }

  /** Gives the keys of a priority their turns, starting after the one that had the last. */
  async add(priority: string): Promise<void> {
    const middle = afterFlow(priority + (this.cursors[priority] ?? ''))
    let flows: Flow[] = []
    const reached =
      (await this.#collect(flows, middle, `${priority}~`)) ?? (await this.#collect(flows, priority, middle))
    if (reached !== undefined) {
      this.isPartial = true
      this.cursors[priority] = reached.slice(priorityLength)
    }
    for (; flows.length > 0; flows = flows.filter(({ steps }) => steps.length > 0)) {
      for (const { key, steps } of flows) {
        const step = steps.shift() as WaitingStep
        const { lane } = step
        const demand = lane === undefined ? 1 : (this.#demand.get(lane) ?? 0)
        // The steps behind this one were not read. The next admission finds them, because it omits the lane.
        if (demand <= 0) this.#free = 0
        if (this.#free <= 0) return
        if (lane !== undefined) this.#demand.set(lane, demand - 1)
        this.steps.push(step)
        if (reached === undefined) this.cursors[priority] = key
        this.#selected.set(key, (this.#selected.get(key) ?? 0) + 1)
        if (!this.#rows.has(step.row)) this.#bytes += step.bytes
        this.#rows.add(step.row)
        this.#free = this.#bytes < admissionLimits.bytes ? this.#free - 1 : 0
      }
    }
  }

  /** Adds the flows of a range that may start a step, until each free slot has one. Resolves to the last flow if it gave up. */
  async #collect(flows: Flow[], start: string, to: string): Promise<string | undefined> {
    const { sources, pause } = this.#ports
    for (let [from, page] = [start, 0]; flows.length < this.#free; page++) {
      const limit = Math.min((this.#free - flows.length) * 2 ** page, admissionLimits.flowsPerPage)
      if (page > 0 && limit === admissionLimits.flowsPerPage) await pause()
      const found = await Promise.all(sources.map(source => source.flows(from, to, limit, this.#filter)))
      const names = [...new Set(found.flat())].sort().slice(0, limit)
      if (names.length === 0) break
      const depth = Math.max(1, this.#free - flows.length - (this.#perKey === null ? names.length - 1 : 0))
      const heads = await this.#confirmedHeads(names, depth)
      for (const [at, name] of names.entries()) {
        const key = name.slice(priorityLength)
        const { steps, held: stored } = heads[at] as FlowHead
        const held = stored + (this.#selected.get(key) ?? 0)
        const allowed = this.#perKey === null || key === '' ? depth : Math.min(depth, this.#perKey - held)
        const blockedAt = steps.findIndex(({ lane = '' }) => this.#filter.starved.includes(lane))
        const count = Math.min(allowed, blockedAt < 0 ? steps.length : blockedAt)
        if (count > 0) flows.push({ key, steps: steps.slice(0, count) })
      }
      if (names.length < limit) break
      if (page >= admissionLimits.pages && flows.length < this.#free) return names.at(-1)
      from = afterFlow(names.at(-1) as string)
    }
    return undefined
  }

  /**
   * [QU4] Groups are read at different times, so one read can find a step but miss its predecessor in another group. A second
   * read has the predecessors of all steps of the first.
   */
  async #confirmedHeads(flows: readonly string[], depth: number): Promise<FlowHead[]> {
    const { catchUp } = this.#ports
    const first = await this.#heads(flows, depth)
    const found = new Set(first.flatMap(({ steps }) => steps.map(idOf)))
    if (catchUp === undefined || found.size === 0 || flows.every(flow => flow.length === priorityLength))
      return first
    await catchUp()
    return (await this.#heads(flows, depth)).map(({ held, steps }) => {
      const end = steps.findIndex(step => !found.has(idOf(step)))
      return { held, steps: end < 0 ? steps : steps.slice(0, end) }
    })
  }

  async #heads(flows: readonly string[], depth: number): Promise<FlowHead[]> {
    const groups = await Promise.all(
      this.#ports.sources.map(source => source.heads(flows, depth, this.#perKey, this.#filter)),
    )
    return flows.map((_, at) => {
      const parts = groups.map(heads => heads[at] as FlowHead)
      return {
        held: parts.reduce((sum, { held }) => sum + held, 0),
        steps: parts.flatMap(({ steps }) => steps).sort((a, b) => a.queuedAt - b.queuedAt),
      }
    })
  }
}

function idOf({ row, queuedAt }: WaitingStep): string {
  return `${queuedAt} ${row}`
}
