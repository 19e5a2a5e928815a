/** Reads and commits rows through a session. Each commit happens once, however often it is sent. */
import type { Operation, OperationResult, ScanAnswer, SessionRequest } from '@synod/actors'
import { Paces } from '../../client/claim-policy.ts'
import { Refused, Unavailable } from '../../client/errors.ts'
import { type Ahead, type Committer, type Found, type OnKey, placeOf } from '../../client/optimistic-retry.ts'
import type { AgeBound } from '../../client/read-options.ts'
import { type CallAnswer, readError, results } from '../../client/responses.ts'
import { Session } from '../../client/session.ts'
import { checkLogEntries, checkOperationCount, checkValueSizes } from '../../client/size-limits.ts'
import type { RetryReason } from '../../client/tracing.ts'
import { leaves } from '../../node/capacity/growth.ts'
import type { Actor } from '../model/actors/definition.ts'
import { keyspace, rowKey } from '../model/actors/keys.ts'
import { firstState, type Kept, type Row } from '../model/actors/row.ts'
import type { Caller, Defer, EventLoop, NoRoom, Outside, SessionNode } from '../model/environment.ts'
import { CallQueue } from './call-queue.ts'
import { CommitBatcher, type GroupOf, Stalled } from './commit-batcher.ts'
import { batchedReads, type Read } from './read-batcher.ts'
import { SessionClient } from './session-client.ts'
import type { Admission } from './version-gate.ts'

/** A claim expires after this time anyway (TX31). */
const releaseTimeoutMs = 1_000
const mostOnPage = 1_000
/** More at a time would not be faster. */
const mostWorking = 1_000
/** [TB3] */
const responsiveMs = 200
/** [TB11] Longer than a failover. */
const maxSharedMs = 2_000

type How = Pick<Extract<SessionRequest, { type: 'read' }>, 'claim' | 'fast'>
type Page = Extract<ScanAnswer, { status: 'ok' }>

export class Store {
  readonly outside: Outside
  readonly defer: Defer
  readonly hasOneGroup: boolean
  /** For work that may come in thousands. */
  readonly line: CallQueue
  /** Claims wait for other callers, who must go on meanwhile. */
  readonly #claiming: CallQueue
  readonly #client: SessionClient
  readonly #session: Session
  /** For commits with claims, because a claim ends with the next commit of its session. */
  readonly #turns: Session
  readonly #noRoom: NoRoom
  readonly #admit: Admission
  readonly #joint: CommitBatcher
  /** The rows of one actor, as they are at one time. */
  readonly readRows: Read
  /** The same as their leader has them, without a round of the group. Good only if a commit checks them. */
  readonly guessRows: Read
  readonly paces = new Paces(() => this.outside.nowMs())
  readonly #groupOf: GroupOf
  /** By group: when a quorum last served this process. */
  readonly #respondedMs = new Map<unknown, number>()
  #tickMs: number | undefined
  #claims = 0

