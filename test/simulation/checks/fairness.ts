/**
 * [CC8] Fairness: after the faults, two leaders with different wall clocks contend for two keys. Neither may starve.
 */
import { address, assert, type NodeId } from '@synod/runtime/protocol'
import type { Random, Simulation } from '@synod/runtime/simulation'
import type { Shard, ShardMap } from '../../../actors/src/sharding/shard-map.ts'
import { placement } from '../../../actors/src/sharding/shard-map.ts'
import { leaderOf } from '../group-status.ts'
import type { Run } from '../suite.ts'

interface Side {
  readonly leader: NodeId
  readonly keyspace: string
  readonly key: string
}

const hourMs = 3_600_000
const clientsEach = 3
const competeMs = 1_500

/** Needs two groups whose leaders are on different nodes. */
export function checkFairness(run: Run, map: ShardMap): void {
  const { sim } = run
  const random = run.random.fork('rivals')
  const [one, other] = random.shuffle(sidesOf(sim, map))
  if (one === undefined || other === undefined) return
  sim.setClock(other.leader, random.pick([-25 * hourMs, -hourMs, -5_000, 5_000, hourMs, 25 * hourMs]))
  const untilMs = sim.now + competeMs
  // The first key determines the coordinator.
  const counts = [
    [one, other],
    [other, one],
  ].map(keys => {
    const count = { done: 0, busy: 0 }
    for (let client = 0; client < clientsEach; client++) compete(sim, random, keys, untilMs, count)
    return count
  })
  sim.run(() => sim.now >= untilMs && counts.every(({ busy }) => busy === 0))
  const shares = counts.map(({ done }) => done)
  assert(
    5 * Math.min(...shares) >= Math.max(...shares),
    `of two leaders that compete one got ${shares[0]} transactions through, the other ${shares[1]}`,
  )
  run.reached('rivals shared')
}

/** One side for each node that leads. */
function sidesOf(sim: Simulation, { keyspaces }: ShardMap): Side[] {
  const sides = new Map<NodeId, Side>()
  for (const [keyspace, { shards }] of Object.entries(keyspaces)) {
    for (const shard of shards) {
      const leader = leaderOf(sim, shard.group)
      if (leader !== undefined) sides.set(leader, { leader, keyspace, key: keyIn(shard) })
    }
  }
  return [...sides.values()]
}

function keyIn({ from, to }: Shard): string {
  for (let number = 0; ; number++) {
    const key = `rivals${number}`
    if (placement(key) >= from && placement(key) < to) return key
  }
}

function compete(
  sim: Simulation,
  random: Random,
  keys: readonly Side[],
  untilMs: number,
  count: { done: number; busy: number },
): void {
  if (sim.now >= untilMs) return
  count.busy += 1
  const operations = keys.map(({ keyspace, key }) => ({ op: 'put', keyspace, key, value: 0 }))
  const node = random.pick(sim.nodes)
  const request = { type: 'transact', operations, deadlineMs: 5_000 }
  sim.ask(node, address(node, 'session', 'main'), request, 6_000, answer => {
    count.busy -= 1
    const outcome = answer.outcome === 'answered' && (answer.result as { outcome: Fields }).outcome
    if (outcome && outcome.status === 'committed') count.done += 1
    compete(sim, random, keys, untilMs, count)
  })
}

type Fields = Readonly<Record<string, unknown>>
