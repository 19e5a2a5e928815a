/**
 * Runs turns of single nodes with the production kernel. Between two turns, a node is a value: its actors' states,
 * its rows and its armed timers. A kernel is built over this value for one event, and leaves the next value. So the
 * kernel itself decides about commits, the messages before and after them, and crashes at both ends of a commit.
 *
 * The same node meets the same event in many worlds, so each outcome is remembered.
 */
import type { AnyActorType, Placement } from '../../actor.ts'
import { type ActorId, type Address, actorId, actorOf, address, type NodeId } from '../../address.ts'
import { deepFreeze } from '../../kernel/freeze.ts'
import type { Kernel } from '../../kernel/kernel.ts'
import { getOrCreate } from '../../lookup.ts'
import { MemoryStorage } from '../../storage/memory.ts'
import type { End, Flight, SearchModel } from './model.ts'
import { copyWithFiles, hashOf, textOf } from './plain.ts'
import { type Note, TurnHost } from './turn-host.ts'

/** A node between two turns. */
export interface SearchNode {
  readonly id: NodeId
  /** Covers everything below. */
  readonly hash: number
  readonly states: ReadonlyMap<ActorId, unknown>
  readonly stateHashes: ReadonlyMap<ActorId, number>
  /** Committed, and never written to: a turn works on a copy. */
  readonly rows: MemoryStorage
  readonly rowsHash: number
  readonly timers: ReadonlyMap<ActorId, readonly string[]>
  /** How far fired timers have moved its clocks. */
  readonly passedMs: number
  /** While a commit runs, the node's kernel is rebuilt by replaying the steps since the last state without one. */
  readonly running?: { readonly from: SearchNode; readonly causes: readonly TurnCause[] } | undefined
}

export type TurnCause =
  | { readonly kind: 'message'; readonly flight: Flight }
  | { readonly kind: 'commit' }
  | { readonly kind: 'timer'; readonly actor: Address; readonly name: string; readonly advanceMs: number }

export interface TurnOutcome {
  readonly node: SearchNode
  readonly sent: readonly Flight[]
  /** How many of them left before the commit. */
  readonly early: number
  readonly wrote: boolean
  readonly notes: readonly Note[]
  /** An actor threw or broke its own invariant, or a rule about turns is broken. */
  readonly broken: { readonly rule: string; readonly error: unknown } | undefined
}

/** Longer than every delay that a protocol uses: timers only fire when a step makes them. */
const neverMs = 1e12
const epochMs = 1_000_000

export class Turns {
  readonly #placed = new Map<NodeId, readonly Placement[]>()
  readonly #wallMs: (node: NodeId) => number
  readonly #rules: readonly (readonly [string, (before: SearchNode, after: SearchNode) => void])[]
  readonly #outcomes = new Map<string, TurnOutcome>()
  readonly #nodes = new Map<number, SearchNode>()
  readonly #flights = new Map<number, Flight>()
  /** Turns that a kernel really ran. */
  ran = 0

  constructor(model: Pick<SearchModel<unknown>, 'nodes' | 'wallMs' | 'turnRules'>) {
    this.#rules = Object.entries(model.turnRules ?? {})
    for (const { node, actors } of model.nodes) this.#placed.set(node, actors)
    this.#wallMs = model.wallMs ?? (() => 0)
  }

  flight({ from, to, message }: Pick<Flight, 'from' | 'to' | 'message'>): Flight {
    deepFreeze(message)
    const hash = hashOf(`${from}>${to}:${textOf(message)}`)
    return getOrCreate(this.#flights, hash, () => ({ from, to, message, hash }))
  }

  /** The first start of a node, on an empty disk. */
  boot(id: NodeId): TurnOutcome {
    return this.#boot(id, new MemoryStorage(id), 0)
  }

  /** The node dies between two turns and starts again from its rows. */
  restart(node: SearchNode): TurnOutcome {
    return this.#remembered(node, 'restart', () => this.#boot(node.id, node.rows.copy(), node.passedMs))
  }

  /** Runs one turn. With a crash as its `end`, the node dies in it and starts again in the same step. */
  take(node: SearchNode, cause: TurnCause, end: End): TurnOutcome {
    return this.#remembered(node, `${textOfCause(cause)} ${end}`, () => this.#take(node, cause, end))
  }

  #remembered(node: SearchNode, what: string, run: () => TurnOutcome): TurnOutcome {
    const key = `${node.hash} ${what}`
    return getOrCreate(this.#outcomes, key, () => this.#checked(node, run()))
  }

  #checked(before: SearchNode, outcome: TurnOutcome): TurnOutcome {
    // Until its commit ends, the memory of a node is ahead of its rows, and a crash takes it back.
    if (outcome.broken !== undefined || before.running || outcome.node.running) return outcome
    for (const [rule, holds] of this.#rules) {
      try {
        holds(before, outcome.node)
      } catch (error) {
        return { ...outcome, broken: { rule, error } }
      }
    }
    return outcome
  }

