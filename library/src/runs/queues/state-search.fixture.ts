/**
 * An exhaustive breadth-first search over JSON states. Unlike the runtime's `search`, its moves may be asynchronous, as
 * `planAdmission` and `Replay` are.
 */

export interface Move<World> {
  readonly name: string
  /** A fault or an input. Progress must not depend on it. */
  readonly isOptional?: boolean
  /** Changes a copy of the world, and throws if that breaks a rule. */
  apply(world: World): unknown
}

export interface Model<World> {
  readonly initial: World
  moves(world: World): Iterable<Move<World>>
  /** Removes differences that cannot affect later moves. */
  normalize(world: World): void
  check(world: World): void
  /** Each must hold in some state, or the search is vacuous. */
  readonly goals: Readonly<Record<string, (world: World) => boolean>>
  /** Such a state must be reachable from every state, without optional moves. */
  readonly settled: { readonly rule: string; holds(world: World): boolean }
}

export interface SearchResult {
  readonly states: number
  readonly missed: readonly string[]
  /** With a shortest path. */
  readonly broken: { readonly rule: string; readonly path: readonly string[] } | undefined
}

interface Visit {
  readonly previous?: Visit
  readonly move: string
  /** The states that lead here without an optional move. */
  readonly sources: Visit[]
}

const maxStates = 300_000

export function rule(name: string, holds: boolean): void {
  if (!holds) throw new Error(name)
}

export async function explore<World>(model: Model<World>): Promise<SearchResult> {
  const visits = new Map<string, Visit>([[JSON.stringify(model.initial), { move: '', sources: [] }]])
  const missed = new Map(Object.entries(model.goals))
  const canSettle = new Set<Visit>()
  const result = (broken: SearchResult['broken']): SearchResult => ({
    states: visits.size,
    missed: [...missed.keys()],
    broken,
  })
  for (const [text, previous] of visits) {
    if (visits.size > maxStates) throw new Error(`the model has more than ${maxStates} states`)
    const world: World = JSON.parse(text)
    if (model.settled.holds(world)) canSettle.add(previous)
    for (const [name, isReached] of missed) if (isReached(world)) missed.delete(name)
    for (const { name, isOptional, apply } of model.moves(world)) {
      const next: World = JSON.parse(text)
      try {
        await apply(next)
        model.check(next)
      } catch (error) {
        return result({ rule: (error as Error).message, path: [...pathTo(previous), name] })
      }
      model.normalize(next)
      const visit = cached(visits, JSON.stringify(next), (): Visit => ({ previous, move: name, sources: [] }))
      if (!isOptional) visit.sources.push(previous)
    }
  }
  for (const { sources } of canSettle) for (const source of sources) canSettle.add(source)
  const stalled = [...visits.values()].find(visit => !canSettle.has(visit))
  return result(stalled && { rule: model.settled.rule, path: pathTo(stalled) })
}

function pathTo({ previous, move }: Visit): string[] {
  return previous === undefined ? [] : [...pathTo(previous), move]
}

export function cached<Value>(cache: Map<string, Value>, key: string, compute: () => Value): Value {
  if (!cache.has(key)) cache.set(key, compute())
  return cache.get(key) as Value
}

/** Numbers equal JSON values alike, which keeps states small. The values must not change. */
export class Interned<Value> {
  readonly #ids = new Map<string, number>()
  readonly #values: Value[] = []

  id(value: Value): number {
    const text = JSON.stringify(value)
    return cached(this.#ids, text, () => this.#values.push(JSON.parse(text)) - 1)
  }

  get(id: number): Value {
    return this.#values[id] as Value
  }
}
