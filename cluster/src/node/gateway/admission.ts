/**
 * Admission control. By Little's law, the wait is the queue length divided by the
 * throughput. So an overloaded node admits only what it can serve within `waitMs` at its best recent rate, and cheaply
 * rejects the rest. A request counts until its response, so the bottleneck may be the CPU, the disk or a remote leader.
 */

import { sum } from '@synod/runtime/protocol'
import { ClientMemory } from '../backpressure/memory.ts'
import { type Latencies, outcomeOfAnswer } from '../metrics/latencies.ts'
import { counter, gauge, type Metric } from '../metrics/metric.ts'
import type { GatewayNode } from './node.ts'

export interface AdmissionLimits {
  /** How long a request may have to wait, in milliseconds. */
  readonly waitMs: number
  /** This many may wait four times as long: 100 concurrent requests are not an overload. */
  readonly few: number
  /** This many may wait in a burst after an idle period, because the throughput is not known yet. */
  readonly crowd: number
}

export const defaultAdmission: AdmissionLimits = { waitMs: 1_000, few: 128, crowd: 4_096 }

/** A request in progress. */
interface Ticket {
  readonly enteredAt: number
  done: boolean
  /** Later requests finished long ago, so it is blocked by something else, such as a lock or a leaderless group. */
  stuck: boolean
}

/** How many times longer than `waitMs` a few requests may wait. */
const smallQueueFactor = 4
/** May wait even while nothing is answered, so that the node notices when responses resume. */
const minWaiting = 16
/** The share of `waitMs` allowed in a flood. As many are rejected either way, and a short queue's garbage dies young. */
const floodShare = 1 / 4
/**
 * The window for the fastest second, which shows the latency without queueing. In a flood, the allowed wait is at least
 * twice that, or the limit would keep shrinking itself. A longer flood gets all of `waitMs` again.
 */
const latencyWindowSeconds = 120
/** A request that takes longer is late for its client. */
const lateMs = 1_000
/** How many seconds to look back, not counting those of an outage. */
const windowSeconds = 5

