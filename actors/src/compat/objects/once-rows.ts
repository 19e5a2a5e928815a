/**
 * The rows behind `once.ts`, in a table that the application's handlers do not see. For each session they hold the
 * first command that it may retry, and the answers from there on. A session is one client in one life of its process,
 * so most rows belong to clients that are gone. They are dropped an hour after the client's last command, by the
 * group's clock.
 */

import type { ApplyContext, Table } from '../../replicated/state-machine.ts'
import type { Invoke } from './once.ts'

/** The table name of these rows. No key of an application begins like this. */
export const onceTable = '\u0000once'

export interface Done {
  readonly result: unknown
  readonly print?: number | undefined
  /** By the group's clock. Rows of earlier versions have no time until a sweep visits them. */
  readonly timeMs?: number
  readonly weight?: number
}
/** The sequence number below which the session has all answers. Earlier versions stored only the number. */
type Floor = number | { readonly floor: number; readonly timeMs: number }

/** The total size of all answers, and the position where the search for old rows continues. */
interface Books {
  readonly weight: number
  readonly next: string
}
const booksName = '\u0000'

/** Longer than a client retries (`replica-client.ts`). */
const keptMs = 60 * 60 * 1_000
const answerLimits = { rows: 100_000, weight: 64 << 20, answer: 1 << 20 } as const
/** After every `every` commands, `rows` rows are checked: more than the commands add. */
const sweep = { every: 16, rows: 64 } as const

export function doneName(session: string, sequence: number): string {
  return `${session}/${String(sequence).padStart(12, '0')}`
}

export function floorOf(rows: Table, session: string): number {
  const row = rows.get(session) as Floor | undefined
  return typeof row === 'object' ? row.floor : (row ?? 0)
}

/** The session has all answers below `to`. Returns their total size. */
export function forget(rows: Table, session: string, to: number): number {
  let weight = 0
  for (const [name, row] of [...rows.scan(doneName(session, 0), doneName(session, to))]) {
    weight += (row as Done).weight ?? 0
    rows.delete(name)
  }
  return weight
}

/** Stores the answer, and drops old ones. Throws if there is no room; the command then changes nothing. */
export function remember(
  rows: Table,
  { name, session, sequence, firstIncomplete, print }: Invoke,
  floor: number,
  result: unknown,
  { index, timeMs }: ApplyContext,
): void {
  const weight = weightOf(result)
  if (weight > answerLimits.answer) {
    throw new RangeError(
      `the answer of ${name} is longer than ${answerLimits.answer >> 20} MiB: answer less, and query the rest`,
    )
  }
  const books = (rows.get(booksName) as Books | undefined) ?? { weight: 0, next: '' }
  const swept =
    index % sweep.every === 0 ? dropOld(rows, books.next, timeMs) : { weight: 0, next: books.next }
  let kept = books.weight + weight - swept.weight
  if (firstIncomplete > floor) {
    rows.put(session, { floor: firstIncomplete, timeMs })
    kept -= forget(rows, session, firstIncomplete)
  }
  rows.put(doneName(session, sequence), { result, print, timeMs, weight })
  rows.put(booksName, { weight: kept, next: swept.next })
  if (rows.size > answerLimits.rows || kept > answerLimits.weight) {
    throw new Error(
      'too many answers to other clients are kept for an hour: use one client for many commands',
    )
  }
}

function dropOld(rows: Table, from: string, timeMs: number): Books {
  const found: (readonly [name: string, row: unknown])[] = []
  for (const entry of rows.scan(from)) if (found.push(entry) === sweep.rows) break
  let weight = 0
  for (const [name, row] of found) {
    if (name === booksName) continue
    const dated = typeof row === 'number' ? { floor: row, timeMs } : { timeMs, ...(row as Done) }
    if (dated.timeMs + keptMs <= timeMs) {
      weight += (row as Done).weight ?? 0
      rows.delete(name)
    } else if (dated.timeMs === timeMs) rows.put(name, dated)
  }
  return { weight, next: found.length < sweep.rows ? '' : `${found.at(-1)?.[0]}\u0000` }
}

/** Roughly the bytes of an answer. It is the same on every member, whatever encoding it uses. */
function weightOf(value: unknown): number {
  if (typeof value === 'string') return value.length + 8
  if (typeof value !== 'object' || value === null) return 8
  if (ArrayBuffer.isView(value)) return value.byteLength + 8
  let weight = 8
  for (const [name, part] of Object.entries(value)) weight += name.length + weightOf(part)
  return weight
}
