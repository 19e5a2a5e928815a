/**
 * Data loss detection (AM1–AM9, AM15, AM20, AM21): decides whether a node keeps its stored identity, or has lost state that
 * it had acknowledged. Pure, and shared by the production node and the simulator.
 *
 * An incarnation is `<counter>-<random>`. A node that returns with less progress than its peers observed gets the next
 * counter. The random part distinguishes incarnations that reached the same counter independently.
 */
import { assert } from '../actor.ts'
import type { NodeId } from '../address.ts'
import type { Identity, Sighting } from '../storage/storage.ts'

/** Sent in a hello while the store has no identity. */
export const noIncarnation = ''

export interface DataLossInput {
  readonly cluster: string
  readonly node: NodeId
  /** As stored; undefined in a store that was never used. */
  readonly own: Identity | undefined
  /** The stored durable turn. */
  readonly ownTurn: number
  /** [AM22] The marker file of a store that has lost turns. */
  readonly hole?: string | undefined
  /** The members whose responses count. */
  readonly counted: readonly NodeId[]
  /** Those of them with intact state: neither new, nor behind what others observed. */
  readonly remembering: readonly NodeId[]
  /** The sightings of this node in all responses, including those that do not count. */
  readonly seen: readonly Sighting[]
  /** All queried members, including this node. */
  readonly members: readonly NodeId[]
  /** A majority of each list must respond, including this node. Default: all members. */
  readonly lists?: readonly (readonly NodeId[])[] | undefined
  /** The members of each group. Default: one group of all members. */
  readonly groups?: readonly (readonly NodeId[])[] | undefined
  /** [AM20] A majority may bootstrap the cluster without the missing members. */
  readonly begin?: boolean | undefined
  /** [AM10] The node's actors already run, so it cannot wait. */
  readonly runs?: boolean | undefined
  /** Uniform in [0, 1). */
  random(): number
}

/** What a node that has not settled waits for. */
export interface Wait {
  /** `answers`: for a majority's responses. `begin`: for all members, to bootstrap. `recover`: for intact members. */
  readonly to: 'answers' | 'begin' | 'recover'
  /** The number of further members needed; for `recover`, in the group that lacks most. */
  readonly missing: number
  /** The members that have not responded. */
  readonly absent: readonly NodeId[]
  /** For `recover`: the members that have responded, but have also lost their durable state. */
  readonly forgetful: readonly NodeId[]
  /** The marker file of a store that has lost turns. */
  readonly hole?: string
  /** Set if the host makes the node wait. */
  readonly reason?: string
}

export type DataLossResult =
  | { readonly settled: false; readonly wait: Wait }
  | {
      readonly settled: true
      /** `first`: a new node. `kept`: the stored identity continues. `lost`: a new incarnation after data loss. */
      readonly how: 'first' | 'kept' | 'lost'
      /** Must be made durable before anything else happens (unless `kept`). */
      readonly identity: Identity
    }

export function detectDataLoss(input: DataLossInput): DataLossResult {
  const { own, ownTurn, hole, counted, remembering, seen, members, node, lists = [members] } = input
  assert(members.includes(node), 'a node must be one of the members it asks')
  const others = members.filter(member => member !== node)
  const absent = others.filter(member => !counted.includes(member))
  const missingResponses = Math.max(
    ...lists.map(
      list => majority(list.length) - list.filter(one => one === node || counted.includes(one)).length,
    ),
  )
  if (missingResponses > 0) return waitTo('answers', missingResponses, absent)
  const knowsLoss = own !== undefined && hole !== undefined
  if (knowsLoss || seen.some(sighting => provesLoss(own, ownTurn, sighting))) {
    return recoveryWait(input) ?? { settled: true, how: 'lost', identity: nextIdentity(input) }
  }
  if (own !== undefined) return { settled: true, how: 'kept', identity: own }
  const isNew = absent.length > 0 && !others.some(member => remembering.includes(member))
  if (isNew && input.begin !== true) return waitTo('begin', absent.length, absent)
  return { settled: true, how: 'first', identity: newIdentity(input, 1, false) }
}

/** [AM21] Undefined if each of the node's groups has enough intact members, or if the node cannot wait. */
function recoveryWait({
  node,
  members,
  counted,
  remembering,
  runs,
  groups,
  hole,
}: DataLossInput): DataLossResult | undefined {
  if (runs === true) return undefined
  const others = (group: readonly NodeId[]) => group.filter(member => member !== node)
  const lacks = (group: readonly NodeId[]) =>
    group.length - majority(group.length) + 1 - others(group).filter(one => remembering.includes(one)).length
  // A group of one is permanently lost, and must not block the recovery of other groups.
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
): DataLossResult {
  return { settled: false, wait: { to, missing, absent, forgetful, ...(hole !== undefined && { hole }) } }
}

/** Whether a peer has observed progress that the node no longer has. */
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

/** [AM10, AM15] For a peer's first response after the node has settled. Hearsay may describe the running process. */
export function provesLossLater(own: Identity | undefined, ownTurn: number, seen: Sighting): boolean {
  return seen.hearsay !== true && provesLoss(own, ownTurn, seen)
}

/** A message is handled only if no later incarnation of its sender has been observed. */
export function admits(highest: Sighting | undefined, incarnation: string): boolean {
  if (incarnation === noIncarnation) return false
  if (highest === undefined || highest.incarnation === incarnation) return true
  return counterOf(incarnation) > counterOf(highest.incarnation)
}

/** The sighting after a peer's claim. Returns `highest` if nothing is new. */
export function observe(
  highest: Sighting | undefined,
  incarnation: string,
  turn: number,
): Sighting | undefined {
  if (!admits(highest, incarnation)) return highest
  if (highest?.incarnation === incarnation) {
    // A direct claim replaces hearsay of the same turn.
    if (highest.turn > turn || (highest.turn === turn && highest.hearsay !== true)) return highest
  }
  return { incarnation, turn }
}

/** The sighting with more progress; of two incarnations with the same counter, the first. */
export function later(one: Sighting | undefined, other: Sighting | undefined): Sighting | undefined {
  if (one === undefined || other === undefined) return one ?? other
  if (one.incarnation === other.incarnation) return other.turn > one.turn ? other : one
  return admits(one, other.incarnation) ? other : one
}

export function majority(members: number): number {
  return Math.floor(members / 2) + 1
}

const incarnationPattern = /^([1-9][0-9]{0,14})-([a-z0-9]{1,32})$/

export function isIncarnation(text: string): boolean {
  return incarnationPattern.test(text)
}

export function counterOf(incarnation: string): number {
  const counter = incarnationPattern.exec(incarnation)?.[1]
  assert(
    counter !== undefined,
    `an incarnation must be <counter>-<random>, not ${JSON.stringify(incarnation)}`,
  )
  return Number(counter)
}

function nextIdentity(input: DataLossInput): Identity {
  const counters = input.seen.map(sighting => counterOf(sighting.incarnation))
  if (input.own !== undefined) counters.push(counterOf(input.own.incarnation))
  return newIdentity(input, Math.max(...counters) + 1, true)
}

function newIdentity(input: DataLossInput, counter: number, amnesiac: boolean): Identity {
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
