/** Reads the index by which runs are listed (SG44), dispatched (SG41) and admitted (QU7). run-entries.ts has its layout. */
import type { IndexReader } from '@synod/actors'
import {
  type Chunk,
  chunkIn,
  chunkKeyIn,
  chunkRow,
  placeOf,
  queuedAtOf,
  queueKeyOf,
} from '../../runs/jobs/model/chunks.ts'
import type { SagaState } from '../../runs/journal/journal.ts'
import type { QueuedStep } from '../../runs/journal/lanes.ts'
import { actorIn } from '../model/actors/keys.ts'
import type { Row } from '../model/actors/row.ts'
import { chunkEntry, chunkKeyOfEntry, jobRows } from './chunk-lists.ts'
import { leasableMark, priorityLength, retryMark, sizeUnit } from './run-entries.ts'
import { leadingNumber, sortable, sortableLength } from './timer-index.ts'

export { priorityLength, runIndex } from './run-entries.ts'

/** The head of a flow has at most this many steps, from this many entries of each lane. */
export const maxHeadSteps = 300
export const maxHeadEntries = 128
/** Counting stuck runs reads at most twice this many entries of a list. */
const maxCountedEntries = 5_000

export interface RunFilter {
  readonly type?: string | undefined
  readonly state?: SagaState | undefined
  /** Omits the final states. */
  readonly isOpen?: boolean | undefined
  readonly sinceMs?: number | undefined
  readonly untilMs?: number | undefined
  /** A position of an earlier result. */
  readonly before?: string | undefined
}

export interface RunCount {
  readonly type: string
  readonly state: SagaState
  readonly count: number
}

export interface ReadyLane {
  /** With the version. */
  readonly id: string
  readonly name: string
  readonly version: number
}

export interface QueueCounts extends Readonly<Record<QueuedStep['status'], number>> {
  /** Those of the waiting steps, as they start a flow. */
  readonly priorities: readonly string[]
  /** When the oldest waiting step arrived, in Unix milliseconds. */
  readonly oldestMs: number | null
  /** The lanes of the waiting steps, and how many runs are ready in each. */
  readonly lanes: readonly (readonly [lane: string, ready: number])[]
  /** The priorities of the waiting retries, and how many retries hold a slot. */
  readonly retries: { readonly priorities: readonly string[]; readonly holders: number }
}

export interface TicketFilter {
  /** The lanes for which no worker has a free slot. */
  readonly starved: readonly string[]
  /** Selects either the retries or the first attempts. */
  readonly isRetry?: boolean
}

export interface WaitingStep {
  readonly row: string
  /** Of a job in the chunk whose head is `row`. */
  readonly position?: number
  readonly queuedAt: number
  /** Of the row or of the arguments of the chunk, roughly. */
  readonly bytes: number
  /** With its version. */
  readonly lane: string
  /** Whether it may be granted (QU15). */
  readonly isLeasable?: boolean
  readonly isRetry?: true
  /** Present if the end of its latest attempt, and not its arrival, decides its place. In Unix milliseconds. */
  readonly endMs?: number
}

export interface ReadyRun {
  readonly row: string
  readonly priority: string
  readonly position: string
}

/** The first attempts or the retries that wait in one lane with one priority. */
interface Line {
  readonly lane: string
  readonly priority: string
  readonly isRetry: boolean
}

export interface FlowHead {
  /** [QU5] The steps of its key that are in progress, including due retries of a higher priority. */
  readonly held: number
  readonly steps: readonly WaitingStep[]
}

/** Valid until the next event of the replica. */
export class RunIndex {
  readonly #index: IndexReader
  #waiting: { readonly queue: string; readonly lines: readonly Line[] } | undefined

  readonly #read: (row: string) => Row | undefined

  constructor(index: IndexReader, read: (row: string) => Row | undefined) {
    this.#read = read
    this.#index = index
  }

