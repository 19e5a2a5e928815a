/** Takes the moves of the map, piece by piece, on the node that leads the directory (SPEC.md, MV1). */
import {
  type Change,
  type GroupConfig,
  type Move,
  type NamedShard,
  nextPart,
  type ShardMap,
  takesShards,
  unusedGroups,
} from '@synod/actors'
import { errorMessage } from '@synod/runtime/errors'
import { type AlignedInterval, alignedInterval } from '@synod/runtime/host'
import type { Log } from '../logging/log.ts'
import { changeMap } from '../members/directory.ts'
import { lookEveryMs } from '../members/planner.ts'
import { Balancer, type BalancerPorts } from './balancer.ts'
import { checkMove } from './move-check.ts'
import { outgoingRows, type Sizes, sizesIn } from './survey.ts'

export interface MoverPorts extends BalancerPorts {
  /** Whether this node leads the directory. */
  readonly leads: () => boolean
  readonly log: Log
}

/** The keys of a piece wait while it moves. */
const pieceBytes = 8e6
const pieceRows = 30_000
/** A shard grows while it moves. */
const sizesLastMs = 60_000
/** A slow measurement is reused for this multiple of its duration. */
const sizesReuseFactor = 10

export class Mover {
  readonly #ports: MoverPorts
  readonly #balancer: Balancer
  readonly #timer: AlignedInterval | undefined
  #isBusy = false
  #problem = ''
  /** Of the group from which the last piece went. */
  #known:
    | { readonly group: string; readonly shard: string; readonly untilMs: number; readonly sizes: Sizes }
    | undefined

  constructor(ports: MoverPorts) {
    this.#ports = ports
    this.#balancer = new Balancer(ports)
    this.#timer = ports.isApplication ? undefined : alignedInterval(() => void this.#look(), lookEveryMs)
  }

  stop(): void {
    this.#timer?.stop()
  }

  async #look(): Promise<void> {
    const { leads, clusterVersion, map, log } = this.#ports
    if (this.#isBusy || clusterVersion.report().isNew) return
    if (!leads()) {
      this.#balancer.forget()
      return
    }
    this.#isBusy = true
    try {
      await this.#step(map())
    } catch (error) {
      const problem = errorMessage(error)
      if (problem !== this.#problem) log('warn', 'could not move shards', { err: error })
      this.#problem = problem
    } finally {
      this.#isBusy = false
    }
  }

  async #step(map: ShardMap): Promise<void> {
    const [needless] = unusedGroups(map)
    if (needless !== undefined)
      return this.#change(map, { ends: needless }, 'group ends', { group: needless })
    const [move] = map.moves ?? []
    if (move === undefined) {
      this.#known = undefined
      return this.#balancer.look(map)
    }
    const part = takesShards(map, move.group) ? nextPart(map, move) : undefined
    if (part === undefined) return
    // It is on its way, and goes back.
    if (part.source !== undefined) return this.#change(map, { piece: move })
    return this.#nextPiece(map, move, part)
  }

  async #nextPiece(map: ShardMap, move: Move, part: NamedShard): Promise<void> {
    const rows = await outgoingRows(this.#ports.node, map, part)
    if (rows === undefined) return
    const isFirst = this.#known?.shard !== part.shard
    const sizes = await this.#sizesOf(map, part)
    const { members } = map.groups[move.group] as GroupConfig
    const upTo = Math.min(sizes.bytes.cut(part, pieceBytes) ?? part.to, rows.cut(part, pieceRows) ?? part.to)
    const { why } = checkMove(members, [{ ...part, to: upTo }], { ...sizes, map }, this.#ports.room) ?? {}
    if (why !== undefined)
      return this.#change(map, { moves: map.moves?.slice(1) ?? [] }, 'shard stays', { ...move, why })
    return this.#change(map, { piece: { ...move, upTo } }, isFirst ? 'shard moves' : undefined, { ...move })
  }

  async #sizesOf({ groups }: ShardMap, { shard, group }: NamedShard): Promise<Sizes> {
    const known = this.#known
    if (known?.shard === shard && known.group === group && performance.now() < known.untilMs)
      return known.sizes
    const startMs = performance.now()
    const sizes = await sizesIn(this.#ports.node, [groups[group] as GroupConfig])
    const endMs = performance.now()
    const untilMs = endMs + Math.max(sizesLastMs, sizesReuseFactor * (endMs - startMs))
    this.#known = { group, shard, sizes, untilMs }
    return sizes
  }

  /** Does nothing if another change has come first. `news`: for the story of the cluster. */
  async #change(
    map: ShardMap,
    change: Omit<Change, 'type' | 'epoch'>,
    news?: string,
    about: Readonly<Record<string, string>> = {},
  ): Promise<void> {
    let isAsked = false
    await changeMap(this.#ports.node, map, ({ epoch }) => {
      isAsked ||= epoch === map.epoch
      return epoch === map.epoch ? change : undefined
    })
    this.#problem = ''
    if (isAsked && news !== undefined) this.#ports.note(news, about)
  }
}
