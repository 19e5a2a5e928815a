/**
 * Decides which requests may wait (SPEC.md, GW1–GW3, GW42, GW43). By Little's law, a new request waits as long as the number of
 * waiting requests divided by the answers per second. So an overloaded node admits only as many requests as it can
 * answer within `waitMs`, at the best rate of its last seconds. It refuses the others at the door, where a refusal
 * costs almost nothing.
 *
 * A request counts from its arrival to its answer. So the bottleneck does not matter: it may be this node's
 * processor, its disk, or the leader on another node.
 */

import { Memory } from '../backpressure/memory.ts'
import { type Latencies, outcomeOfAnswer } from '../metrics/latencies.ts'
import { counter, gauge, type Metric } from '../metrics/metric.ts'
import type { GatewayNode } from './node.ts'
import type { Edge } from './request-recorder.ts'

export interface AdmissionLimits {
  /** How long a request may have to wait, in milliseconds. */
  readonly waitMs: number
  /** This many may wait four times as long: a hundred simultaneous requests are no crowd. */
  readonly few: number
  /** This many may wait if they come all at once after calm, because their speed is not known yet. */
  readonly crowd: number
}

export const defaultAdmission: AdmissionLimits = { waitMs: 1_000, few: 128, crowd: 4_096 }

/** A request in progress. */
interface Ticket {
  readonly enteredAt: number
  done: boolean
  /**
   * Later requests were answered long before it: it is blocked by something else, such as a lock or a group without
   * leader.
   */
  stuck: boolean
}

/** How many times longer than `waitMs` a few requests may wait. */
const patience = 4
/** May wait even while nothing is answered, so that the node notices when answers resume. */
const fewest = 16
/**
 * The part of `waitMs` that is allowed in a flood. The same number is refused either way, and a shorter queue is
 * cheaper: its garbage dies young.
 */
const floodShare = 1 / 4
/**
 * How far back to look for the fastest second: it shows how long a request takes without queueing. In a flood, the
 * allowed wait never falls below twice that time, or the limit would keep shrinking itself. A flood that lasts longer
 * than this gets all of `waitMs` again.
 */
const quickestOf = 120
/** A request that takes longer is late for its client. */
const lateMs = 1_000
/** How many seconds to look back, not counting those of an outage. */
const lookBack = 5

export class Admission {
  readonly #limits: AdmissionLimits
  readonly #now: () => number
  /** In the order of arrival. Those before `#head` are done or stuck. */
  #tickets: Ticket[] = []
  #head = 0
  #waiting = 0
  #refused = 0
  #atDoor = 0
  /** Stuck requests that are not done. */
  #stuck = 0
  /** Answers per second; the current second is last. */
  readonly #answered = new Array<number>(lookBack + 1).fill(0)
  readonly #turnedAway = new Array<number>(lookBack + 1).fill(0)
  #second: number
  /** Whether a request has succeeded in this second. */
  #hasSucceeded = false
  /** The total time of all requests that were answered in this second. */
  #tookMs = 0
  /** The mean times of the last seconds, in milliseconds. Seconds without an answer are absent. */
  readonly #means: { readonly second: number; readonly ms: number }[] = []
  #byItselfMs = 0
  /** The latest time at which an answered request had arrived. */
  #servedUpTo = Number.NEGATIVE_INFINITY
  /** When more than the limit waited last, and when that began after calm. */
  #crowdedAt = Number.NEGATIVE_INFINITY
  #crowdedSince = Number.NEGATIVE_INFINITY
  /** Responses in the second after `#crowdedSince`, which `#answered` splits in two. Expires with those entries. */
  #burstResponses = 0

  /** `now` returns milliseconds that never go back. */
  constructor(limits: AdmissionLimits, now: () => number) {
    this.#limits = limits
    this.#now = now
    this.#second = Math.floor(now() / 1_000)
  }

  get waiting(): number {
    return this.#waiting
  }
  get refused(): number {
    return this.#refused
  }

  /** Those of `refused` that no route has seen. */
  get atDoor(): number {
    return this.#atDoor
  }

