/** The rows of a shard's store, with typed access. Values are frozen: to change one, put a new one. */

import type { Json } from '@synod/runtime/protocol'
import type { BigInteger } from '../big-integer.ts'
import type { Pending } from '../concurrency/escrow.ts'
import type { Age } from '../concurrency/waiting.ts'
import type { ReadonlyStore, ReadonlyTable, Store, Table } from '../replicated/state-machine.ts'
import { numberedName } from '../replicated/store/sequence-ring.ts'
import type { Assignment, Tallies } from '../sharding/shard-map.ts'
import type { NumberedResult } from './commands.ts'
import type { Attempt, Numbered, TxKey } from './messages.ts'
import type { RowPlace } from './migration/moved-rows.ts'
import type { Outcome, TxId } from './operations.ts'

/** `v/<keyspace>/<key>` */
export interface Stored {
  readonly value: Json
  /**
   * The position of the command that wrote the value (or prepared it). Versions grow with every change, and are never
   * reused after a delete.
   */
  readonly version: number
}
/** `l/<keyspace>/<key>`: the prepared transactions that lock a key. Adds are in `e/` instead. */
export type LockRow = { readonly exclusive: TxKey } | { readonly shared: readonly TxKey[] }
/** `p/<tx>`: a share that is prepared here, and waits for its coordinator's decision. */
export interface PreparedRow extends Attempt {
  readonly age: Age
  readonly coordinator: string
  readonly participants: readonly string[]
  readonly operations: readonly Numbered[]
  readonly results: readonly NumberedResult[]
  /** The position of the prepare in this group's history. */
  readonly prepared: number
  readonly timeMs: number
}
/** `r/<tx>`: the final answer, or the last closed attempt if there is no answer. */
export interface RecordRow {
  readonly outcome?: Outcome
  /** The last closed attempt; 0 if there is none. */
  readonly closed: number
  /** The age of the first attempt, so that later attempts keep their turn. */
  readonly age?: Age
  readonly fingerprint?: string
  /**
   * The record is kept at least until then. If undefined: until the session's floor passes it, or its retention ends.
   */
  readonly retainUntilMs?: number
  readonly timeMs: number
  /** [EO8] The `placement` of the key by which this group coordinated. Missing in old records (`omitsKeyPositions`). */
  readonly at?: number
  /** [PG2] The placements of the keys whose names or values are in the outcome. */
  readonly sources?: readonly number[]
  /** How much of the room for kept answers it uses. */
  readonly bytes?: number
}
/** `u/<tx>`: committed here, but not yet finished by these groups. */
export interface UnfinishedRow {
  readonly attempt: number
  /** Group → position of the prepare that is committed there. */
  readonly owing: Readonly<Record<string, number>>
}
/** `t/<tx>`: aborted here. This attempt and older ones get no vote. */
export interface TombstoneRow {
  readonly attempt: number
  readonly timeMs: number
}
/** `s/<session>`: the client has all answers below `floor`. */
export interface SessionRow {
  readonly floor: number
  readonly timeMs: number
}
/** `tally/<keyspace>/<measure>`: the amounts that came from and went to the outside world. */
export interface TallyRow {
  readonly in: BigInteger
  readonly out: BigInteger
}

/** The row `arrival`: how far the rows of a shard that moves have come to this group (SH11). */
export interface ArrivalRow {
  readonly since: number
  /** The last row of the latest portion, and of the one before. */
  readonly last: RowPlace | null
  readonly after: RowPlace | null
  readonly isOver: boolean
  /** [TX41] The values of the latest portion, if it was itemized. */
  readonly items?: readonly string[]
}

/** The kinds of rows. For example, the record of `tx` has the key `r/<tx>`. Most tables are empty most of the time. */
export const tables = ['v', 'l', 'g', 'e', 'p', 'r', 'u', 't', 's', 'x', 'tally'] as const
export type TableName = (typeof tables)[number]

type TableOf<S, Row> = S extends Store ? Table<Row> : ReadonlyTable<Row>

function kind<Row>(name: TableName) {
  return <S extends ReadonlyStore>(store: S) => store.table(name) as TableOf<S, Row>
}

