/**
 * Checks beyond the timeout bound of the breadth-first search, where a protocol could hide a violation by waiting.
 * Each run here is possible in an asynchronous network: a message that is left out is delayed until after the run.
 */
import { type AnyActorType, assert, type Event, nodeOf, type Outbox } from '@synod/runtime/protocol'
import {
  type Broken,
  copyOf,
  type Flight,
  type Move,
  Moves,
  type SearchModel,
  search,
  settle,
  textOf,
  World,
} from '@synod/runtime/search'
import { stepOf } from './lesson.ts'

export const maxSkippedTimeouts = 1_000
/** More than a lesson allows for recovery from a crash, so that both sides of a partition have time to recover. */
const partitionRounds = 250
const maxPartitionStarts = 1_000

type Timeout = Extract<Event<unknown>, { kind: 'timer' }>

/** Merges consecutive timeouts into one step while a machine only waits: it sends nothing, or repeats its messages. */
export class FastForward {
  hasSkipped = false
  /** A machine was still counting after `maxSkippedTimeouts`, so its next action is unknown. */
  isCutOff = false

  applyTo(model: SearchModel<unknown>): SearchModel<unknown> {
    const nodes = model.nodes.map(({ node, actors }) => ({
      node,
      actors: actors.map(actor => ({ ...actor, type: this.#wrap(actor.type) })),
    }))
    return { ...model, nodes }
  }

  #wrap(type: AnyActorType): AnyActorType {
    return {
      ...type,
      receive: (state, event, out) => {
        const skipped = event.kind === 'timer' ? this.#countWaits(type, state, event, out) : 0
        if (event.kind === 'timer' && skipped > 0) {
          this.hasSkipped = true
          out.note(`waits through ${skipped} ${skipped === 1 ? 'timeout' : 'timeouts'}`)
          const sent = new Set<string>()
          const send: Outbox['send'] = (to, message) => {
            const text = textOf([to, message])
            if (!sent.has(text)) out.send(to, message)
            sent.add(text)
          }
          for (let count = 0; count < skipped; count++)
            type.receive(state, event, { ...out, send, note: ignore })
          // The last timeout has consumed the timer.
          out.cancelTimer(event.name)
        }
        type.receive(state, event, out)
      },
    }
  }

  #countWaits(type: AnyActorType, state: unknown, event: Timeout, out: Outbox): number {
    if (this.isCutOff) return 0
    const seen = new Set([textOf(state)])
    let repeated: string | undefined
    let current = preview(type, state, event, out)
    for (let count = 0; count <= maxSkippedTimeouts; count++) {
      const text = textOf(current.state)
      if (!current.isRearmed || seen.has(text)) return count
      if (stepOf(type, current.state) !== stepOf(type, state)) return count
      const next = preview(type, current.state, event, out)
      if (current.sent !== '' && next.sent === current.sent) repeated ??= current.sent
      if (current.sent !== '' && current.sent !== repeated) return count
      seen.add(text)
      current = next
    }
    this.isCutOff = true
    return 0
  }
}

interface Preview {
  readonly state: unknown
  sent: string
  isRearmed: boolean
}

function ignore(): void {}

/** Runs a timeout on a copy of the state, without effects. */
function preview(type: AnyActorType, state: unknown, event: Timeout, out: Outbox): Preview {
  const result: Preview = { state: copyOf(state), sent: '', isRearmed: false }
  type.receive(result.state, event, {
    reply: ignore,
    save: ignore,
    state: ignore,
    erase: ignore,
    note: ignore,
    random: () => out.random(),
    send(to, message) {
      result.sent += textOf([to, message])
    },
    setTimer(name) {
      if (name === event.name) result.isRearmed = true
    },
    cancelTimer(name) {
      if (name === event.name) result.isRearmed = false
    },
  })
  return result
}

/**
 * Isolates each machine in each state that is reachable without timeouts, and lets both sides time out repeatedly.
 * Returns the first violation.
 */
export function checkPartitions(
  model: SearchModel<unknown>,
  isCancelled: () => boolean,
): Broken<unknown> | undefined {
  const ways = new Map<World, readonly Move<unknown>[]>()
  search(model, {
    depth: Number.POSITIVE_INFINITY,
    states: maxPartitionStarts,
    visit: move => ways.set(move.after, [...(ways.get(move.before) ?? []), move]),
  })
  const machines = model.nodes.map(({ node }) => node)
  for (const isolated of machines) {
    const crosses = ({ from, to }: Flight): boolean =>
      machines.includes(nodeOf(from)) && (nodeOf(from) === isolated) !== (nodeOf(to) === isolated)
    const moves = new Moves({ ...model, isOver: crosses })
    for (const [{ nodes, flights, used, ghost }, way] of ways) {
      if (isCancelled()) return undefined
      const deliverable = flights.filter(flight => !crosses(flight))
      const broken = runPartition(model, moves, new World(nodes, deliverable, used, ghost))
      if (broken !== undefined) return { ...broken, way: [...way, ...broken.way] }
    }
  }
  return undefined
}

function runPartition(
  { rules }: SearchModel<unknown>,
  moves: Moves<unknown>,
  start: World,
): Broken<unknown> | undefined {
  const rule = 'safety during a partition'
  const way: Move<unknown>[] = []
  // No final condition ends the run early: it continues until a state repeats or the rounds are used up.
  const holds = (): void => assert(false, 'the partition continues')
  try {
    settle(moves, { rule, every: 1, rounds: partitionRounds, timers: ['*'], holds }, start, move => {
      way.push(move)
      if (move.outcome?.broken !== undefined) throw move.outcome.broken.error
      for (const check of Object.values(rules)) check(move.after)
    })
    return undefined
  } catch (error) {
    return { rule, error: error instanceof Error ? error : new Error(String(error)), way }
  }
}
