/**
 * The amnesia rule (SPEC.md, AM1–AM9, AM15, AM20, AM21). May this node continue under its stored identity, or did it lose
 * something that it had acknowledged? A pure function, shared by the production node and the simulator.
 *
 * An incarnation is `<counter>-<random>`. Peers remember the highest incarnation and durable turn that they saw of a
 * node. A node that returns with less has lost memory and gets the next counter. The random part distinguishes two
 * lives that reached the same counter without knowing of each other.
 */
import { assert } from '../actor.ts'
import type { NodeId } from '../address.ts'
import type { Identity, Sighting } from '../storage/storage.ts'

/** Takes the place of the incarnation in a hello when the store has no identity yet. */
export const noIncarnation = ''

export interface StandingInput {
  readonly cluster: string
  readonly node: NodeId
  /** As stored; undefined in a store that was never used. */
  readonly own: Identity | undefined
  /** The stored durable turn. */
  readonly ownTurn: number
  /** The file in which the store notes that it has lost turns (AM22). */
  readonly hole?: string | undefined
  /** The members whose answers count. */
  readonly counted: readonly NodeId[]
  /** Those of them that have their memory: a new node has none, nor has a node that others saw further ahead. */
  readonly remembering: readonly NodeId[]
  /** All sightings of this node in any answer, whether the answer counts or not. */
  readonly seen: readonly Sighting[]
  /** All members that are asked, this node included. */
  readonly members: readonly NodeId[]
  /** The lists of which a majority each must answer, this node included. Default: all members. */
  readonly lists?: readonly (readonly NodeId[])[] | undefined
  /** Who shares data with whom: the members of each group. Default: all with all. */
  readonly groups?: readonly (readonly NodeId[])[] | undefined
  /** A new cluster may begin without the members that are missing, if a majority is there (AM20). */
  readonly begin?: boolean | undefined
  /** The node has settled before, and its actors run: it cannot wait for others (AM10). */
  readonly runs?: boolean | undefined
  /** Uniform in [0, 1). */
  random(): number
}

/** What a node that has not settled waits for. */
export interface Wait {
  /**
   * `answers`: a majority, to learn what this node did before. `begin`: all members, because nobody remembers a
   * cluster yet. `recover`: members with their memory, because this node has lost its own.
   */
  readonly to: 'answers' | 'begin' | 'recover'
  /** How many more members it takes; to recover, in the group that lacks most. */
  readonly missing: number
  /** The members that have not answered. */
  readonly absent: readonly NodeId[]
  /** To recover: the members that have answered, but have lost their memory, too. */
  readonly forgetful: readonly NodeId[]
  /** The file in which the store of this node notes that it has lost turns. */
  readonly hole?: string
  /** The explanation, if it is the host that makes the node wait. */
  readonly reason?: string
}

export type Standing =
  | { readonly settled: false; readonly wait: Wait }
  | {
      readonly settled: true
      /**
       * `first`: a new node. `kept`: the stored identity continues. `lost`: a new incarnation after a loss of memory.
       */
      readonly how: 'first' | 'kept' | 'lost'
      /** Must be made durable before anything else happens (unless `kept`). */
      readonly identity: Identity
    }

export function settle(input: StandingInput): Standing {
  const { own, ownTurn, hole, counted, remembering, seen, members, node, lists = [members] } = input
  assert(members.includes(node), 'a node must be one of the members it asks')
  const others = members.filter(member => member !== node)
  const absent = others.filter(member => !counted.includes(member))
  const answers = Math.max(
    ...lists.map(
      list => majority(list.length) - list.filter(one => one === node || counted.includes(one)).length,
    ),
  )
  if (answers > 0) return waitTo('answers', answers, absent)
  const knowsLoss = own !== undefined && hole !== undefined
  if (knowsLoss || seen.some(sighting => provesLoss(own, ownTurn, sighting))) {
    return cannotRecover(input) ?? { settled: true, how: 'lost', identity: nextIdentity(input) }
  }
  if (own !== undefined) return { settled: true, how: 'kept', identity: own }
  const isNew = absent.length > 0 && !others.some(member => remembering.includes(member))
  if (isNew && input.begin !== true) return waitTo('begin', absent.length, absent)
  return { settled: true, how: 'first', identity: newIdentity(input, 1, false) }
}

