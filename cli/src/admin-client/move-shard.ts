/** Lets a shard go to another group, and waits until it has arrived. */
import { setTimeout as pause } from 'node:timers/promises'
import { partsOf, type ShardMap } from '@synod/actors'
import { clusterLine } from '@synod/cluster/config/command.ts'
import type { MoveBegun, MoveOrder } from '@synod/cluster/node/shards/move.ts'
import { moveProgress } from '@synod/cluster/node/status/move-progress.ts'
import { exitCode, Failure } from '@synod/cluster/process/failure.ts'
import { listed } from '@synod/cluster/text/format.ts'
import { moveText } from '../overview/progress.ts'
import { askAny, measuredWithinMs, orderAny } from './ask-nodes.ts'
import type { FoundCluster } from './find-cluster.ts'

export interface Moved extends MoveBegun {
  /** Of its group. */
  readonly members: readonly string[]
}

const lookMs = 100
const leaderWithinMs = 120_000

/** `say` gets each new state of the moves. Throws `Failure` if the shard is refused, or stays on its way. */
export async function moveShard(
  found: FoundCluster,
  order: MoveOrder,
  say: (line: string) => void,
): Promise<Moved> {
  const begun = await orderAny<MoveBegun>(found, '/move', order, 'POST', measuredWithinMs)
  const { shard, group } = begun
  for (let last = ''; ; await pause(lookMs)) {
    const map = await presentMap(found)
    const now = map.moves?.some(move => move.shard === shard) ? moveProgress(map) : undefined
    if (now === undefined) {
      const groups = [...new Set(partsOf(map, shard).map(part => part.group))]
      if (groups.every(one => one === group))
        return { ...begun, members: map.groups[group]?.members.toSorted() ?? [] }
      throw new Failure(
        `shard ${shard} is in ${listed(groups.map(name => `group ${name}`))}, not in group ${group}; for the reason, see: ${clusterLine('events')}`,
      )
    }
    const line = moveText(now)
    if (line !== last) say(line)
    last = line
  }
}

/**
 * Waits for a leader of the directory: without one, a node tells the last map that it knows. A move outlasts nodes that
 * die, so this does too. Throws `Failure` after two minutes.
 */
export async function presentMap(found: FoundCluster): Promise<ShardMap> {
  let problem = ''
  for (const endMs = performance.now() + leaderWithinMs; performance.now() < endMs; await pause(lookMs)) {
    try {
      const map = await askAny<ShardMap & { readonly source: string }>(found, '/map')
      if (map.source === 'directory') return map
      problem = 'the directory has no leader'
    } catch (error) {
      if (!(error instanceof Failure) || error.exitCode === exitCode.usage) throw error
      problem = error.message
    }
  }
  throw new Failure(
    `${problem}. A move that has started continues automatically; for its progress, see: ${clusterLine('status')}`,
  )
}
