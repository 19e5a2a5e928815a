/**
 * [ER5] A tombstone is a record of `once` without a result, under the digest of an erased key. So it expires, counts
 * towards `maxKeys` and is restored like any other record.
 */
import { createHash } from 'node:crypto'
import { type Operation, placement } from '@synod/actors'
import { actor } from '../actors/definition.ts'
import { checkKey, keyspace, rowKey } from '../actors/keys.ts'
import { onceType, replaceState } from '../idempotency/records.ts'
import { timerNames } from '../sagas/journal-format.ts'
import type { Transaction } from '../transactions/transaction.ts'
import { KeyErased } from './errors.ts'

const Tombstone = {
  ...actor({
    type: onceType,
    state: (): object => ({}),
    timers: { [timerNames.expire]: (state: object): void => replaceState(state, {}) },
    on: { exists: (state): boolean => 'isExpired' in state },
  }),
  isInternal: true,
} as const

/** It has the placement of the record, so that both are in one group in every layout. */
function tombstoneKey(type: string, key: string): string | undefined {
  if (!key.includes('/')) return undefined
  const row = rowKey(type, key)
  const digest = createHash('sha256').update(row).digest('base64url')
  return `${placement(row).toString(16).padStart(8, '0')}~${digest}`
}

/** `expiresAtMs`: by the clock of the record's group. */
export function tombstoneWrites(type: string, key: string, expiresAtMs: number): Operation[] {
  const tombstone = tombstoneKey(type, key)
  if (tombstone === undefined) return []
  const value = { state: { isExpired: true }, timers: { [timerNames.expire]: expiresAtMs } }
  return [{ op: 'put', keyspace, key: rowKey(onceType, tombstone), value }]
}

/** Throws `KeyErased`. The commit of `tx` validates the check. */
export async function requireNotErased(
  tx: Pick<Transaction, 'get'>,
  type: string,
  key: string,
): Promise<void> {
  checkKey(type, key)
  const tombstone = tombstoneKey(type, key)
  if (tombstone === undefined || !(await tx.get(Tombstone, tombstone).exists())) return
  throw new KeyErased(
    `the key ${key} was used before its tenant was erased, so its work was not run again: use another key for new work`,
  )
}
