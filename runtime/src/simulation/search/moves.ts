/** All steps that can be taken from a world, with the world that each leads to. */
import { type ActorId, type NodeId, nodeOf } from '../../address.ts'
import { deepFreeze } from '../../kernel/freeze.ts'
import { type End, type Flight, type SearchModel, type Seen, type Step, type Used, World } from './model.ts'
import { addressOf, type SearchNode, type TurnCause, type TurnOutcome, Turns } from './turns.ts'

export interface Move<Ghost> extends Seen<Ghost> {
  readonly outcome: TurnOutcome | undefined
}

export interface ArmedTimer {
  readonly actor: ActorId
  readonly name: string
  /** The name used in bounds: `type name`. */
  readonly key: string
}

const deaths: readonly End[] = ['beforeCommit', 'afterCommit']
const slow: readonly End[] = ['running']

export class Moves<Ghost> {
  readonly turns: Turns
  readonly #model: SearchModel<Ghost>

  constructor(model: SearchModel<Ghost>) {
    this.#model = model
    this.turns = new Turns(model)
  }

  /** The world after every node has started and the prelude is handled. */
  first(): World<Ghost> {
    const { nodes: placed, prelude = [], inputs, ghost } = this.#model
    const started = placed.map(({ node }) => this.turns.boot(node))
    for (const { broken } of started) if (broken !== undefined) throw broken.error
    const nodes = started.map(({ node }) => node)
    const used: Used = { crashes: 0, losses: 0, copies: 0, timers: {} }
    deepFreeze(used)
    deepFreeze(ghost)
    const sent = started.flatMap(outcome => outcome.sent)
    let world = new World(nodes, apart(nodes, sent).inside.sort(byHash), used, ghost)
    for (const message of prelude) world = this.#settled(this.#with(world, [message]))
    return this.#with(world, inputs)
  }

  #with(world: World<Ghost>, messages: SearchModel<Ghost>['inputs']): World<Ghost> {
    const flights = [...world.flights, ...messages.map(message => this.turns.flight(message))]
    return new World(world.nodes, flights.sort(byHash), world.used, world.ghost)
  }

  #settled(world: World<Ghost>): World<Ghost> {
    let after = world
    for (let flight = after.flights[0]; flight !== undefined; flight = after.flights[0]) {
      after = this.deliver(after, flight).after
    }
    return after
  }

  /** In an order that depends only on the world. */
  *from(world: World<Ghost>): Iterable<Move<Ghost>> {
    const { crashes, losses, copies, slowCommits = 0 } = this.#model.bounds
    const mayCrash = world.used.crashes < crashes
    const ends = [...(mayCrash ? deaths : []), ...((world.used.slowCommits ?? 0) < slowCommits ? slow : [])]
    for (const flight of new Set(world.flights)) {
      yield* withEnds(ends, end => this.deliver(world, flight, end))
      if (world.used.copies < copies) yield this.deliver(world, flight, 'whole', true)
      if (world.used.losses < losses) yield this.#lose(world, flight)
    }
    for (const node of world.nodes) {
      for (const timer of armedTimers(node)) {
        if (!this.#mayFire(world, timer)) continue
        yield* withEnds(ends, end => this.fire(world, node, timer, end))
      }
      if (node.running !== undefined) yield this.#endCommit(world, node)
      if (mayCrash) yield this.#crash(world, node)
    }
  }

  /** `stays`: another copy of the message remains in flight. */
  deliver(world: World<Ghost>, flight: Flight, end: End = 'whole', stays = false): Move<Ghost> {
    const node = world.nodes.find(({ id }) => isFor(id, flight))
    if (node === undefined) throw new Error(`no node for ${flight.to}`)
    const step: Step = { kind: 'deliver', node: node.id, flight, stays, end }
    const flights = stays ? world.flights : without(world.flights, flight)
    const used = stays ? { ...world.used, copies: world.used.copies + 1 } : world.used
    const outcome = this.turns.take(node, { kind: 'message', flight }, end)
    return this.#became(world, step, outcome, flights, spent(used, end))
  }

  /** Fires a timer regardless of the bounds. */
  fire(
    world: World<Ghost>,
    node: SearchNode,
    { actor: id, name, key }: ArmedTimer,
    end: End = 'whole',
  ): Move<Ghost> {
    const actor = addressOf(node.id, id)
    const cause: TurnCause = { kind: 'timer', actor, name, advanceMs: this.#model.advanceMs?.[key] ?? 0 }
    // A timer that may fire forever is not counted: the count would make equal states differ.
    const isCounted = this.#most(key) !== Number.POSITIVE_INFINITY
    const fired = (world.used.timers[key] ?? 0) + 1
    const used = isCounted ? { ...world.used, timers: { ...world.used.timers, [key]: fired } } : world.used
    const step: Step = { kind: 'timer', node: node.id, actor, name, end }
    return this.#became(world, step, this.turns.take(node, cause, end), world.flights, spent(used, end))
  }

  #mayFire(world: World<Ghost>, { key }: ArmedTimer): boolean {
    return (world.used.timers[key] ?? 0) < this.#most(key)
  }

  #most(key: string): number {
    const { timers } = this.#model.bounds
    return timers[key] ?? timers['*'] ?? 0
  }

  #endCommit(world: World<Ghost>, node: SearchNode): Move<Ghost> {
    const outcome = this.turns.take(node, { kind: 'commit' }, 'whole')
    return this.#became(world, { kind: 'commit', node: node.id }, outcome, world.flights, world.used)
  }

  #crash(world: World<Ghost>, node: SearchNode): Move<Ghost> {
    const used = { ...world.used, crashes: world.used.crashes + 1 }
    const step: Step = { kind: 'crash', node: node.id }
    return this.#became(world, step, this.turns.restart(node), world.flights, used)
  }

  /** The node dies for good, and what it has in flight is lost. Whatever arrived before is another state. */
  leave(world: World<Ghost>, node: NodeId): Move<Ghost> {
    const left = world.nodes.filter(({ id }) => id !== node)
    const flights = world.flights.filter(({ from, to }) => nodeOf(from) !== node && nodeOf(to) !== node)
    return this.#move(world, { kind: 'leave', node }, left, flights, world.used, [])
  }

  #lose(world: World<Ghost>, flight: Flight): Move<Ghost> {
    const used = { ...world.used, losses: world.used.losses + 1 }
    return this.#move(world, { kind: 'lose', flight }, world.nodes, without(world.flights, flight), used, [])
  }

  #became(
    world: World<Ghost>,
    step: Exclude<Step, { kind: 'lose' | 'leave' }>,
    outcome: TurnOutcome,
    flights: readonly Flight[],
    used: Used,
  ): Move<Ghost> {
    const nodes = world.nodes.map(node => (node.id === step.node ? outcome.node : node))
    const { inside, outside } = apart(nodes, outcome.sent)
    const all = inside.length === 0 ? flights : [...flights, ...inside].sort(byHash)
    return this.#withPrompt(this.#move(world, step, nodes, all, used, outside, outcome))
  }

  /** Prompt messages arrive, and prompt timers fire, within the step that caused them. */
  #withPrompt(move: Move<Ghost>): Move<Ghost> {
    const { isPrompt, promptTimers = [] } = this.#model
    let whole = move
    const add = ({ after, outside, outcome }: Move<Ghost>, flight?: Flight) => {
      const both = together(whole.outcome, outcome, flight)
      whole = { ...whole, after, outside: [...whole.outside, ...outside], outcome: both }
    }
    const answers = isPrompt === undefined ? [] : (move.outcome?.sent ?? []).filter(isPrompt)
    for (const flight of answers)
      if (whole.after.flights.includes(flight)) add(this.deliver(whole.after, flight), flight)
    for (const node of promptTimers.length === 0 ? [] : whole.after.nodes)
      for (const timer of armedTimers(node))
        if (promptTimers.includes(timer.key)) add(this.fire(whole.after, node, timer))
    return whole
  }

  #move(
    before: World<Ghost>,
    step: Step,
    nodes: readonly SearchNode[],
    flights: readonly Flight[],
    used: Used,
    outside: readonly Flight[],
    outcome?: TurnOutcome,
  ): Move<Ghost> {
    deepFreeze(used)
    const after = this.#tidied(new World(nodes, flights, used, before.ghost))
    const seen = { before, after, step, outside, outcome }
    const ghost = this.#model.remember?.(before.ghost, seen) ?? before.ghost
    if (ghost === before.ghost) return seen
    deepFreeze(ghost)
    return { ...seen, after: new World(nodes, after.flights, used, ghost) }
  }

  #tidied(world: World<Ghost>): World<Ghost> {
    const { isOver } = this.#model
    if (isOver === undefined) return world
    const left = world.flights.filter(flight => !isOver(flight, world))
    if (left.length === world.flights.length) return world
    return new World(world.nodes, left, world.used, world.ghost)
  }
}

