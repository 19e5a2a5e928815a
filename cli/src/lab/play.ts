/** A run that the reader steps through: what has happened, and all that could happen next. */
import { type AnyActorType, errorMessage, type NodeId } from '@synod/runtime/protocol'
import {
  type ArmedTimer,
  armedTimers,
  type Flight,
  type Move,
  Moves,
  settle,
  type World,
} from '@synod/runtime/search'
import type { Lesson, Trouble } from './lesson.ts'

/** A message arrives, a machine waits no longer, or it dies for good. */
export type Choice =
  | { readonly kind: 'arrives'; readonly machine: NodeId; readonly flight: Flight }
  | { readonly kind: 'waits no longer'; readonly machine: NodeId; readonly timer: ArmedTimer }
  | { readonly kind: 'dies'; readonly machine: NodeId }

export interface Position {
  /** Everything that has happened, also what followed a death by itself. */
  readonly way: readonly Move<unknown>[]
  /** How many of these were chosen, and are no death. */
  readonly steps: number
  /** In the order in which links count them. Empty when all is over. */
  readonly choices: readonly Choice[]
  /** The rule that is broken, in the words of the lesson. */
  readonly harm: string | undefined
  /** Nothing that may still happen matters. */
  readonly isOver: boolean
  readonly world: World
}

export class Play {
  readonly #moves: Moves<unknown>
  readonly #model: ReturnType<Lesson['model']>
  readonly #trouble: Trouble
  readonly #isOver: (world: World) => boolean
  readonly #first: Position

  constructor(lesson: Lesson, type: AnyActorType, trouble: Trouble) {
    this.#model = lesson.model(type, trouble)
    this.#moves = new Moves(this.#model)
    this.#trouble = trouble
    this.#isOver = world => lesson.isOver(world, type)
    this.#first = this.#position([], 0, this.#moves.first(), undefined)
  }

  /** Undefined if one of the choices does not exist. */
  at(taken: readonly number[]): Position | undefined {
    let position = this.#first
    for (const number of taken) {
      const choice = position.choices[number]
      if (choice === undefined) return undefined
      position = this.#after(position, choice)
    }
    return position
  }

  /** The choices that lead along a way, up to a death. */
  numbers(way: readonly Move<unknown>[]): readonly number[] {
    const taken: number[] = []
    let position = this.#first
    for (const { step } of way) {
      const number = position.choices.findIndex(choice => leadsTo(choice, step))
      const choice = position.choices[number]
      if (choice === undefined) break
      taken.push(number)
      position = this.#after(position, choice)
    }
    return taken
  }

  #after({ way, steps, world }: Position, choice: Choice): Position {
    if (choice.kind === 'dies') return this.#withoutOne(way, steps, world, choice.machine)
    const move =
      choice.kind === 'arrives'
        ? this.#moves.deliver(world, choice.flight)
        : this.#fire(world, choice.timer, choice.machine)
    return this.#position([...way, move], steps + 1, move.after, this.#brokenIn(move.after))
  }

  #fire(world: World, timer: ArmedTimer, machine: NodeId): Move<unknown> {
    const node = world.node(machine)
    if (node === undefined) throw new Error(`${machine} is gone`)
    return this.#moves.fire(world, node, timer)
  }

  /** The others go on by themselves, until all is over or nothing changes any more. */
  #withoutOne(way: readonly Move<unknown>[], steps: number, world: World, machine: NodeId): Position {
    const { settled } = this.#model
    const after = [...way]
    let last = world
    let harm: string | undefined
    const take = (move: Move<unknown>) => {
      if (harm !== undefined) return
      after.push(move)
      last = move.after
      harm = this.#brokenIn(last)
    }
    if (settled === undefined) take(this.#moves.leave(world, machine))
    else {
      const error = settle(this.#moves, settled, world, take, machine)
      harm ??= error instanceof Error ? error.message : undefined
    }
    return this.#position(after, steps, last, harm)
  }

  #position(way: readonly Move<unknown>[], steps: number, world: World, harm: string | undefined): Position {
    const hasDied = way.some(({ step }) => step.kind === 'leave')
    const isOver = harm !== undefined || (hasDied && this.#trouble.kind === 'dies') || this.#isOver(world)
    return { way, steps, world, harm, isOver, choices: isOver ? [] : this.#choices(world, hasDied) }
  }

  #choices(world: World, hasDied: boolean): Choice[] {
    const arrivals = [...new Set(world.flights)].map(flight => {
      const machine = world.nodes.find(({ id }) => flight.to.startsWith(`${id}/`))?.id
      if (machine === undefined) throw new Error(`nobody gets ${flight.to}`)
      return { kind: 'arrives' as const, machine, flight }
    })
    const { timers } = this.#model.bounds
    const timeOuts = world.nodes.flatMap(node =>
      armedTimers(node)
        .filter(({ key }) => '*' in timers || key in timers)
        .map(timer => ({ kind: 'waits no longer' as const, machine: node.id, timer })),
    )
    const deaths = world.nodes.map(({ id }) => ({ kind: 'dies' as const, machine: id }))
    const { kind } = this.#trouble
    const mayDie = kind !== 'order' && !hasDied
    return [...arrivals, ...(kind === 'late' ? timeOuts : []), ...(mayDie ? deaths : [])]
  }

  #brokenIn(world: World): string | undefined {
    try {
      for (const holds of Object.values(this.#model.rules)) holds(world)
      return undefined
    } catch (error) {
      return errorMessage(error)
    }
  }
}

function leadsTo(choice: Choice, step: Move<unknown>['step']): boolean {
  if (step.kind === 'deliver') return choice.kind === 'arrives' && choice.flight.hash === step.flight.hash
  if (step.kind === 'timer')
    return (
      choice.kind === 'waits no longer' && choice.machine === step.node && choice.timer.name === step.name
    )
  return step.kind === 'leave' && choice.kind === 'dies' && choice.machine === step.node
}
