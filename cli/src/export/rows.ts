/** Reads the rows of a backup. */

import type { GroupStates, Keys } from '@synod/cluster/backup/group-states.ts'
import { clockJumpsIn } from '@synod/library/data/timers/model/clock-jumps.ts'
import { shownValue } from '@synod/runtime/protocol'

export type Row = Keys[number] & {
  readonly keyspace: string
  /** The clock of the row's group. */
  readonly clockMs?: number | undefined
  /** [WT29] The clock jumps that the row's group has recorded. */
  readonly jumpsMs?: number | undefined
}

/** Every row of these keyspaces once, group by group. */
export function* rowsIn({ groups, keys }: GroupStates, keyspaces: readonly string[]): Generator<Row> {
  for (const keyspace of keyspaces) {
    for (const { store, position } of groups.values()) {
      const jumpsMs = clockJumpsIn(
        key => (store.table('v').get(`${keyspace}/${key}`) as Row | undefined)?.value,
      )
      // `0` is the character after `/`.
      for (const [item, stored] of store.table('v').scan(`${keyspace}/`, `${keyspace}0`)) {
        const { value, version } = stored as Pick<Row, 'value' | 'version'>
        yield {
          keyspace,
          key: item.slice(keyspace.length + 1),
          value: shownValue(value),
          version,
          clockMs: position.timeMs,
          jumpsMs,
        }
      }
    }
    for (const entry of keys.get(keyspace) ?? []) yield { keyspace, ...entry }
  }
}

/** The rows of a transactional keyspace whose keys start with `prefix`, which must end with a slash. */
export function* rowsUnder(
  { groups }: GroupStates,
  keyspace: string,
  prefix: string,
): Generator<readonly [suffix: string, value: Row['value']]> {
  const start = `${keyspace}/${prefix}`
  for (const { store } of groups.values()) {
    for (const [item, stored] of store.table('v').scan(start, `${start.slice(0, -1)}0`))
      yield [item.slice(start.length), (stored as Pick<Row, 'value'>).value]
  }
}

/** The value of a row in a transactional keyspace, or undefined if there is none. */
export function valueIn({ groups }: GroupStates, keyspace: string, key: string): Row['value'] | undefined {
  for (const { store } of groups.values()) {
    const stored = store.table('v').get(`${keyspace}/${key}`) as Pick<Row, 'value'> | undefined
    if (stored !== undefined) return stored.value
  }
  return undefined
}
