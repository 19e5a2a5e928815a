/**
 * The index by which runs are listed (SG44), dispatched (SG41) and admitted (QU7).
 *
 *   entries                                                        counters
 *   l/<type>/<state>/<time><row>                                   l/<type>/<state>
 *   r/<lane>@<version>/<priority><order><row>                      r/<lane>@<version>
 *   r/<lane>@<version>/r<priority><order><row>                     y/<lane>@<version>/<priority>
 *   q/<queue>/<lane>@<version>/<priority><key>/<order><size><row>  p/<queue>/<lane>@<version>/<priority>
 *   s/<queue>/<lane>@<version>/<priority><key>/<order><size><row>  p/<queue>/<lane>@<version>/<priority>/r
 *   t/<queue>/<lane>@<version>/<priority><key>/<end><order><size><row>
 *   a/<queue>/<order><row>                                         q/<queue>/<status>, k/<queue>/<key>, h/<queue>
 *
 * `a` has the waiting steps, and `k` counts all others. `q` has the first attempts among the waiting steps. Retries are in `s` by
 * arrival, and in `t` by the end of their latest attempt. `y` counts the ready retries, and `h` the retries that hold a slot.
 * A priority and a key together are a _flow_. A chunk has one entry in `a`, and one in `q` for each of its flows (JB77).
 */
import { type IndexDefinition, type IndexReader, sizeOf } from '@synod/actors'
import { actorIn } from '../model/actors/keys.ts'
import { isRow, type Row } from '../model/actors/row.ts'
import { onceType } from '../model/idempotency/records.ts'
import { rowIndex } from '../model/indexes/row-index.ts'
import {
  type Chunk,
  chunkIn,
  chunkKeyIn,
  chunkRow,
  placeOf,
  queuedAtOf,
  queueKeyOf,
} from '../model/jobs/chunks.ts'
import { maxPriority } from '../model/queues/definition.ts'
import { awaitsGrant, grantLimits } from '../model/queues/grants.ts'
import { type SagaState, sagaState } from '../model/sagas/journal.ts'
import { decodeJournal, isJournalState } from '../model/sagas/journal-format.ts'
import {
  isReadyForRetry,
  laneAfterAdmission,
  laneName,
  lastAttemptEndMs,
  type QueuedStep,
  readinessOf,
  ticketsOf,
} from '../model/sagas/lanes.ts'
import { chunkEntry, chunkKeyOfEntry, jobRows, listsOf } from './chunk-lists.ts'
import { leadingNumber, sortable, sortableLength } from './timer-index.ts'

export const priorityLength = 3
/** The head of a flow has at most this many steps, from this many entries of each lane. */
export const maxHeadSteps = 300
export const maxHeadEntries = 128
/** The size of a row is one base-36 digit of this unit. */
const sizeUnit = 64 << 10
/** In place of the size of a job that may be granted, or of a chunk, which is always small. */
const leasableMark = '-'
/** It sorts after all priorities. */
const retryMark = 'r'

/** Higher priorities sort first. */
function priorityText(priority = 0): string {
  return String(maxPriority - priority).padStart(priorityLength, '0')
}

type Entries = ReturnType<NonNullable<IndexDefinition['entries']>>

function chunkEntries(chunkKey: string, chunk: Chunk): Entries {
  const { type, step } = chunk.start
  const queue = step.queue.name
  const positions = new Set<string>()
  const tally = new Map<string, number>()
  const add = (counter: string, amount: number): unknown =>
    tally.set(counter, (tally.get(counter) ?? 0) + amount)
  for (const { state, atMs, positions: jobs } of listsOf(chunk)) {
    positions.add(`l/${type}/${state}/${sortable(atMs)}${chunkEntry(chunkKey)}`)
    add(`l/${type}/${state}`, jobs.length)
    if (state !== 'completed') add(`q/${queue}/${state}`, jobs.length)
    if (state !== 'running') continue
    if (chunk.queueKeys === undefined) add(`k/${queue}/`, jobs.length)
    else for (const job of jobs) add(`k/${queue}/${queueKeyOf(chunk, job)}`, 1)
  }
  if (chunk.waiting.length > 0) {
    const row = chunkRow(chunkKey)
    const line = `${queue}/${laneName(type, 'execute', step)}@0/${priorityText(step.queue.priority)}`
    positions.add(`a/${queue}/${sortable(chunk.queuedAt)}${row}`)
    add(`p/${line}`, chunk.waiting.length)
    for (const [key, [first = 0]] of Map.groupBy(chunk.waiting, job => queueKeyOf(chunk, job)))
      positions.add(`q/${line}${key}/${sortable(queuedAtOf(chunk, first))}${leasableMark}${row}`)
  }
  return { positions: [...positions], tally: [...tally] }
}

