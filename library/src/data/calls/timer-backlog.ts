/** [WT18] Holds calls back while their actor fires more missed runs than fit in one commit. */
import { type CallResult, resultOf } from '@synod/cluster/client/bodies.ts'
import { Refused, Unavailable } from '@synod/cluster/client/errors.ts'
import type { CallSpan } from '@synod/cluster/client/tracing.ts'
import { awaitBacklog, type Draft, type Method } from '../model/actors/draft.ts'
import type { Caller, Environment } from '../model/environment.ts'
import { isOutboxBusy, OutboxFull, outboxLimits } from '../timers/model/agenda.ts'
import type { Backlog } from '../timers/model/backlog.ts'
import type { SharedPass } from '../timers/model/timer-pass.ts'
import type { Scheduled } from '../timers/model/timers.ts'
import type { ActorCalls } from './actor-calls.ts'
import { hasWaitedEnough, type KnownBacklogs } from './backlog-wait.ts'
import { OutboxWait } from './outbox-wait.ts'
import { overtake, overtakeLater, runIfCancelling } from './overtaking.ts'

const pauseMs = { first: 10, max: 200 } as const

type Clock = Pick<Environment, 'nowMs' | 'sleep'>
/** Creates a draft of the row, which fires its due timers. */
type CreateDraft = (shared?: SharedPass) => Draft
/** The scheduler's calls have no method. */
type Calls = readonly { readonly method: Method | undefined }[]

function backlogError({ actor }: Draft): Unavailable {
  return new Unavailable(
    `an actor of type ${actor.type} is still firing missed timer runs; the call applied no changes. ` +
      'Retry later, or call a method that cancels their schedule',
  )
}

/** For the calls that share a commit. */
export class BacklogGate {
  readonly #known: KnownBacklogs
  readonly #clock: Clock
  readonly #caller: Caller
  readonly #calls: Calls
  readonly #startMs: number
  #backlog: Backlog | undefined
  /** The draft of the latest attempt, if the methods did not run on it. */
  #held: Draft | undefined
  #mayOvertake = false
  #isRefused = false

  constructor(known: KnownBacklogs, clock: Clock, caller: Caller, calls: Calls) {
    this.#known = known
    this.#clock = clock
    this.#caller = caller
    this.#calls = calls
    this.#startMs = clock.nowMs()
  }

