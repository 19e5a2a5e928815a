/** Views of an actor from outside. */
import type { Json, Rows } from '../actor.ts'
import type { ActorId } from '../address.ts'
import type { Cell, Status } from './cell.ts'

const countedRows = 10_000
const shownRows = 12
const shownLength = 120

export interface ActorSummary {
  readonly id: ActorId
  readonly type: string
  readonly status: Status
  /** Waiting messages, urgent ones included. */
  readonly mailbox: number
  readonly handled: number
  readonly restarts: number
  readonly lastError: string | undefined
}

export interface ActorView {
  /** The node's monotonic clock, by which states note times. */
  readonly atMs: number
  readonly summary: ActorSummary
  readonly state: Json
  readonly timers: readonly { readonly name: string; readonly dueInMs: number }[]
  readonly rows?: RowsView
}

export interface RowsView {
  /** Counted up to 10,000. */
  readonly count: number
  /** In the order of their keys. Long values are cut. */
  readonly first: readonly { readonly key: string; readonly value: string }[]
}

export function summary(cell: Cell): ActorSummary {
  const { id, type, status, handled, restarts, lastError } = cell
  const mailbox = cell.mailbox.length + cell.urgent.length
  return { id, type: type.type, status, mailbox, handled, restarts, lastError: lastError?.message }
}

/** `rows`: left out by readers who look again and again, as reading them takes its time. */
export function view(cell: Cell, rows: Rows | undefined, now: number): ActorView {
  const timers = [...cell.timers.values()].map(({ name, due, delayMs, pending, file }) => ({
    name,
    dueInMs: pending || file !== undefined ? delayMs : due - now,
  }))
  const seen = { atMs: now, summary: summary(cell), state: describe(cell), timers }
  return rows === undefined ? seen : { ...seen, rows: look(rows) }
}

/** Counts at most 10,000 rows, because inspecting a large actor must not hold up its node. */
function look(rows: Rows): RowsView {
  let count = 0
  const first: { key: string; value: string }[] = []
  for (const [key, value] of rows.entries()) {
    if (first.length < shownRows) first.push({ key, value: brief(value) })
    if (++count === countedRows) break
  }
  return { count, first }
}

function brief(value: unknown): string {
  const text = JSON.stringify({ value }, withoutBytes).slice('{"value":'.length, -1)
  return text.length <= shownLength ? text : `${text.slice(0, shownLength)}…`
}

/** `part` is what `Buffer` makes of itself: a list of all its bytes. */
function withoutBytes(this: Readonly<Record<string, unknown>>, name: string, part: unknown): unknown {
  const value = this[name]
  return value instanceof Uint8Array ? `${value.length} bytes` : part
}

/** Shows the error if `describe` throws, because an inspector must work on a troubled actor, too. */
function describe(cell: Cell): Json {
  if (cell.status !== 'running') return null
  try {
    return cell.type.describe(cell.state)
  } catch (error) {
    return { describeFailed: String(error) }
  }
}