function entriesOf(row: string, stored: Row): Entries {
  const [chunkKey, chunk] = [chunkKeyIn(row), chunkIn(stored)]
  if (chunkKey !== undefined && chunk !== undefined) return chunkEntries(chunkKey, chunk)
  if (!isRow(stored) || !isJournalState(stored.state as object)) return undefined
  const type = actorIn(row)?.type ?? onceType
  const journal = type === onceType ? undefined : decodeJournal(stored.state as object)
  if (journal === undefined) return undefined
  const listed = `l/${type}/${sagaState(journal)}`
  const positions = [`${listed}/${sortable(journal.endedAtMs ?? journal.startedAtMs ?? 0)}${row}`]
  const counters = [listed]
  const ready = readinessOf(type, journal)
  const tickets = ticketsOf(journal)
  if (ready !== undefined) {
    const lane = `r/${ready.lane}@${ready.version}`
    const admitted = tickets.find(({ status }) => status === 'admitted')
    const priority = priorityText(admitted?.ticket.priority ?? journal.priority)
    // An admitted step has had its turn in its queue.
    const isRetry = admitted === undefined && journal.attempt > 0 && isReadyForRetry(journal)
    positions.push(`${lane}/${isRetry ? retryMark : ''}${priority}${sortable(journal.readyAt ?? 0)}${row}`)
    counters.push(lane)
    if (isRetry) counters.push(`y/${ready.lane}@${ready.version}/${priority}`)
  }
  let size: string | undefined
  for (const { step, ticket, status } of tickets) {
    const [queue, priority, order] = [
      ticket.name,
      priorityText(ticket.priority),
      sortable(step.queuedAt ?? 0),
    ]
    const endMs = lastAttemptEndMs(journal, step)
    counters.push(`q/${queue}/${status}`)
    if (status !== 'waiting') {
      counters.push(`k/${queue}/${ticket.key}`)
      if (status !== 'paused' && endMs !== undefined) counters.push(`h/${queue}`)
      continue
    }
    size ??= sizeMark(sizeOf(stored.state), awaitsGrant(journal))
    const line = `${queue}/${laneAfterAdmission(type, journal, step)}/${priority}`
    const [flow, entry] = [`${line}${ticket.key}`, `${order}${size}${row}`]
    positions.push(`a/${queue}/${order}${row}`)
    if (endMs === undefined) positions.push(`q/${flow}/${entry}`)
    else positions.push(`s/${flow}/${entry}`, `t/${flow}/${sortable(endMs)}${entry}`)
    counters.push(endMs === undefined ? `p/${line}` : `p/${line}/${retryMark}`)
  }
  return { positions, tally: counters.map(counter => [counter, 1]) }
}

function sizeMark(bytes: number, isGrantable: boolean): string {
  if (isGrantable && bytes <= grantLimits.jobBytes) return leasableMark
  return Math.min(35, Math.round(bytes / sizeUnit)).toString(36)
}

export const runIndex: IndexDefinition = rowIndex({
  name: 'runs',
  version: 4,
  isForBackgroundWork: true,
  entries: entriesOf,
})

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
  /** Only from 0.7.0: the rows that are leased, although they look as if they wait (QU25). */
  readonly leased?: readonly string[]
  /** Selects either the retries or the first attempts. */
  readonly isRetry?: boolean
}