export class Admission {
  readonly #limits: AdmissionLimits
  readonly #now: () => number
  /** In the order of arrival. Those before `#head` are done or stuck. */
  #tickets: Ticket[] = []
  #head = 0
  #waiting = 0
  #rejected = 0
  #rejectedEarly = 0
  /** Stuck requests that are not done. */
  #stuck = 0
  /** Responses per second; the current second is last. */
  readonly #responses = new Array<number>(windowSeconds + 1).fill(0)
  readonly #rejections = new Array<number>(windowSeconds + 1).fill(0)
  #second: number
  /** Whether a request has succeeded in this second. */
  #hasSucceeded = false
  /** The total time of all requests that were answered in this second. */
  #tookMs = 0
  /** The mean times of the last seconds, in milliseconds. Seconds without a response are absent. */
  readonly #means: { readonly second: number; readonly ms: number }[] = []
  #baseLatencyMs = 0
  /** The latest time at which an answered request had arrived. */
  #servedUpTo = Number.NEGATIVE_INFINITY
  /** When the queue last exceeded the limit, and when that burst began. */
  #burstLastMs = Number.NEGATIVE_INFINITY
  #burstStartMs = Number.NEGATIVE_INFINITY
  /** Responses in the second after `#burstStartMs`, which `#responses` splits in two. Expires with those entries. */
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
    return this.#rejected
  }

  /** Those of `refused` that no route has seen, and so no other metric reports. */
  get rejectedEarly(): number {
    return this.#rejectedEarly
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
        this.#rejected,
      ),
    ]
  }

  /** Undefined: rejected. Otherwise hand the ticket to `leave` afterwards. */
  enter(): Ticket | undefined {
    const now = this.#now()
    if (this.#isFull(now)) {
      this.#countRejection()
      return undefined
    }
    const ticket = { enteredAt: now, done: false, stuck: false }
    this.#tickets.push(ticket)
    this.#waiting++
    return ticket
  }

  /** Returns the latency in ms. `answered`: an actor responded in time. `hasSucceeded`: that rules out an outage. */
  leave(ticket: Ticket, answered: boolean, hasSucceeded: boolean = answered): number {
    const now = this.#now()
    this.#turnTo(now)
    this.#hasSucceeded ||= hasSucceeded
    this.#settle(ticket, answered, now)
    return now - ticket.enteredAt
  }

  /** Allows a burst: clients bring all their open requests to a new leader, whose recent rate is that of an idle follower. */
  onLeaderChange(): void {
    this.#turnTo(this.#now())
    if (!this.#isFlood()) this.#burstLastMs = Number.NEGATIVE_INFINITY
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
    this.#responses[windowSeconds] = (this.#responses[windowSeconds] ?? 0) + 1
    if (now - this.#burstStartMs < 1_000) this.#burstResponses++
    this.#servedUpTo = Math.max(this.#servedUpTo, ticket.enteredAt)
    // A burst that is served in time shows only its own size, not the node's capacity.
    if (this.#waiting < minWaiting && now - this.#burstStartMs < this.#limits.waitMs)
      this.#burstLastMs = Number.NEGATIVE_INFINITY
  }

  /** For a check before routing: returns whether `enter` would reject, and counts the rejection. */
  refuses(): boolean {
    const full = this.#isFull(this.#now())
    if (full) {
      this.#countRejection()
      this.#rejectedEarly++
    }
    return full
  }

  /** How many requests may wait now. */
  limit(): number {
    const inTime = (Math.max(this.#burstResponses, ...this.#responses) * this.#mayWaitMs()) / 1_000
    return Math.ceil(Math.max(inTime, Math.min(this.#limits.few, smallQueueFactor * inTime), minWaiting))
  }

  #mayWaitMs(): number {
    const { waitMs } = this.#limits
    return this.#isFlood() ? Math.min(waitMs, Math.max(floodShare * waitMs, 2 * this.#baseLatencyMs)) : waitMs
  }

  /** Whether more requests are rejected than answered. */
  #isFlood(): boolean {
    return sum(this.#rejections) > sum(this.#responses)
  }

  #countRejection(): void {
    this.#rejected += 1
    this.#rejections[windowSeconds] = (this.#rejections[windowSeconds] ?? 0) + 1
  }

  #isFull(now: number): boolean {
    this.#turnTo(now)
    this.#forget()
    if (this.#waiting < Math.min(this.#limits.few, minWaiting)) return false
    if (this.#waiting < this.limit()) return false
    if (now - this.#burstLastMs > windowSeconds * 1_000) {
      this.#burstStartMs = now
      this.#burstResponses = 0
    }
    this.#burstLastMs = now
    return this.#waiting >= this.#grace(now - this.#burstStartMs)
  }

  /** The allowance early in a burst: idle seconds show only demand, and the first busy one a cold JIT or stalled disk. */
  #grace(ageMs: number): number {
    const { waitMs, crowd, few } = this.#limits
    if (ageMs < waitMs) return crowd
    return ageMs < smallQueueFactor * waitMs ? few : 0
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
    if (now - this.#burstStartMs > windowSeconds * 1_000) this.#burstResponses = 0
    // No request has entered or left since the last call, so the later seconds had no success.
    const isWaiting = this.#waiting + this.#stuck > 0
    if (isWaiting && !this.#hasSucceeded) this.#discardSecond()
    else this.#advance(isWaiting ? 1 : second - this.#second)
    this.#second = second
    this.#hasSucceeded = false
  }

  #advance(seconds: number): void {
    for (let passed = Math.min(seconds, windowSeconds + 1); passed > 0; passed--) {
      for (const counts of [this.#responses, this.#rejections]) {
        counts.shift()
        counts.push(0)
      }
    }
  }

  /**
   * A second in which requests wait and none succeeds is an outage. It says nothing about capacity, and the backlog needs the
   * full limit afterwards. Failed responses may still raise the limit, because they too free their places.
   */
  #discardSecond(): void {
    this.#responses[windowSeconds - 1] = Math.max(...this.#responses.slice(windowSeconds - 1))
    this.#responses[windowSeconds] = 0
    this.#rejections[windowSeconds] = 0
  }

  #noteMean(now: number): void {
    const answered = this.#responses[windowSeconds] ?? 0
    if (answered > 0) this.#means.push({ second: this.#second, ms: this.#tookMs / answered })
    this.#tookMs = 0
    while (this.#means[0] !== undefined && this.#means[0].second < now - latencyWindowSeconds)
      this.#means.shift()
    this.#baseLatencyMs = this.#means.reduce((min, { ms }) => Math.min(min, ms), Number.POSITIVE_INFINITY)
    if (this.#means.length === 0) this.#baseLatencyMs = 0
  }
}

interface AdmittingOptions
  extends Pick<GatewayNode, 'fence' | 'edge' | 'quorums' | 'capacityErrorFor' | 'unconfirmedMap'> {
  readonly memory?: ClientMemory
  /** To record how long requests take, by the type of their message. */
  readonly latencies?: Latencies
}

/** The same node, but requests must pass the admission first. */
export function admitting(
  node: Omit<GatewayNode, 'memory' | 'edge'>,
  admission: Admission,
  {
    edge,
    quorums,
    fence,
    capacityErrorFor = () => undefined,
    unconfirmedMap = () => undefined,
    memory = new ClientMemory(),
    latencies,
  }: AdmittingOptions,
): GatewayNode {
  return {
    node: node.node,
    edge,
    memory,
    quorums,
    fence,
    ready: () => node.ready(),
    capacityErrorFor,
    unconfirmedMap,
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
          // The session knows the routes without a leader.
          const hasSucceeded = type !== 'routes' && outcome !== 'unavailable' && outcome !== 'unknown'
          const tookMs = admission.leave(ticket, answer.outcome === 'answered', hasSucceeded)
          latencies?.record(type, outcome, tookMs)
          done(answer)
        })
      }
    },
  }
}
