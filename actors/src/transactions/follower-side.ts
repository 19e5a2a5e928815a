/** Reads of a shard on any replica. A follower has no lock table in memory, so it finds pending writes in the rows. */
import { itemOf, modeOf } from '../concurrency/lock-modes.ts'
import type { FollowerSide, ReadonlyStore } from '../replicated/state-machine.ts'
import { owns } from './leader/ownership.ts'
import { isOwn, keysRead, keysScanned } from './leader/reads.ts'
import type { KeysRead, KeysScanned, ReadKeys, ScanKeys, TxKey } from './messages.ts'
import { assignmentOf, table } from './rows.ts'

type Query = ReadKeys | ScanKeys

export const followerSide: FollowerSide<Query> = { blocker, read }

/** [FR5] A transaction that was prepared after `position` cannot have been acknowledged before the index request. */
function blocker(store: ReadonlyStore, query: Query, position: number, last?: TxKey): TxKey | undefined {
  const prepared = table.prepared(store)
  if (prepared.size === 0) return undefined
  if (last !== undefined && (prepared.get(last)?.prepared ?? Number.POSITIVE_INFINITY) <= position)
    return last
  if (query.type === 'scanKeys') {
    const prefix = `${query.keyspace}/${query.prefix}`
    return preparedWriter(store, position, item => item.startsWith(prefix))
  }
  const items = query.keys.map(({ keyspace, key }) => `${keyspace}/${key}`)
  const held = new Set(items.filter(item => table.locks(store).has(item) || table.escrow(store).has(item)))
  return held.size === 0 ? undefined : preparedWriter(store, position, item => held.has(item))
}

/** An escrow row does not name its transactions, so the prepared rows are searched. */
function preparedWriter(
  store: ReadonlyStore,
  position: number,
  isRead: (item: string) => boolean,
): TxKey | undefined {
  for (const [tx, { prepared, operations }] of table.prepared(store).scan()) {
    if (prepared > position) continue
    for (const { operation } of operations)
      if (operation.op !== 'scan' && modeOf(operation) !== 'shared' && isRead(itemOf(operation))) return tx
  }
  return undefined
}

/** [FR7] Serves only keys that the applied state owns. Scan pages of different epochs could omit or repeat a shard. */
function read(store: ReadonlyStore, group: string, query: Query): KeysRead | KeysScanned | undefined {
  if (query.type === 'scanKeys') return isOwn({ store, group }, query) ? keysScanned(store, query) : undefined
  const assignment = assignmentOf(store)
  const ownsKeys =
    assignment !== undefined &&
    query.keys.every(({ keyspace, key }) => owns(assignment, group, keyspace, key))
  return ownsKeys ? keysRead(store, query) : undefined
}
