/** The client library: `connect(urls)`, keys and transactions, over a pipelined WebSocket to each node. */

import type { Operation, OperationResult, ReadAnswer, ReadClaim, ScanAnswer } from '@synod/actors'
import type { Json } from '@synod/runtime/protocol'
import { nanoid } from 'nanoid'
import { optionCheck } from '../config/unknown-options.ts'
import { keyValueSessionPrefix } from '../node/socket/socket-codes.ts'
import { Bodies } from './bodies.ts'
import { ClaimPolicy } from './claim-policy.ts'
import { type Connection, graceMsOf } from './connection.ts'
import { Refused } from './errors.ts'
import type { Kept } from './json-types.ts'
import type { Committer, OnKey } from './optimistic-retry.ts'
import { type ConnectOptions, checkedOptions, checkedTls, checkUrls } from './options.ts'
import { type AgeBound, ageBoundOf, type ReadOptions, readRules } from './read-options.ts'
import { floorToBeFilledIn, type Request, requestOf, toBeFilledIn } from './request.ts'
import { type CallResponse, readError, results } from './responses.ts'
import { hasWrites, retryDecision, unknownOutcome } from './retry-decision.ts'
import { Router } from './router.ts'
import { Session } from './session.ts'
import { type CallSpan, callerTrace, databaseSpan, detached, isTracing, traceCall } from './tracing.ts'
import { type Transaction, transact, type Versioned } from './transaction.ts'
import { withCallerNames } from './validation.ts'

export type { Operation, OperationResult } from '@synod/actors'
export type { Json } from '@synod/runtime/protocol'
export { AccessDenied, DefiniteError, IndefiniteError, Refused, SynodError, Unavailable } from './errors.ts'
export type { Kept } from './json-types.ts'
export type { ConnectOptions } from './options.ts'
export type { ReadOptions } from './read-options.ts'
export type { Transaction, Versioned } from './transaction.ts'

/**
 * Creates a client for some or all nodes of a cluster. It sends each request to the leader of the key's replication
 * group if it can, and otherwise to any node. If a connection fails or the leader changes, pending requests are
 * resent to another node.
 *
 * @example
 * const db = connect(['http://127.0.0.1:8001', 'http://127.0.0.1:8002'], { token: process.env.SYNOD_TOKEN })
 * await db.put('kv', 'greeting', 'hello')
 * await db.transaction(async tx => tx.put('kv', 'copy', (await tx.get('kv', 'greeting')) ?? ''))
 * db.close()
 */
export function connect(urls: readonly string[], options: ConnectOptions = {}): Client {
  checkUrls(urls)
  const { deadlineMs, startAt, token } = checkedOptions(urls, options)
  return new Client(
    new Router(urls, startAt, token === '' ? undefined : token, checkedTls(urls, options)),
    deadlineMs,
  )
}

const checkReadOptions = optionCheck<ReadOptions>('get', readRules)

type Found = Extract<ReadAnswer, { status: 'ok' }>

const clock = {
  nowMs: () => performance.now(),
  sleep: (ms: number) => new Promise<void>(done => setTimeout(done, ms)),
}
/** A read in the body ends at the deadline with its own error, which should come first. */
const bodyGraceMs = 20
/** The pause before an undecided request is sent again. Random, because the node may be busy. */
const againMs = { first: 10, max: 100 } as const

/** A connection to a cluster, as returned by `connect`. */
export class Client {
  readonly #routes: Router
  readonly #deadlineMs: number
  /** 96 random bits. The name is short, because every node hashes it and writes it for each transaction. */
  readonly #session = new Session(keyValueSessionPrefix + nanoid(16))
  /** For commits with claims, because a claim ends with the next commit of its session. */
  readonly #turns = new Session(`${this.#session.name}.t`)
  readonly #paces = new ClaimPolicy(clock.nowMs)
  readonly #bodies: Bodies
  #claims = 0

  constructor(routes: Router, deadlineMs: number) {
    this.#routes = routes
    this.#deadlineMs = deadlineMs
    this.#bodies = new Bodies(clock, deadlineMs, bodyGraceMs)
  }

