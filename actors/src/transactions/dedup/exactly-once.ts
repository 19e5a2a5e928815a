/**
 * Exactly once (Lee and others, Implementing Linearizability at Large Scale and Low Latency, RIFL, 2015). The command
 * that has the effect also writes the record of the answer. Every command looks for a record before it has an effect.
 *
 * A record is removed when the client confirms the answer (the session's floor passes it), or when its retention ends
 * by the group's clock. An id without a record cannot execute again: the floor rejects ids below it, and the ledger of
 * expired ids (expired-ids.ts) rejects the others.
 */

import type { ApplyContext, ReadonlyStore, ReadonlyTable, Store } from '../../replicated/state-machine.ts'
import { getNumbered, setNumbered } from '../../replicated/store/store.ts'
import { oldRules } from '../../upgrade/old-rules.ts'
import type { Decision, Retention } from '../commands.ts'
import type { Attempt, TxKey } from '../messages.ts'
import type { Outcome, TxId } from '../operations.ts'
import { afterPrefix, type RecordRow, table, txId, txKey } from '../rows.ts'
import {
  addRetainedBytes,
  chargedBytes,
  dropRecord,
  isOversized,
  isUnderPressure,
  tightRetentionMs,
} from './capacity.ts'
import { isExpiredId } from './expired-ids.ts'

/** How long an answer is kept if the request sets no retention and its session never confirms the answer. */
export const defaultRetentionMs = 24 * 60 * 60 * 1_000

/**
 * Up to this many records are kept for that long. Beyond it they are kept for a shorter time, which is still longer
 * than any client retries.
 */
const recordsAtEase = 500_000
const crowdedRetentionMs = 15 * 60 * 1_000

/** A message or command with the fingerprint and the retention of its request. Most requests have neither. */
export function retained<const Plain extends object>(
  plain: Plain,
  {
    fingerprint,
    retainMs,
  }: { readonly fingerprint?: string | undefined; readonly retainMs?: number | undefined },
): Plain & Omit<Retention, 'firstIncomplete'> {
  if (fingerprint === undefined && retainMs === undefined) return plain
  return {
    ...plain,
    ...(fingerprint === undefined ? {} : { fingerprint }),
    ...(retainMs === undefined ? {} : { retainMs }),
  }
}

type Known = Extract<Decision, { status: 'decided' | 'expired' | 'conflictingRequest' }>

/** [EO1, EO2] The final answer for an id, if there is one. Undefined if the id may still execute. */
export function known(
  store: ReadonlyStore,
  id: TxId,
  tx: TxKey,
  record: RecordRow | undefined,
  fingerprint: string | undefined,
): Known | undefined {
  return answered(record, fingerprint) ?? (isExpired(store, id, tx) ? { status: 'expired' } : undefined)
}

function answered(record: RecordRow | undefined, fingerprint: string | undefined): Known | undefined {
  if (record?.outcome === undefined) return undefined
  const other =
    record.fingerprint !== undefined && fingerprint !== undefined && record.fingerprint !== fingerprint
  return other ? { status: 'conflictingRequest' } : { status: 'decided', outcome: record.outcome }
}

/** Nothing speaks against executing this attempt. */
export interface New {
  readonly status: 'new'
  readonly tx: TxKey
  readonly id: TxId
  /** Of its session. */
  readonly floor: number
  /** [EO10] The capacity that the record of its closed attempts uses. */
  readonly usedBytes: number
}

export function recorded(
  store: ReadonlyStore,
  { tx, attempt }: Attempt,
  fingerprint: string | undefined,
): Known | Extract<Decision, { status: 'closed' }> | New {
  const id = txId(tx)
  const own = txKey(id)
  const record = recordOf(store, id)
  const before = answered(record, fingerprint)
  if (before !== undefined) return before
  const { session, sequence } = id
  const floor = floorOf(store, session)
  if (sequence < floor || isExpiredId(store, own, session)) return { status: 'expired' }
  const closed = record?.closed ?? 0
  return closed >= attempt
    ? { status: 'closed', closed }
    : { status: 'new', tx: own, id, floor, usedBytes: record?.bytes ?? 0 }
}

export function recordOf(store: ReadonlyStore, { session, sequence }: TxId): RecordRow | undefined {
  return getNumbered(table.records(store), session, sequence)
}

