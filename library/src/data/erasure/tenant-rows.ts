/** Reads the rows of a tenant in pages, and builds their deletions. */
import type { Operation } from '@synod/actors'
import type { Found } from '@synod/cluster/client/optimistic-retry.ts'
import { isDeletable } from '../../runs/journal/journal.ts'
import { type StoredJournal, timerNames } from '../../runs/journal/journal-format.ts'
import { periodOfRun } from '../../runs/journal/retention.ts'
import type { RunName } from '../../runs/worker/journal-store.ts'
import { missingRetentionMs, periodOfOnce } from '../../upgrade/retention.ts'
import type { Groups } from '../groups/groups.ts'
import { durationOf, markOf, type RetentionMark } from '../idempotency/model/periods.ts'
import { onceType, type Period, type RecordSettings } from '../idempotency/model/records.ts'
import { actorIn, keyspace } from '../model/actors/keys.ts'
import { isRow, treeIn } from '../model/actors/row.ts'
import type { Caller } from '../model/environment.ts'
import type { Store } from '../store/store.ts'
import { isMessageKey, requestOf, requestRowIn } from '../timers/model/message-rows.ts'
import type { OutboxRequest } from '../timers/model/timers.ts'
import { erasureKey } from './model/marker-format.ts'
import { tombstoneWrites } from './model/tombstones.ts'

/** A record takes two of the 1,000 operations of a transaction. */
const maxBatchRows = 250

export interface TenantRow extends RunName, RetentionMark {
  readonly row: string
  readonly version: number
  readonly journal: StoredJournal | undefined
  /** The outbox of an actor, or the request in this row. */
  readonly requested: readonly OutboxRequest[]
  readonly sender: RunName
  readonly expiresAtMs: number | undefined
  /** Undefined if the row is not a record. */
  readonly period: Period | undefined
}

export interface Page {
  readonly rows: readonly TenantRow[]
  /** The marker of the erasure, if it is on this page. It is not one of `rows`. */
  readonly marker: Found | undefined
  /** Whether the tenant has no other page. */
  readonly isWhole: boolean
  /** The seek key of the next page, if there is one. */
  readonly next: string | undefined
}

export async function scanTenant(
  { store, groups }: { readonly store: Store; readonly groups: Groups },
  prefix: string,
  after: string | undefined,
  caller: Caller,
): Promise<Page> {
  const { journals } = groups.of(prefix)
  const { entries, more } = await store.scan(prefix, after, caller, maxBatchRows)
  const marker = entries.find(({ key }) => key === erasureKey(prefix))
  const others = entries.filter(entry => entry !== marker)
  const rows = others.map(({ key: row, value, version }): TenantRow => {
    const name = actorIn(row) as RunName
    // A collection entry can have any shape, including that of a journal.
    const stored = !isAuxiliary(name) && isRow(value) ? value : undefined
    const journal = journals.decode(row, stored)
    const state = treeIn(stored)
    const request = isMessageKey(row) ? requestRowIn(value) : undefined
    return {
      ...name,
      ...markOf(state),
      row,
      version,
      journal,
      period: name.type === onceType ? periodOfOnce(name.key, state) : journal && periodOfRun(journal),
      requested: request ? [requestOf(request)] : (stored?.outbox ?? []),
      sender: (request && actorIn(request.sender)) ?? name,
      expiresAtMs: stored?.timers?.[timerNames.expire],
    }
  })
  return { rows, marker, isWhole: after === undefined && !more, next: more ? entries.at(-1)?.key : undefined }
}

export function deletionOf(found: TenantRow, settings: RecordSettings): Operation[] {
  const { row, version, type, key, period, expiresAtMs } = found
  const deletion: Operation = { op: 'delete', keyspace, key: row, version }
  if (period === undefined) return [deletion]
  const untilMs =
    expiresAtMs === undefined
      ? settings.nowMs(type, key) + durationOf(period, settings)
      : expiresAtMs + missingRetentionMs(found, period, settings)
  return [deletion, ...tombstoneWrites(type, key, untilMs)]
}

/** Counters and collection entries. */
export function isAuxiliary({ type }: RunName): boolean {
  return type.includes('#')
}

export function hasOpenRun({ row, journal, requested }: TenantRow): boolean {
  // The mark of a pair counts too, because its requests may be on the next page.
  if (isMessageKey(row)) return !row.endsWith('/')
  return journal === undefined ? requested.length > 0 : !isDeletable(journal)
}
