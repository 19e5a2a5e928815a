/**
 * Finishes the transactions of a consistent cut, as the groups would do after a crash of all nodes: a share that is
 * prepared is committed if its coordinator's part owes it, and aborted otherwise.
 */
import { finished as atOnce, type Walk } from '../replicated/store/walk.ts'
import type { ShardMap } from '../sharding/shard-map.ts'
import type { FinishShares, Forget } from './commands.ts'
import { addTallies, endMove, type ShardCopy, type ShardPlaces } from './migration/regroup.ts'
import { table } from './rows.ts'

/** `copies`: by group. A shard that moves arrives, too, and one of them takes the tallies that the map has (TX38). */
export function settle(copies: ReadonlyMap<string, ShardCopy>, map: ShardMap): ShardPlaces {
  return atOnce(settleInSteps(copies, map))
}

export function* settleInSteps(copies: ReadonlyMap<string, ShardCopy>, map: ShardMap): Walk<ShardPlaces> {
  for (const { group, store } of copies.values()) {
    for (const [tx, { attempt, coordinator, prepared }] of [...table.prepared(store).scan()]) {
      const home = copies.get(coordinator)
      const owed = home && table.unfinished(home.store).get(tx)
      const commits = owed?.attempt === attempt && owed.owing[group] === prepared
      copies.get(group)?.apply({
        type: 'finish',
        coordinator,
        commit: commits ? [{ tx, attempt, prepared }] : [],
        abort: commits ? [] : [{ tx, attempt }],
      } satisfies FinishShares)
    }
  }
  // What is still owed was finished before.
  for (const copy of copies.values()) {
    const finished = [...table.unfinished(copy.store).scan()].flatMap(([tx, { attempt, owing }]) =>
      Object.keys(owing).map(group => ({ tx, attempt, group })),
    )
    if (finished.length === 0) continue
    copy.apply({ type: 'forget', finished, records: [], tombstones: [], sessions: [] } satisfies Forget)
  }
  const [first] = copies.values()
  if (first !== undefined && map.ended !== undefined) addTallies(first, map.ended.tallies)
  return yield* endMove(copies, map)
}
