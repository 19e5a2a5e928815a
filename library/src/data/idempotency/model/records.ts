/** What the records of `once` and of sagas share: their settings and errors (../SPEC.md). */

import { DefiniteError, SynodError } from '@synod/cluster/client/errors.ts'
import * as is from '@synod/cluster/config/option-rules.ts'
import type { OptionRules } from '@synod/cluster/config/unknown-options.ts'
import type { ClusterTime } from '../../model/environment.ts'

export const onceType = 'synod.once'
/** Follows the user in the keys of the records that the mutations of browsers store. */
export const mutationKeyInfix = '/~live/'

/** The retention and capacity of the keys of `once` and of sagas. Use the same values in all processes. */
export interface IdempotencyOptions {
  /**
   * How long a key is honoured after its work has finished. By default, a key that you choose lasts 7 days, a generated key
   * 1 day, and a failed run 30 days. This option replaces all three. A change affects only later work.
   */
  readonly retentionMs?: number | undefined
  /** With this many keys, new ones are rejected with `CapacityExceeded`; default 140,000,000. Generated keys do not count. */
  readonly maxKeys?: number | undefined
  /**
   * Above this total, the oldest results over 1 KiB expire before their keys, and so do completed runs with generated keys;
   * default 10 % of the data folder's disk.
   */
  readonly maxResultBytes?: number | undefined
  /** Above this total, the oldest failed runs expire early, unless they have a `failedMs`; default 10 % of the data folder's disk. */
  readonly maxFailedBytes?: number | undefined
}

type Limits = Readonly<Record<keyof IdempotencyOptions, number>>

/** Members send these to their clients. */
export interface IdempotencyLimits extends Limits {
  /** Whether `defaultPeriodsMs` applies. `retentionMs` is then the shortest of those periods. */
  readonly hasDefaultRetention?: boolean
}

const dayMs = 86_400_000

/** Payment providers repeat a webhook for three days, and a failure may go unnoticed during a holiday. */
export const defaultPeriodsMs = { generatedKey: dayMs, chosenKey: 7 * dayMs, failedRun: 30 * dayMs } as const

/** How long a record is kept: its kind, or an explicit duration in milliseconds. */
export type Period = keyof typeof defaultPeriodsMs | number

const defaults: Limits = {
  retentionMs: defaultPeriodsMs.generatedKey,
  // A week of 230 chosen keys a second.
  maxKeys: 140_000_000,
  maxResultBytes: 32 << 20,
  maxFailedBytes: 32 << 20,
}

export const idempotencyRule = is.object({
  retentionMs: is.integer(1_000),
  maxKeys: is.count,
  maxResultBytes: is.integer(0),
  maxFailedBytes: is.integer(0),
} satisfies OptionRules<IdempotencyOptions>)

export function idempotencyLimits(options: IdempotencyOptions = {}): IdempotencyLimits {
  const given = Object.entries(options).filter(([, value]) => value !== undefined)
  return { ...defaults, ...Object.fromEntries(given), hasDefaultRetention: options.retentionMs === undefined }
}

/** What the actors that store records need from their application. */
export interface RecordSettings {
  /** The shortest period that a record without a retention of its own can have. */
  readonly retentionMs: number
  readonly hasDefaultRetention: boolean
  /** [IK4] Throws `CapacityExceeded`. */
  requireCapacity(type: string, key: string): void
  /** By the clock of the record's group. */
  nowMs(type: string, key: string): number
  /** The cluster's wall clock. Undefined while it is unknown. */
  wallMs(type: string, key: string): number | undefined
  /** All clocks of the record's group. */
  now(type: string, key: string): ClusterTime
  /** [QU4] The same in microseconds, but higher than in the previous call. It is the first of `count` reserved values. */
  order(wallMs: number, count?: number): number
}

/** The work for this key succeeded earlier, and was not repeated. Its result is no longer stored. */
export class ResultExpired extends SynodError {
  static override readonly code: string = 'SYNOD_RESULT_EXPIRED'
  override readonly name = 'ResultExpired'

  /** `subject`: like `saga orders 7`. */
  constructor(
    subject: string,
    cause = 'its result has expired: return at most 1 KiB, or raise idempotency.maxResultBytes',
  ) {
    super(`${subject} has already completed, and was not run again, but ${cause}`)
  }
}

/** The cluster stores as many idempotency keys as it may. The call had no effect, and can be retried later. */
export class CapacityExceeded extends DefiniteError {
  static override readonly code: string = 'SYNOD_CAPACITY_EXCEEDED'
  override readonly name = 'CapacityExceeded'
}

/** Methods change their state in place, and a record changes its fields with its format. */
export function replaceState(state: object, fields: object): void {
  for (const name of Object.keys(state)) if (!(name in fields)) Reflect.deleteProperty(state, name)
  Object.assign(state, fields)
}

/** For a key of `once` whose record has no result. */
export function resultExpired(key: string, record?: { readonly isRecordedWithRun?: true }): ResultExpired {
  const cause = record?.isRecordedWithRun && 'only the step that has committed it can read its result'
  return new ResultExpired(`the transaction with the key ${key}`, cause)
}
