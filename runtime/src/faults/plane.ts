/**
 * Message faults as data: decides what happens to a message in flight from node to node. Pure and seeded, so that the
 * production node and the simulator's network can share it. The same rules decide the same about the same messages.
 *
 * Faults act on decoded messages, never on frames. A frame that lost a part of its messages would be a fault that no
 * network has.
 */
import type { NodeId } from '../address.ts'
import { seeded } from './seeded.ts'

export type FaultAction = 'drop' | 'delay' | 'duplicate' | 'reorder' | 'cut'

export interface FaultRule {
  readonly id: string
  /** The sending node; every node if left out. */
  readonly from?: NodeId
  /** The receiving node; every node if left out. */
  readonly to?: NodeId
  /** The message's `type`; every message if left out. A cut has no type: it stops everything, heartbeats included. */
  readonly messageType?: string
  /**
   * `drop`: the message is lost. `cut`: the link carries nothing in this direction. `delay`: the message comes later,
   * by `delayMs` and up to `jitterMs` more. `duplicate`: a second copy comes after such a delay. `reorder`: the
   * message is held for a random part of such a delay, so that later messages overtake it.
   */
  readonly action: FaultAction
  /** For each matching message, in [0, 1]. */
  readonly probability: number
  readonly delayMs: number
  readonly jitterMs: number
  readonly seed: number
  /** In the host's monotonic milliseconds; never ends if left out. */
  readonly endsAt?: number
}

export interface MessageFate {
  readonly drop: boolean
  /** How long to hold back each copy, in milliseconds. Empty if the message is dropped. */
  readonly delaysMs: readonly number[]
}

const pass: MessageFate = Object.freeze({ drop: false, delaysMs: Object.freeze([0]) })
const lost: MessageFate = Object.freeze({ drop: true, delaysMs: Object.freeze([]) })

interface ActiveRule {
  readonly rule: FaultRule
  readonly draw: () => number
}

export class FaultPlane {
  #rules: ActiveRule[] = []

  /** While this is false, a host pays one comparison per message. */
  get active(): boolean {
    return this.#rules.length > 0
  }

  /** Adds a rule, replacing one with the same id. Throws a `RangeError` if the rule is invalid. */
  add(rule: FaultRule): void {
    validate(rule)
    this.remove(rule.id)
    this.#rules.push({ rule, draw: seeded(rule.seed) })
  }

  remove(id: string): boolean {
    const before = this.#rules.length
    this.#rules = this.#rules.filter(active => active.rule.id !== id)
    return this.#rules.length < before
  }

  clear(): void {
    this.#rules = []
  }

  rules(): readonly FaultRule[] {
    return this.#rules.map(active => active.rule)
  }

  /** Whether a rule stops everything from one node to the other, heartbeats included. */
  cuts(from: NodeId, to: NodeId, nowMs: number): boolean {
    return this.#rules.some(({ rule, draw }) => {
      return rule.action === 'cut' && concerns(rule, from, to, nowMs) && strikes(rule, draw)
    })
  }

  decide(from: NodeId, to: NodeId, messageType: string, nowMs: number): MessageFate {
    let delaysMs: number[] | undefined
    for (const { rule, draw } of this.#rules) {
      if (!concerns(rule, from, to, nowMs)) continue
      if (rule.messageType !== undefined && rule.messageType !== messageType) continue
      if (!strikes(rule, draw)) continue
      if (rule.action === 'drop' || rule.action === 'cut') return lost
      delaysMs = applied(rule, draw, delaysMs ?? [0])
    }
    return delaysMs === undefined ? pass : { drop: false, delaysMs }
  }
}

function applied(rule: FaultRule, draw: () => number, delaysMs: number[]): number[] {
  const span = rule.delayMs + draw() * rule.jitterMs
  switch (rule.action) {
    case 'delay':
      return delaysMs.map(delay => delay + span)
    case 'duplicate':
      return [...delaysMs, span]
    case 'reorder':
      return delaysMs.map(delay => delay + draw() * span)
    default:
      return delaysMs
  }
}

function concerns(rule: FaultRule, from: NodeId, to: NodeId, nowMs: number): boolean {
  if (rule.from !== undefined && rule.from !== from) return false
  if (rule.to !== undefined && rule.to !== to) return false
  return rule.endsAt === undefined || nowMs < rule.endsAt
}

/** A certain fault draws no random number, so adding one does not shift the draws of the others. */
function strikes(rule: FaultRule, draw: () => number): boolean {
  return rule.probability >= 1 || draw() < rule.probability
}

function validate(rule: FaultRule): void {
  if (!(rule.probability >= 0 && rule.probability <= 1)) {
    throw new RangeError(`fault ${rule.id}: probability ${rule.probability} must be a number from 0 to 1`)
  }
  for (const name of ['delayMs', 'jitterMs'] as const) {
    if (!(rule[name] >= 0 && rule[name] <= maxHoldMs)) {
      throw new RangeError(`fault ${rule.id}: ${name} ${rule[name]} must be from 0 to ${maxHoldMs} ms`)
    }
  }
  if (!Number.isSafeInteger(rule.seed)) {
    throw new RangeError(`fault ${rule.id}: seed ${rule.seed} must be a whole number`)
  }
  if (rule.action === 'cut' && rule.messageType !== undefined) {
    throw new RangeError(
      `fault ${rule.id}: a cut stops every message; to stop only ${rule.messageType}, use drop`,
    )
  }
}

const maxHoldMs = 10 * 60_000