  /** How many requests have waited for more than a second, and still do. */
  late(): number {
    const before = this.#now() - lateMs
    let count = this.#stuck
    for (let at = this.#head; at < this.#tickets.length; at++) {
      const ticket = this.#tickets[at]
      if (ticket === undefined || ticket.enteredAt > before) break
      if (!ticket.done) count++
    }
    return count
  }

  metrics(): readonly Metric[] {
    this.#turnTo(this.#now())
    return [
      gauge('synod_admission_waiting', 'Client requests in progress', this.#waiting),
      gauge('synod_admission_limit', 'Concurrency limit for client requests under load', this.limit()),
      counter(
        'synod_admission_refused_total',
        'Client requests rejected by admission control',
        this.#refused,
      ),
    ]
  }

  /** Undefined: refused. Otherwise hand the ticket to `leave` afterwards. */
  enter(): Ticket | undefined {
    const now = this.#now()
    if (this.#isFull(now)) {
      this.#turnAway()
      return undefined
    }
    const ticket = { enteredAt: now, done: false, stuck: false }
    this.#tickets.push(ticket)
    this.#waiting++
    return ticket
  }

  /**
   * `answered`: an actor responded in time. `hasSucceeded`: its response shows that there is no outage. Returns how long
   * the request took, in milliseconds.
   */
  leave(ticket: Ticket, answered: boolean, hasSucceeded: boolean = answered): number {
    const now = this.#now()
    this.#turnTo(now)
    this.#hasSucceeded ||= hasSucceeded
    this.#settle(ticket, answered, now)
    return now - ticket.enteredAt
  }

  /** [GW43] */
  onLeaderChange(): void {
    this.#turnTo(this.#now())
    if (!this.#isFlood()) this.#crowdedAt = Number.NEGATIVE_INFINITY
  }

  #settle(ticket: Ticket, answered: boolean, now: number): void {
    ticket.done = true
    if (ticket.stuck) {
      this.#stuck--
      return
    }
    this.#waiting--
    if (!answered) return
    this.#tookMs += now - ticket.enteredAt
    this.#answered[lookBack] = (this.#answered[lookBack] ?? 0) + 1
    if (now - this.#crowdedSince < 1_000) this.#burstResponses++
    this.#servedUpTo = Math.max(this.#servedUpTo, ticket.enteredAt)
    // A crowd that is gone in time shows only its own size, not how many this node can answer.
    if (this.#waiting < fewest && now - this.#crowdedSince < this.#limits.waitMs)
      this.#crowdedAt = Number.NEGATIVE_INFINITY
  }

  /** For an earlier door: says whether `enter` would refuse, and counts the refusal. */
  refuses(): boolean {
    const full = this.#isFull(this.#now())
    if (full) {
      this.#turnAway()
      this.#atDoor++
    }
    return full
  }

  /** How many requests may wait now. */
  limit(): number {
    const inTime = (Math.max(this.#burstResponses, ...this.#answered) * this.#mayWaitMs()) / 1_000
    return Math.ceil(Math.max(inTime, Math.min(this.#limits.few, patience * inTime), fewest))
  }

  #mayWaitMs(): number {
    const { waitMs } = this.#limits
    return this.#isFlood() ? Math.min(waitMs, Math.max(floodShare * waitMs, 2 * this.#byItselfMs)) : waitMs
  }

  /** Whether more requests are refused than answered. */
  #isFlood(): boolean {
    return sum(this.#turnedAway) > sum(this.#answered)
  }

  #turnAway(): void {
    this.#refused += 1
    this.#turnedAway[lookBack] = (this.#turnedAway[lookBack] ?? 0) + 1
  }

  #isFull(now: number): boolean {
    this.#turnTo(now)
    this.#forget()
    if (this.#waiting < Math.min(this.#limits.few, fewest)) return false
    if (this.#waiting < this.limit()) return false
    if (now - this.#crowdedAt > lookBack * 1_000) {
      this.#crowdedSince = now
      this.#burstResponses = 0
    }
    this.#crowdedAt = now
    return this.#waiting >= this.#grace(now - this.#crowdedSince)
  }

  /**
   * How many may wait while a crowd is young, whatever the limit. The answers of calm seconds show only how few asked,
   * and those of the first busy one may come from cold code or a stalled disk.
   */
  #grace(ageMs: number): number {
    const { waitMs, crowd, few } = this.#limits
    if (ageMs < waitMs) return crowd
    return ageMs < patience * waitMs ? few : 0
  }

  #forget(): void {
    const overtaken = this.#servedUpTo - 2 * this.#mayWaitMs()
    for (; this.#head < this.#tickets.length; this.#head++) {
      const ticket = this.#tickets[this.#head]
      if (ticket === undefined || (!ticket.done && ticket.enteredAt >= overtaken)) break
      if (ticket.done) continue
      ticket.stuck = true
      this.#stuck++
      this.#waiting--
    }
    if (this.#head < 1_024 || this.#head * 2 < this.#tickets.length) return
    this.#tickets = this.#tickets.slice(this.#head)
    this.#head = 0
  }

  #turnTo(now: number): void {
    const second = Math.floor(now / 1_000)
    if (second === this.#second) return
    this.#noteMean(second)
    if (now - this.#crowdedSince > lookBack * 1_000) this.#burstResponses = 0
    // No request has entered or left since the last call, so the later seconds had no success.
    const isWaiting = this.#waiting + this.#stuck > 0
    if (isWaiting && !this.#hasSucceeded) this.#discardSecond()
    else this.#advance(isWaiting ? 1 : second - this.#second)
    this.#second = second
    this.#hasSucceeded = false
  }

  #advance(seconds: number): void {
    for (let passed = Math.min(seconds, lookBack + 1); passed > 0; passed--) {
      for (const counts of [this.#answered, this.#turnedAway]) {
        counts.shift()
        counts.push(0)
      }
    }
  }

  /** [GW42] Failed responses may still raise the limit, because they too free their places. */
  #discardSecond(): void {
    this.#answered[lookBack - 1] = Math.max(...this.#answered.slice(lookBack - 1))
    this.#answered[lookBack] = 0
    this.#turnedAway[lookBack] = 0
  }

  #noteMean(now: number): void {
    const answered = this.#answered[lookBack] ?? 0
    if (answered > 0) this.#means.push({ second: this.#second, ms: this.#tookMs / answered })
    this.#tookMs = 0
    while (this.#means[0] !== undefined && this.#means[0].second < now - quickestOf) this.#means.shift()
    this.#byItselfMs = this.#means.reduce((least, { ms }) => Math.min(least, ms), Number.POSITIVE_INFINITY)
    if (this.#means.length === 0) this.#byItselfMs = 0
  }
}

function sum(numbers: readonly number[]): number {
  let total = 0
  for (const number of numbers) total += number
  return total
}

interface AdmittingOptions {
  readonly edge: Edge
  readonly quorums?: ReadonlySet<string> | undefined
  readonly noRoomFor?: NonNullable<GatewayNode['noRoomFor']>
  readonly memory?: Memory
  /** To record how long requests take, by the type of their message. */
  readonly latencies?: Latencies
}

/** The same node, but requests must pass the admission first. */
export function admitting(
  node: Omit<GatewayNode, 'memory' | 'edge'>,
  admission: Admission,
  { edge, quorums, noRoomFor = () => undefined, memory = new Memory(), latencies }: AdmittingOptions,
): GatewayNode {
  return {
    node: node.node,
    edge,
    memory,
    quorums,
    ready: () => node.ready(),
    noRoomFor,
    ask(to, message, timeoutMs) {
      return new Promise(resolve => this.request(to, message, timeoutMs, resolve))
    },
    request(to, message, timeoutMs, done) {
      const { type } = message as { readonly type: string }
      const ticket = admission.enter()
      if (ticket === undefined) {
        latencies?.record(type, 'unavailable', 0)
        done({ outcome: 'refused', reason: 'overloaded' })
      } else {
        node.request(to, message, timeoutMs, answer => {
          const outcome = outcomeOfAnswer(answer)
          // [GW42] The session knows the routes without a leader.
          const hasSucceeded = type !== 'routes' && outcome !== 'unavailable' && outcome !== 'unknown'
          const tookMs = admission.leave(ticket, answer.outcome === 'answered', hasSucceeded)
          latencies?.record(type, outcome, tookMs)
          done(answer)
        })
      }
    },
  }
}