/** [EO3] The answer is no longer kept, and the id must not execute. */
export function isExpired(store: ReadonlyStore, { session, sequence }: TxId, tx: TxKey): boolean {
  return sequence < floorOf(store, session) || isExpiredId(store, tx, session)
}

function floorOf(store: ReadonlyStore, session: string): number {
  return table.sessions(store).get(session)?.floor ?? 0
}

/** Records the final answer, which closes every attempt. `at`: the place of the coordinating key (EO8). */
export function record(
  store: Store,
  { attempt, fingerprint, retainMs, firstIncomplete }: Attempt & Retention,
  { id: { session, sequence }, floor, usedBytes }: New,
  at: number | undefined,
  outcome: Outcome,
  { timeMs, clusterVersion }: ApplyContext,
  sources?: readonly number[],
): Decision {
  const plain: RecordRow =
    at === undefined ? { outcome, closed: attempt, timeMs } : { outcome, closed: attempt, timeMs, at }
  const old = oldRules(clusterVersion)
  const row = sources === undefined || old.ignoresErasures ? plain : { ...plain, sources }
  const bytes = old.hasNoLimits ? 0 : chargedBytes(outcome, retainMs !== undefined)
  addRetainedBytes(store, bytes - usedBytes)
  setNumbered(
    table.records(store),
    session,
    sequence,
    fingerprint === undefined && retainMs === undefined && bytes === 0
      ? row
      : {
          ...row,
          ...(fingerprint === undefined ? {} : { fingerprint }),
          ...(retainMs === undefined ? {} : { retainUntilMs: timeMs + retainMs }),
          ...(bytes === 0 ? {} : { bytes }),
        },
    bytes,
  )
  if (firstIncomplete - floor >= floorStep) raiseFloor(store, session, floor, firstIncomplete, timeMs)
  return { status: 'decided', outcome }
}

/** The floor is raised in steps, so that not every transaction writes it. */
const floorStep = 32
/** Up to this many sequence numbers, trying each is cheaper than a search. */
const tryEach = 4_096

/** [EO4] The client has confirmed all answers below `to`. */
function raiseFloor(store: Store, session: string, from: number, to: number, timeMs: number): void {
  table.sessions(store).put(session, { floor: to, timeMs })
  const records = table.records(store)
  const forget = (sequence: number) => {
    const record = getNumbered(records, session, sequence)
    if (record === undefined || (record.retainUntilMs ?? 0) > timeMs) return
    dropRecord(store, { session, sequence }, record)
  }
  if (to - from > tryEach) for (const sequence of between(records, session, from, to)) forget(sequence)
  else for (let sequence = from; sequence < to; sequence++) forget(sequence)
}

function between(records: ReadonlyTable, session: string, from: number, to: number): number[] {
  const found: number[] = []
  const prefix = `${session}:`
  for (const [tx] of records.scan(prefix, afterPrefix(prefix))) {
    const sequence = Number(tx.slice(prefix.length))
    if (sequence >= from && sequence < to) found.push(sequence)
  }
  return found
}

/** Whether retention has ended, and nothing else needs the record. */
export function mayExpire(
  store: ReadonlyStore,
  tx: TxKey,
  record: RecordRow,
  { timeMs, clusterVersion }: Pick<ApplyContext, 'timeMs' | 'clusterVersion'>,
): boolean {
  if (table.unfinished(store).has(tx)) return false
  const old = oldRules(clusterVersion)
  const mayShorten = old.shortensRetention && record.retainUntilMs !== undefined
  if (mayShorten && isUnderPressure(store, clusterVersion) && record.timeMs + tightRetentionMs <= timeMs)
    return true
  return expiresAt(store, record, clusterVersion) <= timeMs || (!old.hasNoLimits && isOversized(record))
}

/** By the group's clock. [EO6] Only records without a retention of their own can expire sooner. */
export function expiresAt(store: ReadonlyStore, record: RecordRow, clusterVersion: number): number {
  if (record.retainUntilMs !== undefined) return record.retainUntilMs
  const isCrowded = !oldRules(clusterVersion).hasNoLimits && table.records(store).size > recordsAtEase
  return record.timeMs + (isCrowded ? crowdedRetentionMs : defaultRetentionMs)
}

/** The number of sessions whose floors a group remembers. */
export const maxRetainedSessions = 100_000
