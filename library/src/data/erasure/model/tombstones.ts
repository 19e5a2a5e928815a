/**
 * [ER5] A tombstone is a record of `once` without a result, under the digest of an erased key. So it expires, counts
 * towards `maxKeys` and is restored like any other record.
 */
import { createHash } from 'node:crypto'
import { defaultSessionLimits, type Operation, placement } from '@synod/actors'
import type { JournalActor } from '../../../runs/journal/journal-actor.ts'
import { timerNames } from '../../../runs/journal/journal-format.ts'
import type { OnceActor, OnceRecord } from '../../idempotency/model/once.ts'
import { onceType, replaceState } from '../../idempotency/model/records.ts'
import { type Actor, actor } from '../../model/actors/definition.ts'
import { actorIn, checkKey, keyspace, rowKey } from '../../model/actors/keys.ts'
import type { Transaction } from '../../model/transaction.ts'
import { KeyErased } from './errors.ts'

const Tombstone = {
  ...actor({
    type: onceType,
    alwaysStore: false,
    state: (): object => ({}),
    timers: { [timerNames.expire]: (state: object): void => replaceState(state, {}) },
    on: {
      read: (state): OnceRecord | undefined => ('isExpired' in state ? (state as OnceRecord) : undefined),
    },
  }),
  isInternal: true,
} as const

const RunTombstone = { ...Tombstone }

/** [TB3] The body of a repeated `once` must not run. A saga makes no call until its start has committed. */
export function needsLeaderRead(actor: Actor): boolean {
  return actor.type === onceType && actor !== RunTombstone
}

/** It has the placement of the record, so that both are in one group in every layout. */
function tombstoneKey(type: string, key: string): string | undefined {
  if (!key.includes('/')) return undefined
  const row = rowKey(type, key)
  const digest = createHash('sha256').update(row).digest('base64url')
  return `${placement(row).toString(16).padStart(8, '0')}~${digest}`
}

/** Undefined if the key cannot have a tombstone. */
export function tombstoneRow(type: string, key: string): string | undefined {
  const tombstone = tombstoneKey(type, key)
  return tombstone && rowKey(onceType, tombstone)
}

/** `expiresAtMs`: by the clock of the record's group. */
export function tombstoneWrites(type: string, key: string, expiresAtMs: number): Operation[] {
  const tombstone = tombstoneKey(type, key)
  if (tombstone === undefined) return []
  const value = { state: { isExpired: true, isRetained: true }, timers: { [timerNames.expire]: expiresAtMs } }
  return [{ op: 'put', keyspace, key: rowKey(onceType, tombstone), value }]
}

/**
 * Keeps other callers of `once` from repeating a transaction that is recorded with a run (SG51). They read the key's tombstone
 * anyway, and it reveals nothing about a tenant, so `erase` need not find it.
 */
export async function markRecordedWithRun(
  tx: Pick<Transaction, 'get'>,
  records: OnceActor,
  key: string,
  resultAt: OnceRecord['resultAt'],
): Promise<void> {
  // A key without a tombstone is the UUID of a step, which no other run uses.
  const record = tx.get(records, tombstoneKey(onceType, key) ?? key)
  await record.admit()
  await record.markRecordedWithRun(resultAt)
}

/** Throws `KeyErased`. Resolves to the marker of `markRecordedWithRun`, if any. The commit of `tx` validates the check. */
export async function requireNotErased(
  tx: Pick<Transaction, 'get'>,
  type: string,
  key: string,
): Promise<OnceRecord | undefined> {
  checkKey(type, key)
  const tombstone = tombstoneKey(type, key)
  const definition = type === onceType ? Tombstone : RunTombstone
  const found = tombstone === undefined ? undefined : await tx.get(definition, tombstone).read()
  if (found === undefined || found.isRecordedWithRun) return found
  throw new KeyErased(
    `the key ${key} was used before its tenant was erased, so its work was not run again: use another key for new work`,
  )
}

/** [ER8] Also reads the journal, so that both reads share a request. */
export async function requireRunNotErased(
  tx: Pick<Transaction, 'get'>,
  journals: JournalActor,
  key: string,
): Promise<void> {
  checkKey(journals.type, key)
  if (key.includes('/'))
    await Promise.all([requireNotErased(tx, journals.type, key), tx.get(journals, key).read()])
}

/**
 * [ER8] If there are too many operations, merges each check for an absent tombstone into the operation on its record.
 * A tombstone is written only when its record is deleted, so the version of an existing record covers it.
 */
export function foldTombstoneChecks(operations: readonly Operation[]): readonly Operation[] {
  if (operations.length <= defaultSessionLimits.operations) return operations
  const absent = new Set(
    operations.filter(one => one.op === 'check' && one.version === 0).map(({ key }) => key),
  )
  const folded = new Set<string>()
  const guarded = operations.map((operation): Operation => {
    const name = actorIn(operation.key)
    const row = name && tombstoneRow(name.type, name.key)
    if (row === undefined || !absent.has(row)) return operation
    folded.add(row)
    return operation.op === 'put' && operation.version === 0 ? { ...operation, unlessExists: row } : operation
  })
  return guarded.filter(({ key }) => !folded.has(key))
}
