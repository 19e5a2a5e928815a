/** Chooses the steps of an admission: by priority, by the turns of keys and of retries, and by arrival (QU4, QU5, QU20). */

import {
  afterFlow,
  type FlowHead,
  inFlowOrder,
  maxHeadEntries,
  maxHeadSteps,
  priorityLength,
  type QueueCounts,
  type TicketFilter,
  type WaitingStep,
} from '../../data/replica/run-index.ts'
import type { QueueState } from './model/queue-actor.ts'
import { afterTurn, type Contender, nextInTurn, retryPriorities, type Turns } from './model/turns.ts'

/** The tickets of one queue in one group, read no earlier than the queue's row. */
export interface TicketSource {
  readonly id: string
  counts(): Promise<QueueCounts>
  flows(from: string, to: string, limit: number, filter: TicketFilter): Promise<readonly string[]>
  heads(
    flows: readonly string[],
    depth: number,
    perKey: number | null,
    filter: TicketFilter,
  ): Promise<readonly FlowHead[]>
}

export const admissionLimits = {
  /** Admitted steps that no worker has claimed. Further ones stay subject to priority and fairness. A chunk counts as one. */
  unclaimed: maxHeadEntries,
  /** Of one admission. Each may need a journal of its own, and a transaction has at most 1,000 operations. */
  steps: maxHeadSteps,
  /** Of the rows in one admission. */
  bytes: 1 << 20,
  flowsPerPage: 64,
  /** [QU7] Of keys at their limit. The next admission continues after them. */
  pages: 32,
}

export interface SelectionPorts {
  readonly sources: readonly TicketSource[]
  /** Lets other work run between pages of keys that are at their limit. */
  pause(): Promise<void>
  /** With several sources: later reads include all steps that have arrived so far. */
  readonly catchUp?: (() => Promise<void>) | undefined
}

export interface Bounds extends Pick<QueueState, 'cursors' | 'turns'> {
  readonly free: number
  /** Like `free`, but a chunk counts as one step. */
  readonly freeEntries: number
  /** Beyond this many, retries get only the slots that no first attempt can use. */
  readonly retryShare: number
  /** The free slots of the workers, by lane. */
  readonly demand: Map<string, number>
  readonly perKey: number | null
}

interface Candidate extends Contender {
  readonly step: WaitingStep
  readonly key: string
  /** How many steps of its key may be selected. */
  readonly keyLimit: number
}

/** The first attempts or the retries of one priority. */
interface Line {
  readonly candidates: Candidate[]
  /** Whether the search gave up before it had seen all keys. */
  readonly isPartial: boolean
}

export class Selection {
  readonly steps: WaitingStep[] = []
  readonly cursors: Record<string, string>
  turns: Turns | undefined
  readonly #ports: SelectionPorts
  readonly #perKey: number | null
  /** The selected steps by key. A key can have several priorities. */
  readonly #selected = new Map<string, number>()
  readonly #rows = new Set<string>()
  /** By the name of their cursor. Each is read when it is first needed. */
  readonly #lines = new Map<string, Line>()
  readonly #demand: Map<string, number>
  readonly #filter: TicketFilter
  #free: number
  #freeEntries: number
  #retryShare: number
  #bytes = 0

  constructor(
    ports: SelectionPorts,
    { free, freeEntries, retryShare, demand, perKey, cursors, turns }: Bounds,
  ) {
    this.#demand = demand
    this.#filter = { starved: [...demand].flatMap(([lane, slots]) => (slots > 0 ? [] : lane)) }
    this.#freeEntries = freeEntries
    this.#ports = ports
    this.#free = free
    this.#retryShare = retryShare
    this.#perKey = perKey
    this.cursors = { ...cursors }
    this.turns = turns
  }

