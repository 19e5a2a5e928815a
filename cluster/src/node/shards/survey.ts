/** Asks the leaders of groups where their bytes lie, and where their changes go. Throws `HttpProblem` if one has no leader. */
import {
  type AskHeat,
  dataGroups,
  type GroupConfig,
  type Heated,
  type Mark,
  type Measured,
  type MeasureValues,
  type Move,
  type ShardMap,
} from '@synod/actors'
import type { NodeId } from '@synod/runtime/protocol'
import { unavailable } from '../gateway/problem.ts'
import { type Asking, askLeader } from '../members/directory.ts'
import { Amounts } from './amounts.ts'

export interface Sizes {
  readonly bytes: Amounts
  /** Of values that no command could carry. */
  readonly tooLarge: Amounts
}

export interface Survey extends Sizes {
  readonly map: ShardMap
  /** Changes a second. */
  readonly heat: Amounts
  /** By group. */
  readonly leaders: ReadonlyMap<string, NodeId>
}

/** [BL5] Sizes count for this many times as long as it took to measure them. */
const lasts = { times: 100, minMs: 5_000 } as const

export class Surveyor {
  readonly #node: Asking
  #sizes: Promise<Sizes> | undefined
  /** Infinite while they are measured. */
  #untilMs = 0

  constructor(node: Asking) {
    this.#node = node
  }

  /** `wanted`: the sizes. With `none`, all are 0. */
  async survey(map: ShardMap, wanted: 'fresh' | 'known' | 'none'): Promise<Survey> {
    const groups = dataGroups(map).filter(({ group }) => map.phases?.[group] === undefined)
    const sizes = await (wanted === 'none'
      ? sizesIn(this.#node, [])
      : this.#measured(map, groups, wanted === 'fresh'))
    const responses = await Promise.all(groups.map(group => ask<Heated>(this.#node, group, { type: 'heat' })))
    const leaders = new Map(responses.map(({ group, leader }) => [group, leader]))
    return { map, ...sizes, heat: new Amounts(responses.flatMap(({ marks }) => marks)), leaders }
  }

  /** Marks name positions and no groups, so they hold after a move. But rows that move may be counted twice, or never. */
  #measured({ moves }: ShardMap, groups: readonly GroupConfig[], isFresh: boolean): Promise<Sizes> {
    const beganMs = performance.now()
    const isDue = Number.isFinite(this.#untilMs) && (isFresh || (beganMs > this.#untilMs && !moves))
    if (this.#sizes !== undefined && !isDue) return this.#sizes
    this.#untilMs = Number.POSITIVE_INFINITY
    const sizes = sizesIn(this.#node, groups)
    this.#sizes = sizes
    sizes.then(
      () => {
        const nowMs = performance.now()
        this.#untilMs = moves ? 0 : nowMs + Math.max(lasts.minMs, lasts.times * (nowMs - beganMs))
      },
      // The caller gets the error.
      () => {
        this.#sizes = undefined
      },
    )
    return sizes
  }
}

/** [MV4] The numbers of rows in a shard that is about to leave this group. Undefined while its leader still indexes them. */
export async function outgoingRows(
  node: Asking,
  map: ShardMap,
  { shard, group }: Move,
): Promise<Amounts | undefined> {
  const { outgoing } = await ask<Heated>(node, map.groups[group] as GroupConfig, { type: 'heat' })
  if (outgoing.shard === shard) return outgoing.rows && new Amounts(outgoing.rows)
  // A stored assignment may name no outgoing shard, and then has no index to wait for.
  return outgoing.epoch >= map.epoch ? new Amounts([]) : undefined
}

/** [MV5] A larger scan would slow the build of the counters, and finish no sooner. */
const maxValuesWhileCounting = 1_000_000

/** Measures one group after the other. `signal`: aborts when the client disconnects. */
export async function sizesIn(
  node: Asking,
  groups: readonly GroupConfig[],
  signal?: AbortSignal,
): Promise<Sizes> {
  const [marks, tooLarge]: [Mark[], Mark[]] = [[], []]
  for (const config of groups) {
    // The first member is asked first.
    const { leader } = await ask<Heated>(node, config, { type: 'heat' })
    const group = { ...config, members: [leader, ...config.members.filter(member => member !== leader)] }
    let after: string | null = null
    do {
      const found: Measured = await ask<Measured>(node, group, { type: 'measure', after })
      if (signal?.aborted) throw unavailable('the client disconnected')
      if (found.counting !== undefined && found.counting.values > maxValuesWhileCounting) {
        // Rounded, because the mover logs each distinct message.
        const percent = 10 * Math.floor(10 * found.counting.progress)
        throw unavailable(`group ${group.group} is still computing its shard sizes (${percent}%)`)
      }
      marks.push(...found.marks)
      tooLarge.push(...found.tooLarge)
      after = found.last
    } while (after !== null)
  }
  return { bytes: new Amounts(marks), tooLarge: new Amounts(tooLarge) }
}

async function ask<Answer extends Heated | Measured>(
  node: Asking,
  group: GroupConfig,
  message: AskHeat | MeasureValues,
): Promise<Answer> {
  const answer = await askLeader<Answer>(node, group, message)
  if (answer === undefined) throw unavailable(`${group.group} currently has no leader`)
  return answer
}
