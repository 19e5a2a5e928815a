/** Changes the shard map again and again, as an operator would: by the latest map, and again if that was too old. */
import {
  type Changed,
  directoryGroup,
  type GroupConfig,
  type MapAnswer,
  movingShard,
  type NotLeader,
  replicaAddress,
  type ShardMap,
} from '@synod/actors'
import type { Random } from '@synod/runtime/simulation'
import { goalOf, type Order } from './map-changes.ts'
import type { Run } from './suite.ts'

/** Undefined: nothing can be changed at the moment. */
type Draw = (map: ShardMap, random: Random) => Order | undefined

export class MapChanger {
  /** The latest that was heard. At the end, it counts for all that is checked after the faults. */
  map: ShardMap
  isDone = false
  /** The first groups, and all that were ever asked to begin. */
  readonly everGroups: GroupConfig[]
  readonly #run: Run
  readonly #random: Random
  readonly #untilMs: number
  readonly #draw: Draw
  #maxMs = 0

  constructor(run: Run, map: ShardMap, untilMs: number, draw: Draw) {
    this.#run = run
    this.#random = run.random.fork('mover')
    this.#untilMs = untilMs
    this.#draw = draw
    this.map = map
    this.everGroups = Object.values(map.groups)
  }

  /** `maxMs`: the longest pause between two changes. */
  begin(maxMs = 1_000): void {
    this.#maxMs = maxMs
    this.#again()
  }

  #again(): void {
    this.#run.sim.after(this.#random.between(50, this.#maxMs), () => this.#look())
  }

  #look(): void {
    this.#ask<MapAnswer>({ type: 'getMap' }, ({ map }) => {
      this.map = map
      const isOver = this.#run.sim.now > this.#untilMs && !movingShard(map) && !map.phases
      if (!isOver) this.#change()
      else if (map.ended === undefined || map.nodes !== undefined) this.isDone = true
      else this.#tellAll()
    })
  }

  /** As real nodes are told a map that they missed (ME5): a group that has ended corrects nobody. */
  #tellAll(): void {
    const nodes = Object.fromEntries(this.#run.sim.nodes.map(node => [node, {}]))
    this.#ask<Changed>({ type: 'change', epoch: this.map.epoch, nodes }, () => this.#again())
  }

  #change(): void {
    const isLate = this.#run.sim.now > this.#untilMs
    const change = isLate ? undefined : this.#draw(this.map, this.#random)
    if (change === undefined) {
      this.#again()
      return
    }
    const goal = goalOf(change, this.map)
    if (goal === 'group begins') this.everGroups.push(...Object.values(change.groups ?? {}))
    this.#ask<Changed>({ type: 'change', epoch: this.map.epoch, ...change }, ({ isDone }) => {
      if (isDone) this.#run.reached(goal)
      this.#again()
    })
  }

  /** Until a leader of the directory answers. */
  #ask<Result extends { readonly type: string }>(message: unknown, then: (answer: Result) => void): void {
    const { sim } = this.#run
    const node = this.#random.pick(sim.nodes)
    sim.ask(node, replicaAddress(node, directoryGroup), message, 500, answer => {
      const result = answer.outcome === 'answered' ? (answer.result as Result | NotLeader) : undefined
      if (result !== undefined && result.type !== 'notLeader') then(result as Result)
      else sim.after(this.#random.between(1, 50), () => this.#ask(message, then))
    })
  }
}
