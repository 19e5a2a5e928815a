/**
 * Resolves the in-doubt transactions of a consistent cut, as after a crash of all nodes: a prepared share commits if its
 * coordinator's copy has the commit decision, and aborts otherwise.
 */
import { finished as atOnce, type Walk } from '../replicated/store/walk.ts'
import type { ShardMap } from '../sharding/shard-map.ts'
import type { FinishShares, Forget } from './commands.ts'
import { addTallies, endMove, type ShardCopy, type ShardPlaces } from './migration/regroup.ts'
import { table } from './rows.ts'

/** `copies`: by group. Also completes a running shard move, and gives the map's tallies to one group (TX38). */
export function resolveInDoubt(copies: ReadonlyMap<string, ShardCopy>, map: ShardMap): ShardPlaces {
  return atOnce(resolveInDoubtInSteps(copies, map))
}

export function* resolveInDoubtInSteps(
  copies: ReadonlyMap<string, ShardCopy>,
  map: ShardMap,
): Walk<ShardPlaces> {
  resolveTransactions(copies)
  const [first] = copies.values()
  if (first !== undefined && map.ended !== undefined) addTallies(first, map.ended.tallies)
  return yield* endMove(copies, map)
}

function resolveTransactions(copies: ReadonlyMap<string, ShardCopy>): void {
  for (const { group, store } of copies.values()) {
    for (const [tx, { attempt, coordinator, prepared }] of [...table.prepared(store).scan()]) {
      const home = copies.get(coordinator)
      const decision = home && table.unfinished(home.store).get(tx)
      const commits = decision?.attempt === attempt && decision.owing[group] === prepared
      copies.get(group)?.apply({
        type: 'finish',
        coordinator,
        commit: commits ? [{ tx, attempt, prepared }] : [],
        abort: commits ? [] : [{ tx, attempt }],
      } satisfies FinishShares)
    }
  }
  // All participants of the remaining decisions have finished.
  for (const copy of copies.values()) {
    const finished = [...table.unfinished(copy.store).scan()].flatMap(([tx, { attempt, owing }]) =>
      Object.keys(owing).map(group => ({ tx, attempt, group })),
    )
    if (finished.length === 0) continue
    copy.apply({ type: 'forget', finished, records: [], tombstones: [], sessions: [] } satisfies Forget)
  }
}