  /** The newest matches first. A position is a time and a row. `isRunType` excludes actors that look like journals. */
  list(
    { type, state, isOpen, sinceMs = 0, untilMs, before = '~' }: RunFilter,
    limit: number,
    isRunType: (type: string) => boolean,
  ): string[] {
    const end = untilMs !== undefined && sortable(untilMs) < before ? sortable(untilMs) : before
    const positions: string[] = []
    for (const one of this.runCounts(isRunType, type)) {
      if ((state ?? one.state) !== one.state || (isOpen && isFinal(one.state))) continue
      positions.push(...this.#listed(`l/${one.type}/${one.state}`, one.state, sortable(sinceMs), end, limit))
    }
    return positions.sort().reverse().slice(0, limit)
  }

  /** At least the newest `limit` runs of one list. */
  #listed(list: string, state: string | undefined, from: string, end: string, limit: number): string[] {
    // The entry of a chunk follows its jobs, so a page that ends within a chunk must be continued after that entry.
    const place = placeOf(actorIn(end.slice(sortableLength))?.key ?? '')
    const to = place === undefined ? end : `${end.slice(0, sortableLength)}${chunkEntry(place.chunkKey)}~`
    const positions: string[] = []
    for (const entry of this.#scan(`${list}/`, Number.POSITIVE_INFINITY, from, to, true)) {
      if (positions.length >= limit && entry < (positions.sort().at(-limit) as string)) break
      const time = entry.slice(0, sortableLength)
      const chunkKey = chunkKeyOfEntry(entry.slice(sortableLength))
      const rows =
        chunkKey === undefined
          ? [entry.slice(sortableLength)]
          : jobRows(
              chunkKey,
              this.#chunkAt(chunkRow(chunkKey)),
              one => one.state === state && sortable(one.atMs) === time,
            )
      for (const row of rows) if (time + row < end) positions.push(time + row)
    }
    return positions
  }

  #chunkAt(row: string): Chunk | undefined {
    return chunkIn(this.#read(row))
  }

  runCounts(isRunType: (type: string) => boolean, type?: string): RunCount[] {
    return this.#sum(type === undefined ? ['l/', 'o/'] : [`l/${type}/`, `o/${type}/`], isRunType)
  }

  /** [SG33] Of the unfinished runs. One in a final state counts as waiting until a process with its `onFailure` has reported it. */
  openCounts(isRunType: (type: string) => boolean): RunCount[] {
    return this.#sum(['l/', 'o/', 'd/'], isRunType).filter(({ state }) => !isFinal(state))
  }