  /** Returns the draft that an attempt commits, and the results of `run`. There are none if the methods must wait. */
  attempt<Result>(
    rowKey: string,
    row: Scheduled | undefined,
    create: CreateDraft,
    run: (draft: Draft) => Result[],
  ): { draft: Draft; results: Result[] } {
    this.#held = undefined
    const mayHold = !this.#isRefused && this.#calls.some(({ method }) => method !== undefined)
    this.#backlog ??= this.#known.find(rowKey, row)
    this.#mayOvertake ||= this.#hasWaitedEnough
    const backlog = this.#backlog
    if (mayHold && this.#mayOvertake && backlog !== undefined) {
      const draft = create({ backlog, repeats: this.#calls.some(({ method }) => method === undefined) })
      if (draft.timers.isBehind) backlog.observe(row, draft.row, draft.now())
      const results = overtake(draft, backlog)
        ? run(draft)
        : runIfCancelling(draft, backlog, () => run(draft))
      if (results !== undefined) return { draft, results }
    }
    const draft = create()
    if (!mayHold || !draft.timers.isBehind) return { draft, results: run(draft) }
    this.#backlog ??= this.#known.add(draft, this.#clock.nowMs())
    this.#backlog.observe(row, draft.row, draft.now())
    this.#held = draft
    return { draft, results: [] }
  }

  /** Repeats `commit` until the methods have run. `release` resolves the calls with this method, which need not wait. */
  async run(commit: () => Promise<void>, release: (method: Method | undefined) => void): Promise<void> {
    for (let waitMs: number = pauseMs.first; ; ) {
      const startedAt = this.#clock.nowMs()
      try {
        await commit()
      } catch (error) {
        if (!(error instanceof Refused) || this.#held === undefined || this.#isRefused) throw error
        // The state is too large or the storage is full, which only a method can repair.
        this.#isRefused = true
        continue
      }
      const draft = this.#held
      if (draft === undefined) return
      // The scheduler drains the outbox that the backlog fills.
      release(undefined)
      const nowMs = this.#clock.nowMs()
      const [commitMs, leftMs] = [nowMs - startedAt, this.#caller.dueAt - nowMs]
      const isBlocked = this.#mayOvertake
      this.#mayOvertake ||= this.#hasWaitedEnough || 3 * commitMs + waitMs >= leftMs
      if (this.#mayOvertake) {
        release(awaitBacklog)
        if (this.#calls.every(({ method }) => method === undefined || method === awaitBacklog)) return
        // A commit that is cut short would end in an indefinite error. One that overtakes has fewer runs to fire.
        if (leftMs <= (isBlocked ? 2 * commitMs + waitMs : commitMs / 2)) throw backlogError(draft)
        if (!isBlocked) continue
      }
      const mustPause = !draft.isChanged || isOutboxBusy(draft.row)
      if (mustPause) await this.#clock.sleep(waitMs)
      waitMs = mustPause ? Math.min(2 * waitMs, pauseMs.max) : pauseMs.first
    }
  }

  get #hasWaitedEnough(): boolean {
    return (
      this.#backlog !== undefined &&
      hasWaitedEnough(this.#backlog, this.#startMs, this.#caller.dueAt, this.#clock.nowMs())
    )
  }
}

interface HeldDraft {
  readonly draft: Draft
  readonly backlog: Backlog
  readonly mayOvertake: boolean
  isAbandoned?: boolean
}

/** A transaction that delivers messages of one sender. */
export interface Delivery {
  /** [OB4] The length of the sender's outbox. */
  readonly outboxLength: number
  /** [OB10] The latest origin time of the messages. */
  readonly originMs: number
  /** [OB2] The transaction records what a receiver has thrown, to distinguish it from a fault of the cluster. */
  receiverError?: unknown
}

/** For one transaction. An attempt that must wait for a backlog is abandoned, so that it holds no claims meanwhile. */
export class TransactionBacklogs {
  readonly #delivery: Delivery | undefined
  readonly #actorCalls: Pick<ActorCalls, 'call' | 'backlogs'>
  readonly #clock: Clock
  readonly #caller: Caller
  readonly #startMs: number
  /** The drafts that the current attempt cannot commit. */
  #held: HeldDraft[] = []
  /** The backlogs that the transaction has waited for, by row. Most transactions meet none. */
  #awaited: Map<string, Backlog | 'refused'> | undefined
  #outboxWait: OutboxWait | undefined
  /** [WT25] Set if the current attempt must wait for an outbox. */
  #outboxFull: OutboxFull | undefined

  constructor(
    actorCalls: Pick<ActorCalls, 'call' | 'backlogs'>,
    clock: Clock,
    caller: Caller,
    delivery?: Delivery,
  ) {
    this.#delivery = delivery
    this.#actorCalls = actorCalls
    this.#clock = clock
    this.#caller = caller
    this.#startMs = clock.nowMs()
  }

  beginAttempt(): void {
    this.#held = []
    this.#outboxFull = undefined
  }

  /** [OB4] Of the actors that wait for each other's outboxes, the one with the longest can always deliver. */
  outboxCapacity(row: Scheduled | undefined): number {
    const hasReserve = (row?.outbox?.length ?? 0) <= (this.#delivery?.outboxLength ?? -1)
    return hasReserve ? outboxLimits.reservedRequests : outboxLimits.requests
  }

  /** Throws if the attempt must not use the row. Methods must run on the draft through `run`. */
  open(rowKey: string, row: Scheduled | undefined, create: CreateDraft): Draft {
    const awaited = this.#awaited?.get(rowKey)
    if (awaited === 'refused') return create()
    const { backlogs } = this.#actorCalls
    const known = backlogs.find(rowKey, row)
    const draft = create(known && { backlog: known, repeats: false })
    if (!draft.timers.isBehind) return draft
    const nowMs = this.#clock.nowMs()
    const backlog = known ?? awaited ?? backlogs.add(draft, nowMs)
    backlog.observe(row, draft.row, draft.now())
    const mayOvertake =
      awaited !== undefined || hasWaitedEnough(backlog, this.#startMs, this.#caller.dueAt, nowMs)
    // A full pass leaves no capacity in the commit.
    const shared = mayOvertake && known === undefined ? create({ backlog, repeats: false }) : draft
    if (mayOvertake && overtake(shared, backlog)) return shared
    // [OB10] The backlog may be waiting for its outbox, and that outbox for this message.
    const originMs = mayOvertake && row?.outbox !== undefined ? this.#delivery?.originMs : undefined
    if (originMs !== undefined && overtakeLater(shared, backlog, originMs)) return shared
    this.#held.push({ draft: shared, backlog, mayOvertake })
    if (!mayOvertake) throw backlogError(draft)
    return shared
  }

  /** [WT23] On a draft that is held, only a method that cancels the backlog succeeds. */
  run(draft: Draft, method: Method, span: CallSpan | undefined): unknown {
    const held = this.#held.find(one => one.draft === draft)
    try {
      // Stack traces have ten frames. A further function here would cut off the line of the transaction's body (AP17).
      return held === undefined ? draft.run(method, span) : this.#runHeld(held, method, span)
    } catch (error) {
      if (this.#delivery !== undefined && held === undefined) this.#delivery.receiverError = error
      // [OB4] A delivery that waited would hold up the other receivers of its sender.
      if (error instanceof OutboxFull && this.#delivery === undefined && this.#outboxFull === undefined) {
        this.#outboxWait ??= new OutboxWait(this.#clock)
        if (this.#outboxWait.shouldWait(draft.initialOutbox ?? [], this.#startMs, this.#caller.dueAt))
          this.#outboxFull = error
      }
      throw error
    }
  }

  #runHeld(held: HeldDraft, method: Method, span: CallSpan | undefined): unknown {
    const { draft } = held
    if (held.isAbandoned) throw backlogError(draft)
    const result = runIfCancelling(draft, held.backlog, (): CallResult<unknown> => {
      try {
        return { value: draft.run(method, span) }
      } catch (error) {
        return { error }
      }
    })
    if (result === undefined) this.#abandon(held)
    this.#held = this.#held.filter(one => one !== held)
    return resultOf(result)
  }

  /** Throws if the draft is held. Call it before its state is used without a method. */
  requireCurrent(draft: Draft): Draft {
    const held = this.#held.find(one => one.draft === draft)
    return held === undefined ? draft : this.#abandon(held)
  }

  /** The body may catch the error, so a later cancellation must not make this attempt valid. */
  #abandon(held: HeldDraft): never {
    held.isAbandoned = true
    throw backlogError(held.draft)
  }

  /** Throws the error of a held draft again, because the body may have caught it. */
  endAttempt(): void {
    if (this.#held[0] !== undefined) throw backlogError(this.#held[0].draft)
    if (this.#outboxFull !== undefined) throw this.#outboxFull
  }

  /** Resolves when the transaction can start again. Throws `error` unless a backlog or an outbox has caused it. */
  async catchUp(error: unknown): Promise<void> {
    if (this.#outboxFull !== undefined && error === this.#outboxFull) return this.#outboxWait?.pause()
    const held = this.#held.splice(0)
    if (held.length === 0 || !(error instanceof Unavailable)) throw error
    const startedAt = this.#clock.nowMs()
    const waits = held.map(async ({ draft: { actor, key, rowKey }, backlog }) => {
      const isRefused = await this.#actorCalls.call(actor, key, awaitBacklog, this.#caller)
      this.#awaited ??= new Map()
      this.#awaited.set(rowKey, isRefused ? 'refused' : backlog)
    })
    await Promise.all(waits)
    if (!held.some(({ mayOvertake }) => mayOvertake)) return
    // [WT22] The transaction waits for a timer that it cannot overtake.
    const nowMs = this.#clock.nowMs()
    if (nowMs + 2 * (nowMs - startedAt) + pauseMs.max >= this.#caller.dueAt) throw error
    await this.#clock.sleep(pauseMs.first)
  }
}
