/**
 * The index by which runs are listed (SG44), dispatched (SG41) and admitted (QU7).
 *
 *   entries                                            counters
 *   l/<type>/<state>/<time><row>                       l/<type>/<state>
 *   r/<lane>@<version>/<priority><order><row>          r/<lane>@<version>
 *   q/<queue>/<priority><key>/<order><size><row>       q/<queue>/<status>, p/<queue>/<priority>, k/<queue>/<key>
 *   a/<queue>/<order><row>
 *
 * `q` and `a` have the waiting steps, and `k` counts all others. A priority and a key together are a _flow_.
 */
import { type IndexDefinition, type IndexReader, sizeOf } from '@synod/actors'
import { actorIn } from '../model/actors/keys.ts'
import { isRow, type Row } from '../model/actors/row.ts'
import { onceType } from '../model/idempotency/records.ts'
import { rowIndex } from '../model/indexes/row-index.ts'
import { maxPriority } from '../model/queues/definition.ts'
import { type SagaState, sagaState } from '../model/sagas/journal.ts'
import { decodeJournal, isJournalState } from '../model/sagas/journal-format.ts'
import { type QueuedStep, readinessOf, ticketsOf } from '../model/sagas/lanes.ts'
import { leadingNumber, sortable, sortableLength } from './timer-index.ts'

export const priorityLength = 3
/** The size of a row is one base-36 digit of this unit. */
const sizeUnit = 64 << 10

/** Higher priorities sort first. */
function priorityText(priority = 0): string {
  return String(maxPriority - priority).padStart(priorityLength, '0')
}

function entriesOf(row: string, stored: Row): ReturnType<NonNullable<IndexDefinition['entries']>> {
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
    const priority = tickets.find(({ status }) => status === 'admitted')?.ticket.priority ?? journal.priority
    positions.push(`${lane}/${priorityText(priority)}${sortable(journal.readyAt ?? 0)}${row}`)
    counters.push(lane)
  }
  let size: string | undefined
  for (const { step, ticket, status } of tickets) {
    const [queue, priority, order] = [
      ticket.name,
      priorityText(ticket.priority),
      sortable(step.queuedAt ?? 0),
    ]
    counters.push(
      `q/${queue}/${status}`,
      status === 'waiting' ? `p/${queue}/${priority}` : `k/${queue}/${ticket.key}`,
    )
    if (status !== 'waiting') continue
    size ??= Math.min(35, Math.round(sizeOf(stored.state) / sizeUnit)).toString(36)
    positions.push(`q/${queue}/${priority}${ticket.key}/${order}${size}${row}`, `a/${queue}/${order}${row}`)
  }
  return { positions, tally: counters.map(counter => [counter, 1]) }
}

export const runIndex: IndexDefinition = rowIndex({
  name: 'runs',
  version: 1,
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
}

export interface WaitingStep {
  readonly row: string
  readonly queuedAt: number
  /** Of the row, roughly. */
  readonly bytes: number
}

export interface FlowHead {
  /** [QU5] The steps of its key that are in progress. */
  readonly held: number
  readonly steps: readonly WaitingStep[]
}

/** Valid until the next event of the replica. */
export class RunIndex {
  readonly #index: IndexReader

  constructor(index: IndexReader) {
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
      positions.push(...this.#scan(`${counter}/`, limit, sortable(sinceMs), end, true))
    }
    return positions.sort().reverse().slice(0, limit)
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

  /** In dispatch order. `from`: a position of an earlier result. */
  *ready({ id }: ReadyLane, from = ''): Generator<{ readonly row: string; readonly position: string }> {
    for (const position of this.#scan(`${id}/`, Number.POSITIVE_INFINITY, from))
      yield { row: position.slice(priorityLength + sortableLength), position }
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
    return {
      waiting: this.count(queue, 'waiting'),
      admitted: this.count(queue, 'admitted'),
      running: this.count(queue, 'running'),
      paused: this.count(queue, 'paused'),
      priorities: Array.from(this.#index.counters(`p/${queue}/`), ([counter]) =>
        counter.slice(-priorityLength),
      ),
      oldestMs: oldest === undefined ? null : Math.floor(leadingNumber(oldest) / 1_000),
    }
  }

  /** The waiting steps, the newest first. A position is the time of a ticket and a row. */
  tickets(queue: string, before: string, limit: number): string[] {
    return [...this.#scan(`a/${queue}/`, limit, '', before, true)]
  }

  /** The flows with waiting steps in a range of positions. It costs one seek for each. */
  flows(queue: string, from: string, to: string, limit: number): string[] {
    const flows: string[] = []
    for (let start = from; flows.length < limit; start = afterFlow(flows.at(-1) as string)) {
      const [position] = this.#scan(`q/${queue}/`, 1, start, to)
      if (position === undefined) break
      flows.push(position.slice(0, position.indexOf('/')))
    }
    return flows
  }

  /** `perKey`: the limit of steps in progress, if any. */
  head(queue: string, flow: string, depth: number, perKey: number | null): FlowHead {
    const key = flow.slice(priorityLength)
    const held = this.#index.count(`k/${queue}/${key}`)
    const limit = perKey === null || key === '' ? depth : Math.min(depth, perKey - held)
    const steps = Array.from(this.#scan(`q/${queue}/${flow}/`, limit), position => ({
      row: position.slice(sortableLength + 1),
      queuedAt: leadingNumber(position),
      bytes: Number.parseInt(position[sortableLength] as string, 36) * sizeUnit,
    }))
    return { held, steps }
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