/** Undefined if each group of this node has enough other members with their memory, or if it cannot wait (AM21). */
function cannotRecover({
  node,
  members,
  counted,
  remembering,
  runs,
  groups,
  hole,
}: StandingInput): Standing | undefined {
  if (runs === true) return undefined
  const others = (group: readonly NodeId[]) => group.filter(member => member !== node)
  const lacks = (group: readonly NodeId[]) =>
    group.length - majority(group.length) + 1 - others(group).filter(one => remembering.includes(one)).length
  // A group of one is lost for good. It must not keep the others away, if there are any.
  const isShared = (group: readonly NodeId[]) => group.length > 1 || members.length === 1
  const own = (groups ?? [members]).filter(group => isShared(group) && group.includes(node))
  const lacking = own.filter(group => lacks(group) > 0)
  if (lacking.length === 0) return undefined
  const without = others(members).filter(
    one => !remembering.includes(one) && lacking.some(group => group.includes(one)),
  )
  const [absent, forgetful] = [
    without.filter(one => !counted.includes(one)),
    without.filter(one => counted.includes(one)),
  ]
  return waitTo('recover', Math.max(...lacking.map(lacks)), absent, forgetful, hole)
}

function waitTo(
  to: Wait['to'],
  missing: number,
  absent: readonly NodeId[],
  forgetful: readonly NodeId[] = [],
  hole?: string,
): Standing {
  return { settled: false, wait: { to, missing, absent, forgetful, ...(hole !== undefined && { hole }) } }
}

/** Whether a peer's sighting of a node proves that the node has forgotten something. */
export function provesLoss(
  own: Pick<Identity, 'incarnation'> | undefined,
  ownTurn: number,
  seen: Sighting,
): boolean {
  if (own === undefined) return true
  const mine = counterOf(own.incarnation)
  const theirs = counterOf(seen.incarnation)
  if (theirs !== mine) return theirs > mine
  return seen.incarnation !== own.incarnation || seen.turn > ownTurn
}

/**
 * The same for a node that has already settled and gets a peer's first answer (AM10). Hearsay does not count, because
 * it may tell of the very life that is judged (AM15).
 */
export function provesLossLater(own: Identity | undefined, ownTurn: number, seen: Sighting): boolean {
  return seen.hearsay !== true && provesLoss(own, ownTurn, seen)
}

/** Whether a message of `incarnation` may be handled: only if no later life has been seen. */
export function admits(highest: Sighting | undefined, incarnation: string): boolean {
  if (incarnation === noIncarnation) return false
  if (highest === undefined || highest.incarnation === incarnation) return true
  return counterOf(incarnation) > counterOf(highest.incarnation)
}

/**
 * The sighting to remember after a peer claimed `incarnation` and `turn`. Returns the same object if nothing is new.
 */
export function observe(
  highest: Sighting | undefined,
  incarnation: string,
  turn: number,
): Sighting | undefined {
  if (!admits(highest, incarnation)) return highest
  if (highest?.incarnation === incarnation) {
    // The peer's own word replaces hearsay of the same turn.
    if (highest.turn > turn || (highest.turn === turn && highest.hearsay !== true)) return highest
  }
  return { incarnation, turn }
}

/** The sighting that proves more; of two rival lives, the first. */
export function later(one: Sighting | undefined, other: Sighting | undefined): Sighting | undefined {
  if (one === undefined || other === undefined) return one ?? other
  if (one.incarnation === other.incarnation) return other.turn > one.turn ? other : one
  return admits(one, other.incarnation) ? other : one
}

export function majority(members: number): number {
  return Math.floor(members / 2) + 1
}

const form = /^([1-9][0-9]{0,14})-([a-z0-9]{1,32})$/

export function isIncarnation(text: string): boolean {
  return form.test(text)
}

export function counterOf(incarnation: string): number {
  const counter = form.exec(incarnation)?.[1]
  assert(
    counter !== undefined,
    `an incarnation must be <counter>-<random>, not ${JSON.stringify(incarnation)}`,
  )
  return Number(counter)
}

function nextIdentity(input: StandingInput): Identity {
  const counters = input.seen.map(sighting => counterOf(sighting.incarnation))
  if (input.own !== undefined) counters.push(counterOf(input.own.incarnation))
  return newIdentity(input, Math.max(...counters) + 1, true)
}

function newIdentity(input: StandingInput, counter: number, amnesiac: boolean): Identity {
  const random = () =>
    Math.floor(input.random() * 36 ** 6)
      .toString(36)
      .padStart(6, '0')
  return {
    cluster: input.cluster,
    node: input.node,
    incarnation: `${counter}-${random()}${random()}`,
    amnesiac,
  }
}
