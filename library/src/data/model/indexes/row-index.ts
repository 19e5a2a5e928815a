/** Built-in indexes over the rows of the library's keyspace. */
import type { IndexDefinition, Tally } from '@synod/actors'
import { isJournalState } from '../../../runs/journal/journal-format.ts'
import { keyspace } from '../actors/keys.ts'
import { isFields, type Row, treeIn } from '../actors/row.ts'

/** The functions must be pure. `kept` may be any JSON value (AP37). */
export interface RowIndex {
  readonly name: string
  /** Change it whenever a result changes. */
  readonly version: number | string
  /** A cheap test that an update leaves the results as they are. */
  isUnchanged?(before: Row, after: Row): boolean
  /** Only rows with timers, requests, a journal or a chunk have results. */
  readonly isForBackgroundWork?: boolean
  position?(row: string, stored: Row): string | undefined
  tally?(row: string, stored: Row): Tally | undefined
  readonly entries?: IndexDefinition<Row>['entries']
}

/** Of the library's rows in the shard's table of values. */
export const namePrefix = `${keyspace}/`

export function rowIndex({
  name,
  version,
  isUnchanged,
  isForBackgroundWork = false,
  position,
  tally,
  entries,
}: RowIndex): IndexDefinition {
  const definition: IndexDefinition<{ readonly value: Row }> = {
    name,
    table: 'v',
    fingerprint: String(version),
    pure: true,
    ...(isUnchanged && { isUnchanged: (before, after) => isUnchanged(before.value, after.value) }),
    ...(isForBackgroundWork && { mayInclude: hasBackgroundWork }),
    covers: item => item.startsWith(namePrefix),
    position: (item, { value }) => position?.(item.slice(namePrefix.length), value),
    tally: (item, { value }) => tally?.(item.slice(namePrefix.length), value),
    ...(entries && { entries: (item, { value }) => entries(item.slice(namePrefix.length), value) }),
  }
  return definition
}

/** Selects the rows of one type. It runs for every write of every type, so it allocates nothing. */
export function coversType(type: string): (item: string) => boolean {
  return item => {
    const start = item.indexOf('/', namePrefix.length) + 1
    const isType = start > 0 && item.startsWith(type, start) && (item[start + type.length] ?? '/') === '/'
    return isType && item.startsWith(namePrefix)
  }
}

function hasBackgroundWork({ value }: { readonly value: Row | null }): boolean {
  const state = treeIn(value)
  if (!isFields(state)) return false
  return (
    Boolean(value?.timers ?? value?.dates ?? value?.outbox) ||
    isJournalState(state) ||
    '$chunk' in state ||
    '$request' in state
  )
}