  get isPartial(): boolean {
    return [...this.#lines.values()].some(line => line.isPartial)
  }

  async fill(counts: readonly QueueCounts[]): Promise<void> {
    const priorities = [...new Set(counts.flatMap(one => one.priorities))].sort()
    const retried = [...new Set(counts.flatMap(one => one.retries.priorities))].sort()
    while (this.#free > 0 && this.#freeEntries > 0) {
      const first = await this.#peek(priorities, false)
      const mayRetry = retried.length > 0 && (first === undefined || this.#retryShare > 0)
      const retry = mayRetry ? await this.#peek(retryPriorities(this.turns, retried, first), true) : undefined
      const next = this.#repeatsKey(retry, first) ? first : nextInTurn(this.turns, first, retry)
      if (next === undefined || !this.#take(next)) return
    }
  }

  /** A key that has just had its turn does not pass the next key with a retry (QU4). */
  #repeatsKey(retry: Candidate | undefined, first: Candidate | undefined): boolean {
    if (first === undefined || retry?.priority !== first.priority) return false
    return retry.key === this.cursors[first.priority] && retry.key !== first.key
  }

  async #peek(priorities: readonly string[], isRetry: boolean): Promise<Candidate | undefined> {
    for (const priority of priorities) {
      const { candidates } =
        this.#lines.get(cursorName(priority, isRetry)) ?? (await this.#read(priority, isRetry))
      // Another line may have used up the key since this one was read.
      while (candidates[0] && (this.#selected.get(candidates[0].key) ?? 0) >= candidates[0].keyLimit)
        candidates.shift()
      if (candidates[0]) return candidates[0]
    }
    return undefined
  }

  /** Returns false if the lane is full. The steps behind it were not read. The next admission finds them, because it omits the lane. */
  #take(candidate: Candidate): boolean {
    const { step, key, priority, isRetry } = candidate
    const demand = this.#demand.get(step.lane) ?? 0
    if (demand <= 0) return false
    this.#demand.set(step.lane, demand - 1)
    const name = cursorName(priority, isRetry)
    const line = this.#lines.get(name) as Line
    line.candidates.shift()
    this.steps.push(step)
    if (!line.isPartial) this.cursors[name] = key
    this.turns = afterTurn(this.turns, candidate)
    if (isRetry) this.#retryShare -= 1
    this.#selected.set(key, (this.#selected.get(key) ?? 0) + 1)
    if (step.position === undefined || !this.#rows.has(step.row)) this.#freeEntries -= 1
    if (!this.#rows.has(step.row)) this.#bytes += step.bytes
    this.#rows.add(step.row)
    this.#free = this.#bytes < admissionLimits.bytes ? this.#free - 1 : 0
    return true
  }

  /** Gives the keys of a line their turns, starting after the one that had the last. */
  async #read(priority: string, isRetry: boolean): Promise<Line> {
    const name = cursorName(priority, isRetry)
    const middle = afterFlow(priority + (this.cursors[name] ?? ''))
    const filter = { ...this.#filter, isRetry }
    let flows: Candidate[][] = []
    const reached =
      (await this.#collect(flows, middle, `${priority}~`, filter)) ??
      (await this.#collect(flows, priority, middle, filter))
    if (reached !== undefined) this.cursors[name] = reached.slice(priorityLength)
    const line: Line = { candidates: [], isPartial: reached !== undefined }
    for (; flows.length > 0; flows = flows.filter(flow => flow.length > 0))
      for (const flow of flows) line.candidates.push(flow.shift() as Candidate)
    this.#lines.set(name, line)
    return line
  }

  /** Adds the flows of a range that may start a step, until each free slot has one. Resolves to the last flow if it gave up. */
  async #collect(
    flows: Candidate[][],
    start: string,
    to: string,
    filter: TicketFilter,
  ): Promise<string | undefined> {
    const { sources, pause } = this.#ports
    for (let [from, page] = [start, 0]; flows.length < this.#free; page++) {
      const limit = Math.min((this.#free - flows.length) * 2 ** page, admissionLimits.flowsPerPage)
      // Pages that mostly fill slots are bounded by those slots.
      if (limit === admissionLimits.flowsPerPage && 2 * flows.length < page * limit) await pause()
      const found = await Promise.all(sources.map(source => source.flows(from, to, limit, filter)))
      const names = [...new Set(found.flat())].sort().slice(0, limit)
      if (names.length === 0) break
      const depth = Math.max(1, this.#free - flows.length - (this.#perKey === null ? names.length - 1 : 0))
      const heads = await this.#confirmedHeads(names, depth, filter)
      for (const [at, name] of names.entries()) {
        const flow = this.#candidatesOf(name, heads[at] as FlowHead, depth, filter)
        if (flow.length > 0) flows.push(flow)
      }
      if (names.length < limit) break
      if (page >= admissionLimits.pages && flows.length < this.#free) return names.at(-1)
      from = afterFlow(names.at(-1) as string)
    }
    return undefined
  }

  /** The head of an ordered key includes steps of starved lanes and of the other line, which no later step may pass. */
  #candidatesOf(flow: string, { steps, held }: FlowHead, depth: number, filter: TicketFilter): Candidate[] {
    const { starved, isRetry = false } = filter
    const [priority, key] = [flow.slice(0, priorityLength), flow.slice(priorityLength)]
    const keyLimit = this.#perKey === null || key === '' ? Number.POSITIVE_INFINITY : this.#perKey - held
    const blockedAt = steps.findIndex(
      step => starved.includes(step.lane) || (step.isRetry ?? false) !== isRetry,
    )
    const count = Math.min(
      depth,
      keyLimit - (this.#selected.get(key) ?? 0),
      blockedAt < 0 ? depth : blockedAt,
    )
    return steps
      .slice(0, Math.max(0, count))
      .map(step => ({ step, key, keyLimit, priority, isRetry, lane: step.lane }))
  }

  /**
   * [QU4] Groups are read at different times, so one read can find a step but miss its predecessor in another group. A second
   * read has the predecessors of all steps of the first.
   */
  async #confirmedHeads(flows: readonly string[], depth: number, filter: TicketFilter): Promise<FlowHead[]> {
    const { catchUp } = this.#ports
    const first = await this.#heads(flows, depth, filter)
    const found = new Set(first.flatMap(({ steps }) => steps.map(idOf)))
    if (catchUp === undefined || found.size === 0 || flows.every(flow => flow.length === priorityLength))
      return first
    await catchUp()
    return (await this.#heads(flows, depth, filter)).map(({ held, steps }) => {
      const end = steps.findIndex(step => !found.has(idOf(step)))
      return { held, steps: end < 0 ? steps : steps.slice(0, end) }
    })
  }

  async #heads(flows: readonly string[], depth: number, filter: TicketFilter): Promise<FlowHead[]> {
    const groups = await Promise.all(
      this.#ports.sources.map(source => source.heads(flows, depth, this.#perKey, filter)),
    )
    return flows.map((_, at) => {
      const parts = groups.map(heads => heads[at] as FlowHead)
      return {
        held: parts.reduce((sum, { held }) => sum + held, 0),
        steps: parts.flatMap(({ steps }) => steps).sort(inFlowOrder),
      }
    })
  }
}

function cursorName(priority: string, isRetry: boolean): string {
  return isRetry ? `r${priority}` : priority
}

function idOf({ row, queuedAt }: WaitingStep): string {
  return `${queuedAt} ${row}`
}