  /** By type, and then by state. */
  #sum(prefixes: readonly string[], isRunType: (type: string) => boolean): RunCount[] {
    const counts = new Map<string, RunCount>()
    for (const [counter, count] of prefixes.flatMap(prefix => [...this.#index.counters(prefix)])) {
      const [, type = '', state = 'waiting'] = counter.split('/') as [string, string?, SagaState?]
      const list = `${type}/${state}`
      if (isRunType(type)) counts.set(list, { type, state, count: count + (counts.get(list)?.count ?? 0) })
    }
    return [...counts.keys()].sort().map(list => counts.get(list) as RunCount)
  }

  /** The runs of one of the `openCounts`, those without progress for the longest time first. */
  *openRows({ type, state }: RunCount): Generator<string> {
    const listed = new Set<string>()
    for (const position of this.#scan(`o/${type}/${state}/`, Number.POSITIVE_INFINITY)) {
      const row = position.slice(sortableLength)
      listed.add(row)
      yield row
    }
    if (state === 'waiting') yield* this.#scan(`d/${type}/`, Number.POSITIVE_INFINITY)
    for (const position of this.#scan(`l/${type}/${state}/`, Number.POSITIVE_INFINITY)) {
      const entry = position.slice(sortableLength)
      const chunkKey = chunkKeyOfEntry(entry)
      if (chunkKey !== undefined)
        yield* jobRows(chunkKey, this.#chunkAt(chunkRow(chunkKey)), one => one.state === state)
      else if (!listed.has(entry)) yield entry
    }
  }

  /** Those with a parked step, or without progress since `beforeMs`. A lower bound if both they and the others are many. */
  stuckCount({ type, state, count }: RunCount, beforeMs: number): number {
    if (state === 'parked') return count
    const [list, boundary] = [`o/${type}/${state}`, sortable(1 + Math.max(0, Math.ceil(beforeMs)))]
    const stuck = [...this.#scan(`${list}/`, maxCountedEntries, '', boundary)].length
    if (stuck < maxCountedEntries) return stuck
    const others = [...this.#scan(`${list}/`, maxCountedEntries, boundary)].length
    return others < maxCountedEntries ? this.#index.count(list) - others : stuck
  }

  lanes(): ReadyLane[] {
    return Array.from(this.#index.counters('r/'), ([id]) => {
      const [name = '', version] = id.slice(2).split('@')
      return { id, name, version: Number(version) }
    })
  }

  /** How many runs are ready in each lane, and how many steps wait in a queue to enter it. A lane may be listed repeatedly. */
  demand(): { readonly lane: string; readonly queue?: string; readonly count: number }[] {
    return [
      ...Array.from(this.#index.counters('r/'), ([id, count]) => ({ lane: id.slice(2), count })),
      ...Array.from(this.#index.counters('p/'), ([id, count]) => {
        const [, queue = '', lane = ''] = id.split('/')
        return { lane, queue, count }
      }),
    ]
  }

  /** First attempts, and then retries. `from`: a position of an earlier result. */
  *ready({ id }: ReadyLane, from = '', to = '~'): Generator<ReadyRun> {
    for (const position of this.#scan(`${id}/`, Number.POSITIVE_INFINITY, from, to)) {
      const start = position.startsWith(retryMark) ? retryMark.length : 0
      const end = start + priorityLength
      yield { row: position.slice(end + sortableLength), priority: position.slice(start, end), position }
    }
  }

  /** In dispatch order: the retries of one priority, or else the first attempts of all. */
  readyIn(lane: ReadyLane, retryPriority?: string): Generator<ReadyRun> {
    if (retryPriority === undefined) return this.ready(lane, '', retryMark)
    return this.ready(lane, retryMark + retryPriority, `${retryMark}${retryPriority}~`)
  }

  /** The priorities that have ready retries, in order. */
  retryPriorities({ name, version }: ReadyLane): string[] {
    const counters = this.#index.counters(`y/${name}@${version}/`)
    return Array.from(counters, ([counter]) => counter.slice(-priorityLength)).sort()
  }

  /** The queues in which this group has steps. */
  queues(): string[] {
    return [
      ...new Set(Array.from(this.#index.counters('q/'), ([counter]) => counter.split('/')[1] as string)),
    ]
  }

  count(queue: string, status: QueuedStep['status']): number {
    return this.#index.count(`q/${queue}/${status}`)
  }

  counts(queue: string, withAge: boolean): QueueCounts {
    const [oldest] = withAge ? this.#scan(`a/${queue}/`, 1) : []
    const waiting = this.#waitingIn(queue)
    return {
      lanes: Array.from(new Set(waiting.map(({ lane }) => lane)), lane => [
        lane,
        this.#index.count(`r/${lane}`),
      ]),
      waiting: this.count(queue, 'waiting'),
      admitted: this.count(queue, 'admitted'),
      running: this.count(queue, 'running'),
      paused: this.count(queue, 'paused'),
      priorities: [...new Set(waiting.map(({ priority }) => priority))],
      retries: {
        priorities: [...new Set(waiting.flatMap(({ priority, isRetry }) => (isRetry ? priority : [])))],
        holders: this.#index.count(`h/${queue}`),
      },
      oldestMs: oldest === undefined ? null : Math.floor(leadingNumber(oldest) / 1_000),
    }
  }

  /** The waiting steps, the newest first. A position is the time of a ticket and a row. */
  tickets(queue: string, before: string, limit: number): string[] {
    return [...this.#scan(`a/${queue}/`, limit, '', before, true)]
  }

  /** The flows with waiting steps in a range of positions of one priority. It costs one seek for each flow and lane. */
  flows(queue: string, from: string, to: string, limit: number, filter?: TicketFilter): string[] {
    const flows = new Set<string>()
    for (const line of this.#linesOf(queue, from, filter)) {
      for (let [start, count] = [from, 0]; count < limit; count++) {
        const [position] = this.#scan(byArrival(queue, line), 1, start, to)
        if (position === undefined) break
        const flow = position.slice(0, position.indexOf('/'))
        flows.add(flow)
        start = afterFlow(flow)
      }
    }
    return [...flows].sort().slice(0, limit)
  }

  /** `perKey` is the limit of steps in progress, if any. It keeps the order of a key, so the filter then does not apply. */
  head(queue: string, flow: string, depth: number, perKey: number | null, filter?: TicketFilter): FlowHead {
    const key = flow.slice(priorityLength)
    const isOrdered = perKey !== null && key !== ''
    const held =
      this.#index.count(`k/${queue}/${key}`) + (isOrdered ? this.#retriesAbove(queue, flow, perKey) : 0)
    const limit = isOrdered ? Math.min(depth, perKey - held) : depth
    if (limit <= 0) return { held, steps: [] }
    const steps = this.#linesOf(queue, flow, isOrdered ? undefined : filter).flatMap(
      (line): WaitingStep[] => {
        if (isOrdered || !filter?.isRetry) return this.#firstIn(queue, line, flow, limit)
        return Array.from(this.#scan(`t/${queue}/${line.lane}/${flow}/`, limit), position => ({
          ...stepAt(position.slice(sortableLength), line),
          endMs: leadingNumber(position),
        }))
      },
    )
    return { held, steps: steps.sort(inFlowOrder).slice(0, limit) }
  }

  /** At least the first `limit` steps of a flow in one line, by arrival. The tickets of chunks can interleave with others. */
  #firstIn(queue: string, line: Line, flow: string, limit: number): WaitingStep[] {
    const key = flow.slice(priorityLength)
    const steps: WaitingStep[] = []
    let entries = 0
    for (const entry of this.#scan(
      byArrival(queue, line),
      Number.POSITIVE_INFINITY,
      `${flow}/`,
      afterFlow(flow),
    )) {
      const step = stepAt(entry.slice(flow.length + 1), line)
      if (
        steps.length >= limit &&
        step.queuedAt >= (steps.sort(inFlowOrder)[limit - 1] as WaitingStep).queuedAt
      )
        break
      const chunk = chunkKeyIn(step.row) === undefined ? undefined : this.#chunkAt(step.row)
      if (chunk === undefined) steps.push(step)
      else
        for (const position of chunk.waiting)
          if (queueKeyOf(chunk, position) === key)
            steps.push({
              row: step.row,
              position,
              queuedAt: queuedAtOf(chunk, position),
              bytes: chunk.argsLength,
              lane: line.lane,
              isLeasable: true,
            })
      if (++entries >= maxHeadEntries) break
    }
    return steps
  }

  /** Retries take turns with lower priorities, which must not pass them within their key (QU5). */
  #retriesAbove(queue: string, flow: string, limit: number): number {
    const [priority, key] = [flow.slice(0, priorityLength), flow.slice(priorityLength)]
    return this.#waitingIn(queue)
      .filter(line => line.isRetry && line.priority < priority)
      .flatMap(line => [...this.#scan(`${byArrival(queue, line)}${line.priority}${key}/`, limit)]).length
  }

  #waitingIn(queue: string): readonly Line[] {
    if (this.#waiting?.queue !== queue) {
      const lines = Array.from(this.#index.counters(`p/${queue}/`), ([name]) => {
        const [, , lane = '', priority = '', mark] = name.split('/')
        return { lane, priority, isRetry: mark === retryMark }
      })
      this.#waiting = { queue, lines }
    }
    return this.#waiting.lines
  }

