/** [IK1] Transactions with an idempotency key. */
import type { Json } from '@synod/runtime/protocol'
import { timerNames } from '../../../runs/journal/journal-format.ts'
import { requireStorable } from '../../../runs/journal/results.ts'
import { decodeFlatOnce, isFlatJournal } from '../../../upgrade/flat-journal.ts'
import { extendRetention, periodOfOnce } from '../../../upgrade/retention.ts'
import { requireNotErased } from '../../erasure/model/tombstones.ts'
import { type Actor, actor, type Context } from '../../model/actors/definition.ts'
import { checkKey } from '../../model/actors/keys.ts'
import type { Transaction } from '../../model/transaction.ts'
import { markOf, type RetentionMark, retain } from './periods.ts'
import { onceType, type Period, type RecordSettings, replaceState, resultExpired } from './records.ts'

export { onceType }

export interface OnceRecord extends Readonly<RetentionMark> {
  readonly isExpired: boolean
  readonly result?: Json | undefined
  /** The journal of a run has the record of the key (SG51). */
  readonly isRecordedWithRun?: true
  /** Locates the result for other callers, without naming the tenant. A workflow URI-encodes the key of its run. */
  readonly resultAt?: { readonly id: string; readonly isEncoded: boolean } | undefined
}

export type OnceActor = Actor<{
  /** Throws `CapacityExceeded` if the key is new, and cannot be recorded. */
  admit(state: object): OnceRecord | undefined
  read(state: object): OnceRecord | undefined
  record(state: object, result: Json | undefined): void
  markRecordedWithRun(state: object, resultAt: OnceRecord['resultAt']): void
  expireIn(state: object, period: Period): void
  expireResult(state: object): void
}>

export function decodeOnce(state: object): OnceRecord | undefined {
  if (isFlatJournal(state)) return decodeFlatOnce(state)
  return 'isExpired' in state ? (state as OnceRecord) : undefined
}

export function onceActor(settings: RecordSettings): OnceActor {
  const { definition } = actor({
    type: onceType,
    alwaysStore: false,
    state: (): object => ({}),
    timers: {
      [timerNames.expire](state: object, context: Context): void {
        if (!extendRetention(state, context, periodOfOnce(context.key, state), settings))
          replaceState(state, {})
      },
    },
    on: {
      admit(state, _, { key }: Context): OnceRecord | undefined {
        const record = decodeOnce(state)
        if (record === undefined) settings.requireCapacity(onceType, key)
        return record
      },
      read: (state): OnceRecord | undefined => decodeOnce(state),
      record(state, result: Json | undefined, context: Context): void {
        replaceState(state, { isExpired: false, result })
        retain(state, context, 'chosenKey', settings)
      },
      markRecordedWithRun(state, resultAt: OnceRecord['resultAt'], context: Context): void {
        replaceState(state, { isExpired: true, isRecordedWithRun: true, resultAt })
        retain(state, context, 'generatedKey', settings)
      },
      expireIn: (state, period: Period, context: Context): void => retain(state, context, period, settings),
      expireResult(state): void {
        if (decodeOnce(state) !== undefined) replaceState(state, { isExpired: true, ...markOf(state) })
      },
    },
  })
  return { type: onceType, definition, isInternal: true }
}

/** It starts with the tenant of the run, so that `erase` finds it. The limit leaves space for the ID. */
export function stepResultKey(runKey: string, id: string): string {
  return `${runKey.split('/', 1)[0]?.slice(0, 800)}/${id}`
}

/** `retentionMs` replaces the retention of the application. */
export async function runOnce<Result>(
  tx: Transaction,
  records: OnceActor,
  key: string,
  body: (tx: Transaction) => Promise<Result>,
  retentionMs?: number,
): Promise<Result> {
  checkKey(onceType, key, 'an idempotency key')
  const record = tx.get(records, key)
  const [marker, own] = await Promise.all([requireNotErased(tx, onceType, key), record.admit()])
  let earlier = marker ?? own
  if (marker?.resultAt !== undefined) {
    const { id, isEncoded } = marker.resultAt
    // The key of a step has the form `type/tenant/…`.
    const [, tenant = ''] = key.split('/', 2)
    const resultKey = stepResultKey(isEncoded ? decodeURI(tenant) : tenant, id)
    earlier = (await tx.get(records, resultKey).read()) ?? marker
  }
  if (earlier?.isExpired === true) throw resultExpired(key, earlier)
  if (earlier !== undefined) return earlier.result as Result
  const result = await body(tx)
  await record.record(requireStorable(result, `the result for the key ${key}`))
  if (retentionMs !== undefined) await record.expireIn(retentionMs)
  return result
}