export interface WaitingStep {
  readonly row: string
  /** Of a job in the chunk whose head is `row`. */
  readonly position?: number
  readonly queuedAt: number
  /** Of the row, roughly. */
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

  /** The newest matches first. A position is a time and a row. `isSagaType` excludes actors that look like journals. */
  list(
    { type, state, isOpen, sinceMs = 0, untilMs, before = '~' }: RunFilter,
    limit: number,
    isSagaType: (type: string) => boolean,
  ): string[] {
    const end = untilMs !== undefined && sortable(untilMs) < before ? sortable(untilMs) : before
    const positions: string[] = []
    for (const [counter] of this.#index.counters(type === undefined ? 'l/' : `l/${type}/`)) {
      const [, ownType = '', ownState] = counter.split('/')
      if ((state ?? ownState) !== ownState || !isSagaType(ownType)) continue
      if (isOpen && (ownState === 'completed' || ownState === 'compensated')) continue
      positions.push(...this.#listed(counter, ownState, sortable(sinceMs), end, limit))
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

  runCounts(isSagaType: (type: string) => boolean): RunCount[] {
    return Array.from(this.#index.counters('l/'), ([counter, count]) => {
      const [, type = '', state] = counter.split('/')
      return { type, state: state as SagaState, count }
    }).filter(({ type }) => isSagaType(type))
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
    const leased = new Set(filter?.leased)
    const flows = new Set<string>()
    for (const line of this.#linesOf(queue, from, filter)) {
      for (let [start, count] = [from, 0]; count < limit; count++) {
        const [position] = this.#unleased(byArrival(queue, line), start, to, leased)
        if (position === undefined) break
        const flow = position.slice(0, position.indexOf('/'))
        flows.add(flow)
        start = afterFlow(flow)
      }
    }
    return [...flows].sort().slice(0, limit)
  }

  /** `perKey` is the limit of steps in progress, if any. It keeps the order of a key, so the filter then excludes only leased jobs. */
  head(queue: string, flow: string, depth: number, perKey: number | null, filter?: TicketFilter): FlowHead {
    const key = flow.slice(priorityLength)
    const isOrdered = perKey !== null && key !== ''
    const held =
      this.#index.count(`k/${queue}/${key}`) + (isOrdered ? this.#retriesAbove(queue, flow, perKey) : 0)
    const limit = isOrdered ? Math.min(depth, perKey - held) : depth
    if (limit <= 0) return { held, steps: [] }
    const leased = new Set(filter?.leased)
    const steps = this.#linesOf(queue, flow, isOrdered ? undefined : filter).flatMap(
      (line): WaitingStep[] => {
        if (isOrdered || !filter?.isRetry) return this.#firstIn(queue, line, flow, limit, leased)
        return Array.from(this.#scan(`t/${queue}/${line.lane}/${flow}/`, limit), position => ({
          ...stepAt(position.slice(sortableLength), line),
          endMs: leadingNumber(position),
        }))
      },
    )
    return { held, steps: steps.sort(inFlowOrder).slice(0, limit) }
  }

  /** At least the first `limit` steps of a flow in one line, by arrival. The tickets of chunks can interleave with others. */
  #firstIn(
    queue: string,
    line: Line,
    flow: string,
    limit: number,
    leased: ReadonlySet<string>,
  ): WaitingStep[] {
    const key = flow.slice(priorityLength)
    const steps: WaitingStep[] = []
    let entries = 0
    for (const entry of this.#unleased(byArrival(queue, line), `${flow}/`, afterFlow(flow), leased)) {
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
              bytes: 0,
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

  *#unleased(prefix: string, from: string, to: string, leased: ReadonlySet<string>): Generator<string> {
    for (const position of this.#scan(prefix, Number.POSITIVE_INFINITY, from, to))
      if (!leased.has(position.slice(position.indexOf('/') + sortableLength + 2))) yield position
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
