/** Decides which waiting steps of a queue get a slot. It only reads, so a model can drive it. */
import type { ClusterTime } from '../model/environment.ts'
import { currentLog, limitsOf, type QueueState, type QueueUpdate } from '../model/queues/queue-actor.ts'
import {
  afterFlow,
  type FlowHead,
  priorityLength,
  type QueueCounts,
  type WaitingStep,
} from '../replica/run-index.ts'

/** The tickets of one queue in one group, read no earlier than the queue's row. */
export interface TicketSource {
  counts(): Promise<QueueCounts>
  flows(from: string, to: string, limit: number): Promise<readonly string[]>
  heads(flows: readonly string[], depth: number, perKey: number | null): Promise<readonly FlowHead[]>
}

export interface Admission {
  readonly steps: readonly WaitingStep[]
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
  /** By the clock of the queue's row. */
  now(): ClusterTime
  /** Lets other work run between pages of keys that are at their limit. */
  pause(): Promise<void>
  /** With several sources: later reads include all steps that have arrived so far. */
  readonly catchUp?: (() => Promise<void>) | undefined
}

/** Undefined if there is nothing to write. `hasTimer`: the row has its refill timer. */
export async function planAdmission(
  state: QueueState,
  hasTimer: boolean,
  ports: AdmissionPorts,
): Promise<Admission | undefined> {
  const { limits, sequence, isPaused, throttledUntilMs } = state
  if (limits === null || isPaused) return undefined
  if (throttledUntilMs !== undefined && ports.now().wallMs < throttledUntilMs) return undefined
  const { concurrency = Number.POSITIVE_INFINITY, rate, perKey } = limitsOf(state)
  const counts = await Promise.all(ports.sources.map(source => source.counts()))
  const total = (status: 'waiting' | 'admitted' | 'running'): number =>
    counts.reduce((sum, one) => sum + one[status], 0)
  const unclaimed = total('admitted')
  // [QU3] After the counts, so that no claim is logged before it happened.
  const now = ports.now()
  const log = currentLog(state, unclaimed, now)
  const tokens = log.reduce((left, [, count]) => left - count, rate?.count ?? Number.POSITIVE_INFINITY)
  const free = Math.min(concurrency - total('running'), tokens, admissionLimits.unclaimed) - unclaimed
  const selection = new Selection(ports, free, perKey?.concurrency ?? null, state.cursors)
  for (const priority of [...new Set(counts.flatMap(one => one.priorities))].sort())
    await selection.add(priority)
  const { steps, cursors } = selection
  const isThrottled = tokens - unclaimed <= steps.length && total('waiting') > steps.length
  const refillMs =
    rate && isThrottled && log[0] ? Math.ceil(log[0][0] + rate.perMs - now.earliestMs) : undefined
  const hasNewClaims = rate !== undefined && state.unclaimed !== unclaimed
  if (steps.length === 0 && !selection.isPartial && !hasNewClaims && (refillMs === undefined || hasTimer))
    return undefined
  const admitted = state.admitted + steps.length
  return {
    steps,
    update: { sequence, admitted, unclaimed: unclaimed + steps.length, log, cursors, refillMs },
  }
}

interface Flow {
  readonly key: string
  readonly steps: WaitingStep[]
}

/** [QU4, QU5] */
class Selection {
  readonly steps: WaitingStep[] = []
  isPartial = false
  readonly cursors: Record<string, string>
  readonly #ports: AdmissionPorts
  readonly #perKey: number | null
  /** The selected steps by key. A key can have several priorities. */
  readonly #selected = new Map<string, number>()
  readonly #rows = new Set<string>()
  #free: number
  #bytes = 0

  constructor(ports: AdmissionPorts, free: number, perKey: number | null, cursors: QueueState['cursors']) {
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
        if (this.#free <= 0) return
        const step = steps.shift() as WaitingStep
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
      const found = await Promise.all(sources.map(source => source.flows(from, to, limit)))
      const names = [...new Set(found.flat())].sort().slice(0, limit)
      if (names.length === 0) break
      const depth = Math.max(1, this.#free - flows.length - (this.#perKey === null ? names.length - 1 : 0))
      const heads = await this.#confirmedHeads(names, depth)
      for (const [at, name] of names.entries()) {
        const key = name.slice(priorityLength)
        const { steps, held: stored } = heads[at] as FlowHead
        const held = stored + (this.#selected.get(key) ?? 0)
        const allowed = this.#perKey === null || key === '' ? depth : Math.min(depth, this.#perKey - held)
        if (allowed > 0 && steps.length > 0) flows.push({ key, steps: steps.slice(0, allowed) })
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
      this.#ports.sources.map(source => source.heads(flows, depth, this.#perKey)),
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
