/** Makes a shard that has lost ranges of rows consistent again, and finds the writes that depended on those rows. */
import type { LostRange } from '@synod/runtime/protocol'
import type { Store } from '../replicated/state-machine.ts'
import type { Assignment } from '../sharding/shard-map.ts'
import type { Command } from './commands.ts'
import { reloadGuards } from './constraints.ts'
import { reloadFeeds } from './feed-marks.ts'
import { repairWindow } from './label-window.ts'
import { lockRows } from './prepared-locks.ts'
import { afterPrefix, rowKey, table } from './rows.ts'
import { prefixesOf, workOf } from './work.ts'

export function isLost(lost: readonly LostRange[], key: string): boolean {
  return lost.some(({ from, to }) => from <= key && (to === undefined || key < to))
}

/** The parts of the ranges that start with `prefix`, without it. */
export function lostWithin(lost: readonly LostRange[], prefix: string): LostRange[] {
  const end = afterPrefix(prefix)
  return lost
    .filter(({ from, to = end }) => from < end && to > prefix)
    .map(({ from, to = end }) => ({
      from: from < prefix ? '' : from.slice(prefix.length),
      to: to < end ? to.slice(prefix.length) : undefined,
    }))
}

/** Recomputes the rows that summarize others. `assignment` replaces a lost one. `log`: the commands that follow. */
export function reconcileShard(
  store: Store,
  assignment: Assignment | undefined,
  log: readonly unknown[],
): void {
  if (assignment !== undefined && !store.has(rowKey.assignment)) {
    const { epoch } =
      (log as readonly { epoch?: number }[]).find(command => command.epoch !== undefined) ?? {}
    store.put(rowKey.assignment, { ...assignment, epoch: epoch ?? assignment.epoch })
  }
  for (const locks of [table.locks(store), table.ranges(store), table.escrow(store)])
    for (const [name] of [...locks.scan()]) locks.delete(name)
  store.delete(rowKey.ranges)
  repairWindow(store)
  reloadGuards(store)
  reloadFeeds(store)
  for (const [tx, { operations }] of table.prepared(store).scan()) lockRows(store, tx, workOf(operations))
  let answerBytes = 0
  for (const [, { bytes = 0 }] of table.records(store).scan()) answerBytes += bytes
  store.put(rowKey.answers, answerBytes)
}

/**
 * The items that `log` writes on the basis of a lost row, directly or through earlier such writes. The log does not
 * record whether those transactions committed, so their replay can have another outcome.
 */
export function doubtfulItems(lost: readonly LostRange[], log: readonly unknown[]): string[] {
  const doubtful = new Set<string>()
  const isUnknown = (item: string): boolean => doubtful.has(item) || isLost(lost, `v/${item}`)
  // Locks, recorded outcomes and tracked predicates can decide any transaction.
  const isAllDoubtful = lost.some(({ from }) => from < 'v/')
  for (const command of log as readonly Command[]) {
    if (!('operations' in command)) continue
    const work = workOf(command.operations)
    if (!isAllDoubtful && prefixesOf(work).length === 0 && !work.locks.some(({ item }) => isUnknown(item)))
      continue
    for (const { item, mode } of work.locks) if (mode !== 'shared') doubtful.add(item)
  }
  return [...doubtful]
}