/** Typed access to each kind of rows. An item is `keyspace/key`. */
export const table = {
  /** By item. */
  values: kind<Stored>('v'),
  /** By item. */
  locks: kind<LockRow>('l'),
  /** By prefix of items: the transactions that lock the range. */
  ranges: kind<readonly TxKey[]>('g'),
  /** By item. */
  escrow: kind<Pending>('e'),
  prepared: kind<PreparedRow>('p'),
  records: kind<RecordRow>('r'),
  unfinished: kind<UnfinishedRow>('u'),
  tombstones: kind<TombstoneRow>('t'),
  sessions: kind<SessionRow>('s'),
  /** By bucket: the hashes of expired ids. */
  ledger: kind<readonly number[]>('x'),
  /** By `keyspace/measure`. */
  tallies: kind<TallyRow>('tally'),
} as const

/** The keys of single rows. */
export const rowKey = {
  assignment: 'assignment',
  arrival: 'arrival',
  /** The number of range locks. */
  ranges: 'ranges',
  /** The number of ids that the ledger of expired ids has recorded. */
  ledger: 'ledger',
  /** The bytes of the answers that are kept. */
  answers: 'answers',
  /** [EO11] The saved cursor of the sweep. */
  sweep: 'sweep',
  /** [TX43] The tracked indexes. The rows `predicates.<bucket>` hold their tracked values. */
  predicates: 'predicates',
  /** [TX55] The window of index labels. The rows that start with `labels.` and `labels:` hold its contents. */
  labels: 'labels',
  /** [TX71] The unique constraints that writers must state. */
  constraints: 'constraints',
  /** [TX82] The feeds for which writes are marked. */
  feeds: 'feeds',
  /** [PG1] The erasures whose stored responses are not yet redacted. */
  erasures: 'erasures',
  /** [PG2] The position of the last command that completed a redaction. */
  purge: 'purge',
} as const

export function assignmentOf(store: ReadonlyStore): Assignment | undefined {
  return store.get(rowKey.assignment) as Assignment | undefined
}

export function talliesIn(store: ReadonlyStore): Tallies {
  return Object.fromEntries(table.tallies(store).scan())
}

/** Each place holds the key of one recent id. */
const recent = Array.from({ length: 2_048 }, () => ({ session: '', sequence: -1, key: '' }))

/**
 * A node looks for the key of a transaction up to six times in its maps. So it gets the same string each time, which
 * V8 hashes once, and compares by its address.
 */
export function txKey({ session, sequence }: TxId): TxKey {
  const spread = 251 * session.charCodeAt(session.length - 1)
  const place = recent[(sequence + spread) & (recent.length - 1)] as (typeof recent)[number]
  if (place.sequence !== sequence || place.session !== session) {
    place.session = session
    place.sequence = sequence
    place.key = numberedName(session, sequence)
  }
  return place.key
}

export function txId(tx: TxKey): TxId {
  const sequence = tx.charCodeAt(lastSession.length) === colon ? digitsFrom(tx, lastSession.length + 1) : -1
  // `startsWith` takes three times as long.
  if (sequence >= 0 && tx.lastIndexOf(lastSession, 0) === 0) return { session: lastSession, sequence }
  const end = tx.lastIndexOf(':')
  lastSession = ownSession(tx.slice(0, end))
  return { session: lastSession, sequence: Number(tx.slice(end + 1)) }
}

const [colon, zero] = [58, 48]

/** The number with which a text ends, or -1 unless there are only digits, and few enough to be exact. */
function digitsFrom(text: string, from: number): number {
  if (text.length - from > 15) return -1
  let number = 0
  for (let at = from; at < text.length; at++) {
    const digit = text.charCodeAt(at) - zero
    if (digit < 0 || digit > 9) return -1
    number = 10 * number + digit
  }
  return number
}

/** Most transactions follow another one of the same session. */
let lastSession = ''
const sessions = new Map<string, string>()
/** At this number, all sessions are dropped from the cache. */
const maxSessions = 1_000

/**
 * Keeps one string for each session. A string read from bytes is a slice of the long text of its batch. Such a slice
 * keeps the whole text alive, and V8 hashes and compares it slowly.
 */
function ownSession(part: string): string {
  const known = sessions.get(part)
  if (known !== undefined) return known
  const own = JSON.parse(JSON.stringify(part)) as string
  if (sessions.size === maxSessions) sessions.clear()
  sessions.set(own, own)
  return own
}

/** The same text as a new string that shares no memory with others, for keys that are stored (see above). */
export function ownText(tx: TxKey): TxKey {
  return txKey(txId(tx))
}

/** The smallest string above all strings that start with `prefix` (which must not be empty). */
export function afterPrefix(prefix: string): string {
  const last = prefix.length - 1
  const unit = prefix.charCodeAt(last)
  if (unit === 0xffff) return afterPrefix(prefix.slice(0, last))
  return prefix.slice(0, last) + String.fromCharCode(unit + 1)
}