/** The step itself. If it makes a whole commit, also the same step with each of these ends. */
function* withEnds<Ghost>(ends: readonly End[], take: (end: End) => Move<Ghost>): Iterable<Move<Ghost>> {
  const whole = take('whole')
  yield whole
  if (whole.outcome?.wrote !== true || whole.outcome.node.running !== undefined) return
  for (const end of ends) yield take(end)
}

/** What came of a turn, and of the next one, which it caused at once, perhaps by `flight`. */
function together(
  one: TurnOutcome | undefined,
  next: TurnOutcome | undefined,
  flight: Flight | undefined,
): TurnOutcome | undefined {
  if (one === undefined || next === undefined) return next
  return {
    ...next,
    sent: [...(flight === undefined ? one.sent : without(one.sent, flight)), ...next.sent],
    wrote: one.wrote || next.wrote,
    notes: [...one.notes, ...next.notes],
    broken: one.broken ?? next.broken,
    early: 0,
  }
}

function spent(used: Used, end: End): Used {
  if (end === 'running') return { ...used, slowCommits: (used.slowCommits ?? 0) + 1 }
  return end === 'whole' ? used : { ...used, crashes: used.crashes + 1 }
}

export function armedTimers({ timers }: SearchNode): ArmedTimer[] {
  return [...timers].flatMap(([actor, names]) => {
    const type = actor.slice(0, actor.indexOf('/'))
    return names.map(name => ({ actor, name, key: `${type} ${name}` }))
  })
}

function isFor(node: string, flight: Flight): boolean {
  return flight.to.startsWith(`${node}/`)
}

function apart(
  nodes: readonly SearchNode[],
  sent: readonly Flight[],
): { inside: Flight[]; outside: Flight[] } {
  const inside: Flight[] = []
  const outside: Flight[] = []
  for (const flight of sent) (nodes.some(({ id }) => isFor(id, flight)) ? inside : outside).push(flight)
  return { inside, outside }
}

function without(flights: readonly Flight[], flight: Flight): Flight[] {
  return flights.toSpliced(flights.indexOf(flight), 1)
}

function byHash(left: Flight, right: Flight): number {
  return left.hash - right.hash
}