  /** Those with the priority of this flow. */
  #linesOf(queue: string, flow: string, filter: TicketFilter | undefined): Line[] {
    return this.#waitingIn(queue).filter(
      ({ lane, priority, isRetry }) =>
        flow.startsWith(priority) &&
        !filter?.starved.includes(lane) &&
        (filter?.isRetry ?? isRetry) === isRetry,
    )
  }

  /** The positions have no `prefix`. */
  *#scan(prefix: string, limit: number, from = '', to = '~', reverse = false): Generator<string> {
    let left = limit
    if (!(left > 0)) return
    for (const position of this.#index.scan({ from: prefix + from, to: prefix + to, reverse })) {
      yield position.slice(prefix.length)
      if (--left <= 0) return
    }
  }
}

function isFinal(state: SagaState): boolean {
  return state === 'completed' || state === 'compensated'
}

/** The first position after all steps of a flow. */
export function afterFlow(flow: string): string {
  return `${flow}/~`
}

export function inFlowOrder(a: WaitingStep, b: WaitingStep): number {
  return (a.endMs ?? 0) - (b.endMs ?? 0) || a.queuedAt - b.queuedAt
}

function byArrival(queue: string, { lane, isRetry }: Line): string {
  return isRetry ? `s/${queue}/${lane}/` : `q/${queue}/${lane}/`
}

function stepAt(position: string, { lane, isRetry }: Line): WaitingStep {
  const size = position[sortableLength] as string
  const isLeasable = size === leasableMark
  const bytes = isLeasable ? 0 : Number.parseInt(size, 36) * sizeUnit
  return {
    row: position.slice(sortableLength + 1),
    queuedAt: leadingNumber(position),
    bytes,
    lane,
    isLeasable,
    ...(isRetry && { isRetry }),
  }
}