  #take(current: SearchNode, cause: TurnCause, end: End): TurnOutcome {
    const node = current.running?.from ?? current
    const causes = [...(current.running?.causes ?? []), cause]
    const due = causes.find(one => one.kind === 'timer')
    const passedMs = node.passedMs + (due?.advanceMs ?? 0)
    const host = new TurnHost(
      node.id,
      node.rows.copy(),
      epochMs + passedMs,
      this.#wallMs(node.id),
      current.running ? 'running' : end,
    )
    host.run(() => {
      for (const actor of this.#placedOn(node.id)) {
        const id = actorId(actor.type.type, actor.name)
        host.kernel.spawn({
          ...actor,
          type: host.timers.watched(resumed(actor.type, node, host.rows, id, due), id),
        })
      }
      // This turn arms the timers. Nothing has been written or sent yet.
      host.kernel.turn()
      for (const [at, one] of causes.entries()) {
        // Earlier steps have already had these effects.
        if (at > 0) host.sent.length = host.notes.length = 0
        if (one.kind === 'message') host.kernel.receive(node.id, [one.flight])
        if (one.kind === 'commit') host.endCommit?.()
        host.runTurns()
      }
    })
    this.ran += 1
    if (!host.crashed) return this.#outcome(host, passedMs, node, host.endCommit && { from: node, causes })
    const again = this.#boot(node.id, host.rows.crash(), passedMs)
    const sent = [...this.#sent(host), ...again.sent]
    const { early, notes } = host
    return { node: again.node, sent, early, wrote: true, notes, broken: host.broken ?? again.broken }
  }

  #boot(id: NodeId, rows: MemoryStorage, passedMs: number): TurnOutcome {
    const host = new TurnHost(id, rows, epochMs + passedMs, this.#wallMs(id), 'whole')
    host.run(() => {
      for (const actor of this.#placedOn(id)) {
        const { type, name } = actor
        host.kernel.spawn({ ...actor, type: host.timers.watched(type, actorId(type.type, name)) })
      }
      host.runTurns()
    })
    this.ran += 1
    return this.#outcome(host, passedMs)
  }

  #placedOn(id: NodeId): readonly Placement[] {
    return this.#placed.get(id) ?? []
  }

  #sent(host: TurnHost): Flight[] {
    return host.sent.map(envelope => this.flight(envelope))
  }

  #outcome(
    host: TurnHost,
    passedMs: number,
    before?: SearchNode,
    running?: SearchNode['running'],
  ): TurnOutcome {
    const { id, rows, early, wrote, notes, broken } = host
    const { states, stateHashes } = statesOf(host.kernel, before)
    const rowsHash = wrote || before === undefined ? hashOfRows(rows, states.keys()) : before.rowsHash
    const timers: SearchNode['timers'] = running ? new Map() : host.timers.armed
    const files = textOf(
      new Map(
        [...rows.allFiles].map(([actor, { data }]) => [actor, [...data].map(file => textOf(file)).sort()]),
      ),
    )
    const text = `${id} ${passedMs} ${textOf(timers)} ${rowsHash} ${files} ${[...stateHashes.values()].join()}`
    const hash = hashOf(running ? `${running.from.hash} ${running.causes.map(textOfCause).join()}` : text)
    const known = this.#nodes.get(hash)
    const node = known ?? { id, hash, states, stateHashes, rows, rowsHash, timers, passedMs, running }
    this.#nodes.set(hash, node)
    return { node, sent: this.#sent(host), early, wrote, notes, broken }
  }
}

function textOfCause(cause: TurnCause): string {
  if (cause.kind === 'timer') return `${cause.actor} ${cause.name} ${cause.advanceMs}`
  return cause.kind === 'message' ? String(cause.flight.hash) : cause.kind
}

/** Reuses the state and hash of an actor that handled no event. */
function statesOf(kernel: Kernel, before: SearchNode | undefined) {
  const states = new Map<ActorId, unknown>()
  const stateHashes = new Map<ActorId, number>()
  for (const { id, handled } of kernel.actors()) {
    const hash = handled === 0 ? before?.stateHashes.get(id) : undefined
    const state = hash === undefined ? kernel.state(id) : before?.states.get(id)
    states.set(id, state)
    stateHashes.set(id, hash ?? hashOf(`${id} ${textOf(state)}`))
  }
  return { states, stateHashes }
}

function hashOfRows(rows: MemoryStorage, actors: Iterable<ActorId>): number {
  return hashOf([...actors].map(id => `${id} ${textOf([...rows.rows(id).entries()])}`).join())
}

/** The same actor type, but `start` restores the earlier state. */
function resumed(
  type: AnyActorType,
  node: SearchNode,
  disk: MemoryStorage,
  id: ActorId,
  due: { readonly actor: Address; readonly name: string } | undefined,
): AnyActorType {
  return {
    ...type,
    start(_start, _rows, out) {
      for (const name of node.timers.get(id) ?? []) {
        const isDue = due?.name === name && actorOf(due.actor) === id
        out.setTimer(name, isDue ? 0 : neverMs)
      }
      return copyWithFiles(node.states.get(id), disk.allFiles.get(id))
    },
  }
}

export function addressOf(node: NodeId, id: ActorId): Address {
  const slash = id.indexOf('/')
  return address(node, id.slice(0, slash), id.slice(slash + 1))
}