  /**
   * A linearizable read, unless `maxAgeMs` is above 0 or the keyspace is `eventual`. Resolves to undefined if the key
   * does not exist.
   */
  async get<T = Json>(
    keyspace: string,
    key: string,
    options?: ReadOptions,
  ): Promise<Versioned<T> | undefined> {
    checkReadOptions(options)
    const bound = ageBoundOf(options)
    const found = await this.#start('get', keyspace, call =>
      bound === undefined
        ? this.#read(keyspace, key, call)
        : this.#followerRead({ keyspace, key }, bound, call),
    )
    return found.version === 0 ? undefined : (found as Versioned<T>)
  }

  /** Writes a value and resolves to the key's new version. */
  put<T>(keyspace: string, key: string, value: Kept<T>): Promise<number> {
    const put: Operation = { op: 'put', keyspace, key, value: value as Json }
    return this.#start('put', keyspace, call => this.#run([put], call, versionOf, namesOf.put))
  }

  /** Deletes a key. It need not exist. */
  async delete(keyspace: string, key: string): Promise<void> {
    await this.#start('delete', keyspace, call =>
      this.#run([{ op: 'delete', keyspace, key }], call, allOf, namesOf.put),
    )
  }

  /**
   * Compare-and-set: writes `value` only if the current value equals `expect`, where null means that the key must not
   * exist. Resolves to whether the value was written.
   */
  cas<E, T>(keyspace: string, key: string, expect: Kept<E>, value: Kept<T>): Promise<boolean> {
    const check: Operation =
      expect === null
        ? { op: 'check', keyspace, key, exists: false }
        : { op: 'check', keyspace, key, equals: expect as Json }
    const put: Operation = { op: 'put', keyspace, key, value: value as Json }
    return this.#start('cas', keyspace, async call => {
      try {
        await this.#run([check, put], call, allOf, namesOf.cas)
        return true
      } catch (error) {
        if (error instanceof Refused && error.reason === 'checkFailed') return false
        throw error
      }
    })
  }

  /**
   * Reads up to `limit` (1 to 1,000) keys with a prefix, in order, starting after the key `after`. The result has
   * `entries`, each with `key`, `value` and `version`, and `more`, which is true if further keys exist. With
   * `maxAgeMs`, it also has `ageMs` and `local`.
   */
  scan(
    keyspace: string,
    prefix: string,
    limit = 100,
    after?: string | null,
    options?: ReadOptions,
  ): Promise<Extract<ScanAnswer, { status: 'ok' }>> {
    checkReadOptions(options, 'scan')
    const more = after === undefined || after === null ? {} : { after }
    const fields = { type: 'scan', keyspace, prefix, limit, ...more, deadlineMs: toBeFilledIn }
    return this.#start('scan', keyspace, async call => {
      const bound = ageBoundOf(options)
      const place = bound === undefined ? { keyspace, key: prefix } : undefined
      const answer = await this.#query(place, { ...bound, ...fields }, call)
      if (answer.type === 'scanned' && answer.status === 'ok') return answer
      throw readError(answer)
    })
  }

  /**
   * Runs one atomic, serializable transaction. The results are in the order of the operations. Throws `Refused`,
   * `Unavailable`, `IndefiniteError`.
   */
  run(operations: readonly Operation[]): Promise<readonly OperationResult[]> {
    return this.#start('run', undefined, call => this.#run(operations, call, allOf))
  }

  /**
   * Runs `body` as a serializable transaction. After a conflict the body runs again, so it must have no side effects.
   * Throws `Unavailable` if no attempt committed before the deadline, and `IndefiniteError` if the outcome of a
   * commit is unknown.
   */
  transaction<T>(body: (tx: Transaction) => Promise<T> | T): Promise<T> {
    return this.#start('transaction', undefined, call => {
      const read = (keyspace: string, key: string) => this.#read(keyspace, key, call)
      return transact(body, read, this.#committer(call), this.#bodies, call.until)
    })
  }

  /** Closes the connections. Pending calls fail, and later calls throw `Unavailable`. */
  close(): void {
    this.#bodies.close()
    this.#routes.close()
  }

  /** [OT1] Gives a call its deadline and its span. */
  #start<T>(operation: string, keyspace: string | undefined, run: (call: Call) => Promise<T>): Promise<T> {
    const until = this.#due()
    if (!isTracing()) return run({ until, span: undefined })
    const collection = typeof keyspace === 'string' ? keyspace : undefined
    const name = collection === undefined ? operation : `${operation} ${collection}`
    return traceCall(name, databaseSpan(operation, collection), span => run({ until, span }))
  }

  /** The deadline of a call that begins now. */
  #due(): number {
    return performance.now() + this.#deadlineMs
  }

  /** Resolves to the value that `pick` takes from the results. */
  #run<T>(
    operations: readonly Operation[],
    { until, span }: Call,
    pick: (results: readonly OperationResult[]) => T,
    names?: readonly string[],
    session = this.#session,
  ): Promise<T> {
    return new Promise((resolve, reject) => {
      const id = session.next()
      // A request that cannot be sent rejects here, and uses no number of the session.
      const request = requestOf(
        { type: 'transact', operations, id, firstIncomplete: floorToBeFilledIn, deadlineMs: toBeFilledIn },
        names,
        callerTrace(span),
        session,
        span,
      )
      session.begin(id)
      const first = operations[0]
      if (first) request.group = this.#routes.groupOf(first.keyspace, placedBy(first))
      this.#send(
        this.#routes.toGroup(request.group),
        { request, until, attempt: 0, isInDoubt: false },
        answer => {
          session.end(id)
          try {
            if (answer.type === 'noAnswer' && answer.isDenied && !hasWrites(operations))
              throw readError(answer)
            resolve(pick(results(withCallerNames(answer, request))))
          } catch (error) {
            reject(error)
          }
        },
      )
    })
  }

  #committer(call: Call): Committer {
    const beganAt = performance.now()
    const holder = `${this.#turns.name}/${++this.#claims}`
    const claim = () => ({ holder, triedMs: performance.now() - beganAt })
    return {
      commit: (operations, hasClaims) =>
        this.#run(operations, call, allOf, undefined, hasClaims ? this.#turns : this.#session),
      paces: this.#paces,
      spansGroups: keys => this.#routes.spansGroups(keys),
      onConflict: () => call.span?.retry('conflict'),
      leftMs: () => call.until - performance.now(),
      claim: async keys => (await this.#readAll(keys, call, claim())).values,
      giveUp: keys => {
        const release = { until: this.#due(), span: undefined }
        // If this is lost, the claims end by themselves.
        detached(() => this.#readAll(keys, release, { ...claim(), over: true })).catch(() => undefined)
      },
    }
  }

  async #read(keyspace: string, key: string, call: Call): Promise<Versioned> {
    const { values, ageMs } = await this.#readAll([{ keyspace, key }], call)
    const found = values[0] ?? { value: null, version: 0 }
    return ageMs === undefined ? found : { ...found, ageMs }
  }

  /** Asks the node at `startAt`, whichever node leads. */
  async #followerRead(key: OnKey, bound: AgeBound, call: Call): Promise<Versioned> {
    const fields = { type: 'read', keys: [key], ...bound, deadlineMs: toBeFilledIn }
    const answer = await this.#query(undefined, fields, call)
    if (answer.type !== 'read' || answer.status !== 'ok') throw readError(answer)
    const { values, ageMs = 0, local = false } = answer
    return { value: null, version: 0, ...values[0], ageMs, local }
  }

  async #readAll(keys: readonly OnKey[], call: Call, claim?: ReadClaim): Promise<Found> {
    const fields = { type: 'read', keys, ...(claim && { claim }), deadlineMs: toBeFilledIn }
    const [first = { keyspace: '', key: '' }] = keys
    const answer = await this.#query(first, fields, call)
    if (answer.type === 'read' && answer.status === 'ok') return answer
    throw readError(answer)
  }

  /** [CL18, CL19] Sends a request until it has a result. A commit keeps its ID. */
  #send(connection: Connection, sending: Sending, done: (answer: CallResponse) => void): void {
    const { request, until } = sending
    const isCommit = request.session !== undefined
    connection.call(request, until, (found, resent) => {
      const answer = found as CallResponse
      const wasInDoubt = sending.isInDoubt || (isCommit && resent)
      const decision = retryDecision(answer, wasInDoubt)
      if (decision === 'final') return done(answer)
      const isInDoubt = isCommit && decision === 'retryInDoubt'
      const tried = new Set(sending.tried).add(connection)
      const pauseMs = Math.min(againMs.first * 2 ** sending.attempt, againMs.max)
      // A node that has used all its time leaves too little for a new outcome, but enough to learn a recorded one.
      const reserveMs = wasInDoubt ? 0 : graceMsOf(this.#deadlineMs)
      const isLate = answer.type === 'noAnswer' || performance.now() + pauseMs + reserveMs > until
      if (isLate || !(isInDoubt || this.#routes.shouldRetry(tried, request.group)))
        return done(isInDoubt ? unknownOutcome(answer) : answer)
      request.span?.retry('unavailable')
      const retry = (): void => {
        const other = this.#routes.except(tried, request.group)
        const next = { request, until, attempt: sending.attempt + 1, isInDoubt, tried: other && tried }
        this.#send(other ?? this.#routes.toGroup(request.group), next, done)
      }
      setTimeout(retry, pauseMs * (0.5 + Math.random() / 2))
    })
  }

  /** `place`: the key whose leader should get the request. */
  #query(place: OnKey | undefined, fields: Request['fields'], { until, span }: Call): Promise<CallResponse> {
    const request = requestOf(fields, undefined, callerTrace(span), undefined, span)
    if (place !== undefined) request.group = this.#routes.groupOf(place.keyspace, place.key)
    return new Promise(resolve =>
      this.#send(
        this.#routes.toGroup(request.group),
        { request, until, attempt: 0, isInDoubt: false },
        resolve,
      ),
    )
  }
}

/** What the requests of one API call share. */
interface Call {
  readonly until: number
  readonly span: CallSpan | undefined
}

/** A request in flight. */
interface Sending {
  readonly request: Request
  readonly until: number
  readonly attempt: number
  /** Whether an earlier attempt may have committed. */
  readonly isInDoubt: boolean
  readonly tried?: ReadonlySet<Connection> | undefined
}

/** The parameter names that callers of these methods know the values by. */
const namesOf = { put: ['value'], cas: ['expect', 'value'] } as const

function allOf(results: readonly OperationResult[]): readonly OperationResult[] {
  return results
}

function versionOf([written]: readonly OperationResult[]): number {
  return written !== undefined && 'version' in written ? written.version : 0
}

function placedBy(operation: Operation): string {
  return operation.op === 'scan' ? operation.prefix : operation.key
}
