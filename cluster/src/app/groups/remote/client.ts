/** Asks a member of a group: this process if it is one, and the others in turn (../../SPEC.md, AP71). */
import type { NodeId } from '@synod/runtime/protocol'
import { Unavailable } from '../../../client/errors.ts'
import type { Caller, SessionNode } from '../../model/environment.ts'
import { ScanLog } from '../../replica/scan-reports.ts'
import { CallQueue } from '../../store/call-queue.ts'
import type { SessionEndpoint } from '../../store/session-client.ts'
import type { Group } from '../groups.ts'
import type { WorkAnswer } from './client-protocol.ts'
import { answer } from './handlers.ts'
import { type Answers, mostWaitMs, type NotReady } from './protocol.ts'
import type { ResponderPorts } from './responder.ts'
import { type AnyQuestion, type Asked, deskOf, maxPortionMs, type Portion } from './server.ts'

/** `askedAt`: by the clock of this process. */
export type Told<Asks extends AnyQuestion> = (Answers & { readonly work: WorkAnswer })[Asks['type']] & {
  readonly askedAt: number
  readonly member: NodeId
}

export interface RoundOptions<Asks extends AnyQuestion> {
  /** Otherwise the other members are asked, too. */
  readonly isGood?: (told: Told<Asks>) => boolean
  /** Begins so many members after the one that has answered last. */
  readonly turn?: number
  /** Asks this member before all others. */
  readonly prefer?: NodeId | undefined
  /** If it passes while the members' indexes are not ready, the round throws `Unavailable` with their progress. */
  readonly dueAt?: number
}

/** How long an answer may travel. */
const travelMs = 1_000
/** Before the members are asked again. */
const pauseMs = 20
/** With less time left, the next round might not start before the deadline. */
const lastRoundMs = 100
/** Each takes one of the 20,000 requests that a node may have open. Further subscriptions wait for their turn. */
const mostWaiting = 5_000

export class RemoteClient {
  readonly scans: ScanLog
  readonly #doors: readonly SessionNode[]
  readonly #ports: ResponderPorts
  readonly #last = new Map<Group, NodeId>()
  /** For questions that wait for a change at another process. */
  readonly #line: CallQueue
  #door = 0

  /** `doors`: the first one is the node of this process. */
  constructor(doors: readonly SessionNode[], ports: ResponderPorts) {
    this.scans = new ScanLog(ports.log, ports.outside)
    this.#doors = doors
    this.#ports = ports
    this.#line = new CallQueue(ports.outside.nowMs, mostWaiting)
  }

  /** Throws `Unavailable` if no member answers in time. */
  ask<Asks extends AnyQuestion>(group: Group, question: Asks, caller: Caller): Promise<Told<Asks>> {
    return this.until(group, caller, () => this.round(group, question, { dueAt: caller.dueAt }))
  }

  /** Repeats `round` until it brings something. */
  async until<Result>(group: Group, { dueAt }: Caller, round: () => Promise<Result | undefined>) {
    const { outside } = this.#ports
    for (;;) {
      const result = await round()
      if (result !== undefined) return result
      if (outside.nowMs() >= dueAt) {
        const members = group.replica.members.join(', ')
        throw new Unavailable(
          `no member of ${group.name} (${members}) responded in time; no changes were applied`,
        )
      }
      await outside.sleep(pauseMs)
    }
  }

  /** Asks each member once at most. Returns the first good answer, or else the last one, if there is any. */
  async round<Asks extends AnyQuestion>(
    group: Group,
    question: Asks,
    { isGood = () => true, turn = 0, prefer, dueAt = Number.POSITIVE_INFINITY }: RoundOptions<Asks> = {},
  ): Promise<Told<Asks> | undefined> {
    const { outside } = this.#ports
    const sent = { ...(question as AnyQuestion), acceptsNotReady: true } as const
    let last: Told<Asks> | undefined
    let notReady: string | undefined
    const order = this.#order(group, turn)
    for (const member of prefer === undefined ? order : new Set([prefer, ...order])) {
      const askedAt = outside.nowMs()
      if (askedAt > dueAt) break
      const got = await (member === group.replica.node && sent.type !== 'work'
        ? answer(group, sent, this.#ports)
        : this.#askOther(member, group, sent, dueAt))
      if (got === undefined) continue
      if ('notReady' in got) {
        notReady = `${member}: ${(got as NotReady).notReady}`
        continue
      }
      last = { ...got, askedAt, member } as Told<Asks>
      if (!isGood(last)) continue
      this.#last.set(group, member)
      return last
    }
    this.#door += 1
    if (notReady === undefined) return last
    if (outside.nowMs() + lastRoundMs >= dueAt) throw new Unavailable(notReady)
    // The alternative to waiting for that index is a scan, which is slower than building it.
    return undefined
  }

  #order(group: Group, turn: number): readonly NodeId[] {
    const { node, members } = group.replica
    const others = members.filter(member => member !== node)
    const known = others.indexOf(this.#last.get(group) as NodeId)
    const first =
      (turn + (known < 0 ? Math.floor(this.#ports.outside.random() * others.length) : known)) % others.length
    return [...(group.isHere ? [node] : []), ...others.slice(first), ...others.slice(0, first)]
  }

  async #askOther(
    member: NodeId,
    group: Group,
    question: AnyQuestion,
    dueAt: number,
  ): Promise<object | undefined> {
    const timeoutMs = travelMs + (question.type === 'time' ? 0 : mostWaitMs)
    // Calls wait for the time, and do not pass their deadline.
    const waitUntil = question.type === 'time' ? Number.NEGATIVE_INFINITY : dueAt
    const send = () =>
      this.#send(member, { type: 'app.question', group: group.name, question }, timeoutMs, waitUntil)
    const waits = question.type === 'changes' && question.waitMs > 0
    const first = await (waits ? this.#line.run({ dueAt: Number.POSITIVE_INFINITY }, send) : send())
    const portions = []
    for (let portion = first; portion !== undefined; ) {
      portions.push(portion.items)
      if (portion.rest === undefined) return { ...first?.answer, items: portions.flat() }
      portion = await this.#send(member, { type: 'app.more', ...portion.rest }, timeoutMs, waitUntil)
    }
    return undefined
  }

  async #send(member: NodeId, asked: Asked, timeoutMs: number, dueAt: number): Promise<Portion | undefined> {
    const door = this.#doors[this.#door % this.#doors.length] as SessionEndpoint
    const maxWaitMs = Math.min(maxPortionMs, dueAt - this.#ports.outside.nowMs())
    const reply = await door.ask(deskOf(member), asked, timeoutMs, undefined, undefined, { maxWaitMs })
    return (reply.outcome === 'answered' && (reply.result as Portion | null)) || undefined
  }
}
