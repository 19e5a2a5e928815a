/** The faults are over: messages in flight arrive, timers fire, and soon everything must be in order. */
import type { NodeId } from '../../address.ts'
import { errorMessage } from '../../errors.ts'
import type { Flight, SearchModel, World } from './model.ts'
import { armedTimers, type Move, type Moves } from './moves.ts'

type Settled<Ghost> = NonNullable<SearchModel<Ghost>['settled']>

/** More deliveries in one round mean that messages endlessly cause new ones. */
const deliveries = 1_000

/** The final condition did not hold after the last round, but the nodes were still changing, so it might hold later. */
export class RoundLimitError extends Error {
  readonly rounds: number

  constructor(rounds: number, cause: unknown) {
    super(errorMessage(cause), { cause })
    this.rounds = rounds
  }
}

/**
 * Returns undefined if the condition holds in the end, and otherwise the error. `took` sees every step. `gone`: the node
 * that dies first.
 */
export function settle<Ghost>(
  moves: Moves<Ghost>,
  { rounds, timers, holds }: Settled<Ghost>,
  from: World<Ghost>,
  took: (move: Move<Ghost>) => void,
  gone?: NodeId,
): unknown {
  let world = from
  const take = (move: Move<Ghost>): void => {
    took(move)
    world = move.after
  }
  if (gone !== undefined) take(moves.leave(world, gone))
  let error: unknown
  const seen = new Set<string>()
  for (let round = 0; round <= rounds; round++) {
    deliverAll(moves, () => world, take)
    error = thrownBy(() => holds(world))
    if (error === undefined) return undefined
    // Rounds are deterministic, so a repeated state repeats forever.
    const state = world.nodes.map(({ hash }) => hash).join()
    if (seen.has(state)) return error
    seen.add(state)
    for (const { id } of world.nodes) {
      const node = world.node(id)
      if (node === undefined) continue
      for (const timer of armedTimers(node)) {
        const now = world.node(id)
        const isArmed = now?.timers.get(timer.actor)?.includes(timer.name)
        const mayFire = timers.includes(timer.key) || timers.includes('*')
        if (now !== undefined && isArmed && mayFire) take(moves.fire(world, now, timer))
      }
    }
  }
  return new RoundLimitError(rounds, error)
}

function deliverAll<Ghost>(
  moves: Moves<Ghost>,
  world: () => World<Ghost>,
  take: (move: Move<Ghost>) => void,
) {
  for (let count = 0; count < deliveries; count++) {
    const flight: Flight | undefined = world().flights[0]
    if (flight === undefined) return
    take(moves.deliver(world(), flight))
  }
  throw new Error('messages go round and round')
}

function thrownBy(check: () => void): unknown {
  try {
    check()
    return undefined
  } catch (error) {
    return error ?? new Error('it does not hold')
  }
}