  constructor(
    doors: readonly SessionNode[],
    outside: Outside & EventLoop,
    noRoom: NoRoom = () => undefined,
    groupOf?: GroupOf,
    admit: Admission = () => undefined,
  ) {
    this.#admit = admit
    this.hasOneGroup = groupOf === undefined
    this.defer = outside.defer ?? process.nextTick
    this.#groupOf = groupOf ?? (() => undefined)
    this.#joint = new CommitBatcher(
      (operations, caller, isShared) =>
        isShared && !this.hasOneGroup
          ? this.#untilStalled(caller, stallsAt => this.commitAlone(operations, caller, false, stallsAt))
          : this.commitAlone(operations, caller, false),
      groupOf,
      this.defer,
    )
    const joint = (how?: () => How): Read =>
      batchedReads(
        (rows, caller, isShared) =>
          isShared && !this.hasOneGroup
            ? this.#untilStalled(caller, dueAt => this.read(rows, { ...caller, dueAt }, how))
            : this.read(rows, caller, how),
        this.#groupOf,
        this.defer,
      )
    this.readRows = joint()
    this.guessRows = joint(() => ({ fast: true }))
    this.#noRoom = noRoom
    this.#client = new SessionClient(doors, outside)
    this.outside = outside
    this.line = new CallQueue(outside.nowMs, mostWorking)
    this.#claiming = new CallQueue(outside.nowMs, mostWorking)
    const name = `a.${outside.unique()}`
    this.#session = new Session(name)
    this.#turns = new Session(`${name}.t`)
  }

  /** [AP16] Throws `Refused` if the nodes are full. A change that only deletes data is always accepted. */
  requireRoom(isLarger: () => boolean, isSmaller: () => boolean = () => false): void {
    const why = this.#noRoom(leaves.rows)
    if (why === undefined || ((this.#noRoom(leaves.change) === undefined || isSmaller()) && !isLarger()))
      return
    throw new Refused('tooLarge', 0, `insufficient storage: ${why}`)
  }

  /** A clock that advances only between ticks, so that it measures waiting and not the CPU time of other calls. */
  tickMs(): number {
    if (this.#tickMs !== undefined) return this.#tickMs
    process.nextTick(() => {
      this.#tickMs = undefined
    })
    this.#tickMs = this.outside.nowMs()
    return this.#tickMs
  }

  /** [TB3] Whether the group of this row has recently served a read or a commit. */
  isResponsive(row: string): boolean {
    const respondedMs = this.#respondedMs.get(this.#groupOf(row))
    return respondedMs !== undefined && this.tickMs() - respondedMs < responsiveMs
  }

  #onResponse([first]: readonly OnKey[]): void {
    if (first !== undefined) this.#respondedMs.set(this.#groupOf(first.key), this.outside.nowMs())
  }

  /** [TB11] Gives a shared request an earlier deadline, and throws `Stalled` if it times out without effect. */
  async #untilStalled<T>({ dueAt }: Caller, request: (stallsAt: number) => Promise<T>): Promise<T> {
    const sentMs = this.outside.nowMs()
    const timeoutMs = Math.min(maxSharedMs, (dueAt - sentMs) / 2)
    try {
      return await request(sentMs + timeoutMs)
    } catch (error) {
      throw error instanceof Unavailable ? new Stalled(error.message) : error
    }
  }

  /** For the attempts of one transaction. `hasFastClaims`: [TB12] claimed rows may be stale. */
  committer(caller: Caller, hasFastClaims = false): Committer {
    const { outside } = this
    const beganAt = outside.nowMs()
    const number = ++this.#claims
    const claim = () => ({
      holder: `${this.#turns.name}/${number}`,
      triedMs: outside.nowMs() - beganAt,
    })
    const how = (keys: readonly OnKey[]): How => {
      const fast = hasFastClaims && keys.every(({ key }) => this.isResponsive(key))
      return { claim: claim(), ...(fast && { fast }) }
    }
    return {
      commit: (operations, hasClaims) =>
        hasClaims ? this.commitAlone(operations, caller, true) : this.commit(operations, caller),
      paces: this.paces,
      spansGroups: keys => this.spansGroups(keys),
      claim: keys => this.#claiming.run(caller, () => this.read(keys, caller, () => how(keys))),
      giveUp: keys => {
        // If this is lost, the claims end by themselves.
        this.read(keys, { dueAt: outside.nowMs() + releaseTimeoutMs }, () => ({
          claim: { ...claim(), over: true },
        })).catch(() => undefined)
      },
      onConflict: caller.spans && (() => recordRetry(caller, 'conflict')),
      leftMs: () => caller.dueAt - outside.nowMs(),
    }
  }

  /** The rows as they are at one time. */
  async read(keys: readonly OnKey[], caller: Caller, how?: () => How): Promise<readonly Found[]> {
    const request = (deadlineMs: number): SessionRequest => {
      return { type: 'read', keys, ...how?.(), deadlineMs }
    }
    const answer = await this.#client.send(request, caller)
    if (answer.type !== 'read' || answer.status !== 'ok') throw readError(answer)
    if (how === undefined) this.#onResponse(keys)
    return answer.values
  }

  /** An actor with its counters, as they are at one time. `ahead`: what was just read. */
  async readActor(actor: Actor, key: string, caller: Caller, ahead: Ahead): Promise<Kept> {
    const rows = rowsOf(actor, key)
    return keptOf(actor, foundIn(ahead, rows) ?? (await this.readRows(rows, caller)))
  }

  /** [AP78] The actor as its leader has it. It may be outdated. */
  async guessActor(actor: Actor, key: string, caller: Caller): Promise<Kept> {
    return keptOf(actor, await this.guessRows(rowsOf(actor, key), caller))
  }

  /** An actor with its counters, and their age. */
  async readWithin(
    actor: Actor,
    key: string,
    bound: AgeBound | undefined,
    caller: Caller,
  ): Promise<Kept & { readonly ageMs: number }> {
    const keys = rowsOf(actor, key)
    if (bound === undefined) return { ...keptOf(actor, await this.readRows(keys, caller)), ageMs: 0 }
    const answer = await this.#client.send(
      deadlineMs => ({ type: 'read', keys, ...bound, deadlineMs }),
      caller,
    )
    if (answer.type !== 'read' || answer.status !== 'ok') throw readError(answer)
    return { ...keptOf(actor, answer.values), ageMs: answer.ageMs ?? 0 }
  }

  /** Waits until this process's replicas satisfy the bound, and returns their age. Undefined if they cannot. */
  async localAge(bound: AgeBound, caller: Caller): Promise<number | undefined> {
    const isOwnNode = this.#client.trackOwnNode()
    const { ageMs, local } = await this.scan('', '\uffff', caller, 1, bound)
    return local && isOwnNode() ? ageMs : undefined
  }

  /** A page of the rows with this prefix, after another row. */
  async scan(
    prefix: string,
    after: string | undefined,
    caller: Caller,
    limit = mostOnPage,
    bound?: AgeBound,
  ): Promise<Page> {
    const range = { keyspace, prefix, limit, ...(after !== undefined && { after }), ...bound }
    const answer = await this.#client.send(deadlineMs => ({ type: 'scan', ...range, deadlineMs }), caller)
    if (answer.type === 'scanned' && answer.status === 'ok') return answer
    throw readError(answer)
  }

  /** Throws `Refused`, `Unavailable`, `IndefiniteError`. It may share a transaction with others. */
  commit(operations: readonly Operation[], caller: Caller): Promise<readonly OperationResult[]> {
    return this.#joint.commit(operations, caller)
  }

  /** Like `commit`, but the rows may lie in several groups. */
  commitAnywhere(operations: readonly Operation[], caller: Caller): Promise<readonly OperationResult[]> {
    return this.spansGroups(operations)
      ? this.commitAlone(operations, caller, false)
      : this.commit(operations, caller)
  }

  spansGroups(rows: readonly OnKey[]): boolean {
    return !this.hasOneGroup && new Set(rows.map(({ key }) => this.#groupOf(key))).size > 1
  }

  /** In a transaction of its own. `hasClaims`: others wait for it. */
  async commitAlone(
    operations: readonly Operation[],
    caller: Caller,
    hasClaims: boolean,
    stallsAt?: number,
  ): Promise<readonly OperationResult[]> {
    const admitted = this.#admit(operations, caller)
    if (admitted !== undefined) await admitted
    checkOperationCount(operations)
    const valueBytes = checkValueSizes(operations)
    if (!this.#client.isRemote) checkLogEntries(operations, valueBytes, this.#groupOf)
    const session = hasClaims ? this.#turns : this.#session
    const id = session.next()
    const { firstIncomplete } = session
    session.begin(id)
    if (caller.open !== undefined) caller.open.transaction = id
    try {
      const committed = commitResults(
        await this.#client.send(
          deadlineMs => ({ type: 'transact', operations, id, firstIncomplete, deadlineMs }),
          caller,
          stallsAt,
        ),
      )
      this.#onResponse(operations)
      return committed
    } finally {
      session.end(id)
    }
  }
}

function recordRetry({ spans = [] }: Caller, reason: RetryReason): void {
  for (const span of spans) span.retry(reason)
}

/** A client's member rejects these before its session does. As on a member, they are `Refused`. */
function commitResults(answer: CallAnswer): readonly OperationResult[] {
  if (answer.type === 'failed' && answer.status === 'insufficientStorage')
    throw new Refused('tooLarge', 0, `insufficient storage: ${answer.detail}`, answer.trace)
  if (answer.type === 'failed' && answer.status === 'invalid')
    throw new Refused('invalid', 0, answer.detail, answer.trace)
  return results(answer)
}

const counterNames = new WeakMap<Actor, readonly string[]>()

export function countersOf(actor: Actor): readonly string[] {
  const known = counterNames.get(actor)
  if (known !== undefined) return known
  const names = [...firstState(actor).counters.keys()]
  counterNames.set(actor, names)
  return names
}

/** The row of an actor, and then those of its counters. */
export function rowsOf(actor: Actor, key: string): readonly OnKey[] {
  const own = { keyspace, key: rowKey(actor.type, key) }
  return [own, ...countersOf(actor).map(name => ({ keyspace, key: rowKey(`${actor.type}#${name}`, key) }))]
}

/** `found`: the rows of the actor. */
export function keptOf(actor: Actor, [own, ...values]: readonly Found[]): Kept {
  const numbers = values.map(({ value, version }) => (version === 0 ? undefined : (value as number)))
  const names = countersOf(actor)
  return {
    row: own === undefined || own.version === 0 ? undefined : (own.value as unknown as Row),
    version: own?.version ?? 0,
    ...(names.length > 0 && { counters: Object.fromEntries(names.map((name, at) => [name, numbers[at]])) }),
  }
}

/** Undefined unless all rows are there. */
export function foundIn(ahead: Ahead, rows: readonly OnKey[]): readonly Found[] | undefined {
  if (ahead.size === 0) return undefined
  const found = rows.map(row => ahead.get(placeOf(row))).filter(row => row !== undefined)
  return found.length === rows.length ? found : undefined
}
