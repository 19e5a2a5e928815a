/** One client on `/client`: its requests in progress, and the memory that they use. */

import type { IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import {
  type Operation,
  type SessionAnswer,
  type SessionRequest,
  sizeOf,
  transactionLimits,
} from '@synod/actors'
import type { Json } from '@synod/runtime/protocol'
import type { WebSocket } from 'ws'
import { smallBytes } from '../backpressure/byte-budget.ts'
import { Flow } from '../backpressure/stalled-clients.ts'
import { bytesOfOperations, bytesRead, readsValues } from '../backpressure/value-bytes.ts'
import {
  type GatewayNode,
  type RawWriteGuard,
  requestOfSession,
  unrecordIfOverloaded,
  withShownValues,
} from '../gateway/node.ts'
import { rejectShopWrites } from '../gateway/operations.ts'
import { parse } from '../gateway/parse.ts'
import { isReadOnly, type Principal, principalOf, scopeOf } from '../gateway/principal.ts'
import { HttpProblem } from '../gateway/problem.ts'
import { clientOf, type OpenRequest } from '../gateway/request-recorder.ts'
import { AnswerFrames } from './answer-frames.ts'
import type { LeaderReport, LocalLeaders } from './leaders.ts'
import { isPlainTransact } from './plain-request.ts'
import { type Read, ReadQueue } from './read-queue.ts'
import { noteOrigin, traceparentIn } from './request-context.ts'
import { isShopImport } from './shop-import.ts'
import {
  briefAnswers,
  closeCodes,
  keyValueSessionPrefix,
  leaderReports,
  socketLimits,
} from './socket-codes.ts'
import { applicationRequestSchema, readFrame, requestSchema, type SocketFailure } from './socket-frame.ts'
import { concluded, describe } from './socket-request.ts'

export const clientPath = '/client'
const acknowledgeMs = 100
/** The bytes of a ping or pong besides its payload (RFC 6455 §5.2). */
const controlBytes = 6
/** A client that does not answer our closing must not keep the socket open. */
const closingMs = 1_000
/** [LV19] Older releases declare none in their handshake. */
const undeclaredClusterVersion = 7

/** Responds to a request whose type starts with `app.`. Rejects with `HttpProblem` if it is invalid. */
export type ApplicationHandler = (request: unknown, principal: Principal | undefined) => Promise<object>

export interface SocketNode extends GatewayNode {
  /** Only on the members of an application. */
  readonly application?: ApplicationHandler | undefined
  readonly rawWriteGuard?: () => RawWriteGuard | undefined
  readonly leaders?: LocalLeaders
  /** [LV19] Returns why a client that supports no higher cluster version is rejected. */
  readonly onClientRequest?: (knows: number) => string | undefined
  /** Reports a request that lacks a permission. */
  readonly onForbidden?: (upgrade: IncomingMessage, detail: string) => void
}

export interface SocketDeps {
  readonly node: SocketNode
  readonly onDefect: (error: Error, path: string) => void
}

export class ClientSocket {
  readonly #socket: WebSocket
  readonly #door: SocketDeps
  readonly #frames: AnswerFrames
  readonly #reads: ReadQueue
  readonly #connection: Pick<Socket, 'bytesRead'>
  readonly #upgrade: IncomingMessage
  readonly #client: string
  readonly #isBrief: boolean
  /** The session of the last transaction. A client has one. */
  #session = ''
  #scopedSession = ''
  /** [LV19] The newest cluster version that the client supports. Only `connect` and `synod import` send a handshake. */
  #knows = Number.POSITIVE_INFINITY
  readonly #principal: Principal | undefined
  /** Unread answers, and the frame that is still arriving. */
  readonly unread = new Flow()
  readonly arriving = new Flow()
  #framesRead = 0
  #acknowledgedMs = Number.NEGATIVE_INFINITY
  /** How many of the connection's bytes belonged to whole frames. */
  #bytesRead = 0
  #waiting = 0
  /** The bytes of all waiting requests. */
  #received = 0
  /** The bytes of the application's large responses that have not been sent. */
  #applicationBytes = 0

  /** `upgrade`: the request that opened the socket. */
  constructor(socket: WebSocket, upgrade: IncomingMessage, door: SocketDeps) {
    const connection = upgrade.socket
    this.#socket = socket
    this.#upgrade = upgrade
    this.#client = clientOf(upgrade.headers['user-agent'])
    this.#isBrief = upgrade.headers[briefAnswers] !== undefined
    this.#principal = principalOf(upgrade)
    this.#connection = connection
    this.#bytesRead = connection.bytesRead
    this.#door = door
    this.#reads = new ReadQueue({
      room: door.node.memory.answers,
      ask: (read, deadlineMs) => this.#askRead(read, deadlineMs),
      overdue: read => this.#answer(read.number, bufferFull(read), read.open),
      buffered: () => socket.bufferedAmount,
      hasSlowStart: door.node.application !== undefined,
    })
    this.#frames = new AnswerFrames(socket, door.node.memory.pace, this.#reads.next)
    socket.on('message', (data: Buffer) => {
      this.#framesRead++
      this.#bytesRead = connection.bytesRead
      this.#receive(data)
    })
    const onControl = (data: Buffer) => {
      this.#bytesRead += controlBytes + data.length
    }
    socket.on('ping', onControl).on('pong', onControl)
    connection.on('data', () => this.#acknowledgeProgress())
    // After invalid input, `ws` has sent a close code. A client that does not answer it must not keep the socket
    // open.
    socket.on('error', () => this.#giveUp())
    socket.on('close', () => {
      this.#reads.stop()
      this.#releaseApplicationBytes(this.#applicationBytes)
    })
    const { leaders } = door.node
    if (leaders !== undefined && upgrade.headers[leaderReports.header] !== undefined) this.#subscribe(leaders)
  }

  /** [GW41] A client that reads no reports is disconnected like one that reads no responses. */
  #subscribe(leaders: LocalLeaders): void {
    const send = (report: LeaderReport): void => this.#frames.add(leaderReports.number, report, 0)
    send(leaders.report)
    this.#socket.once('close', leaders.subscribe(send))
  }

  /** [CN30] The client's pings are queued behind an incomplete frame, and it would take silence for a failure. */
  #acknowledgeProgress(): void {
    if (this.#connection.bytesRead <= this.#bytesRead) return
    const nowMs = performance.now()
    if (nowMs - this.#acknowledgedMs < acknowledgeMs || this.#socket.bufferedAmount > 0) return
    this.#acknowledgedMs = nowMs
    this.#socket.pong()
  }

  /** Called every second. */
  look(): void {
    this.unread.check(this.#socket.bufferedAmount, this.#frames.left)
    this.arriving.check(this.#connection.bytesRead - this.#bytesRead, this.#framesRead)
    this.#frames.sendLarge()
    this.#reads.next()
  }

  close(why: keyof typeof closeCodes, reason: string): void {
    if (this.#socket.readyState !== this.#socket.OPEN) return
    this.#frames.flush()
    this.#socket.close(closeCodes[why], reason)
    this.#giveUp()
  }

  #giveUp(): void {
    const timer = setTimeout(() => this.#socket.terminate(), closingMs)
    this.#socket.once('close', () => clearTimeout(timer))
  }

  #receive(data: Buffer): void {
    // Requests that still arrive after we closed would be carried out, but never answered.
    if (this.#socket.readyState !== this.#socket.OPEN) return
    const frame = readFrame(data)
    if (frame === undefined) {
      this.close('badFrame', 'not a frame of [number, request] pairs')
      return
    }
    if (this.#waiting + frame.length > socketLimits.waiting) {
      this.close('tooManyWaiting', `more than ${socketLimits.waiting} requests are pending`)
      return
    }
    const hasRoom =
      this.#received + data.length <= socketLimits.waitingBytes &&
      this.#door.node.memory.requests.take(data.length)
    if (hasRoom) this.#received += data.length
    this.#waiting += frame.length
    for (const [number, request, trace] of frame) this.#handle(number, request, hasRoom, trace)
  }

  #handle(number: number, input: unknown, hasRoom: boolean, context: string | undefined): void {
    const { application, onClientRequest } = this.#door.node
    const { type, knows } = (input ?? {}) as { readonly type?: unknown; readonly knows?: unknown }
    const isHandshake = application !== undefined && type === 'app.hello'
    if (isHandshake) this.#knows = typeof knows === 'number' ? knows : undeclaredClusterVersion
    const detail = onClientRequest?.(this.#knows)
    if (detail !== undefined) {
      // A client repeats its other requests, until its next handshake fails them with this text.
      const rejection = isHandshake ? { type: 'denied' } : { type: 'failed', status: 'unavailable' }
      this.#onApplicationResponse(number, { ...rejection, detail })
      return
    }
    if (application !== undefined && typeof type === 'string' && type.startsWith('app.')) {
      void application(input, this.#principal)
        .catch(error => this.#failure(error))
        .then(response => this.#onApplicationResponse(number, response))
      return
    }
    const schema = application === undefined ? requestSchema : applicationRequestSchema
    const open = this.#door.node.edge.begin('invalid', this.#client, traceparentIn(context), this.#principal)
    noteOrigin(open, context)
    try {
      const parsed = (
        isPlainTransact(input, application !== undefined) ? input : parse<unknown>(schema, input)
      ) as SessionRequest
      const request = isReadOnly(this.#principal) ? withoutClientId(parsed) : parsed
      describe(open, request)
      if (request.type === 'read' && request.claim !== undefined) this.#scopeClaim(request.claim)
      if (request.type === 'lookup') this.#shareSession(request.id)
      if (request.type === 'transact') {
        if (application !== undefined && request.id?.session.startsWith(keyValueSessionPrefix))
          rejectActorWrites(request.operations, this.#door.node.rawWriteGuard?.())
        if (request.id !== undefined) this.#shareSession(request.id)
        if (!isShopImport(request.operations, this.#principal)) rejectShopWrites(request.operations)
        if (!hasRoom && bytesOfOperations(request.operations) > smallBytes) {
          this.#answer(number, unrecordIfOverloaded(open, tooMuchReceived), open)
          return
        }
      }
      if (readsValues(request)) this.#reads.add(number, request, open)
      else this.#ask(number, request, open)
    } catch (error) {
      this.#answer(number, this.#failure(error), open)
    }
  }

  #onApplicationResponse(number: number, response: object): void {
    const { type, detail = '' } = response as { readonly type?: string; readonly detail?: string }
    if (type === 'denied') this.#door.node.onForbidden?.(this.#upgrade, detail)
    this.#settled()
    if (this.#socket.readyState !== this.#socket.OPEN) return
    const bytes = sizeOf(response as Json, socketLimits.frameBytes)
    if (bytes <= smallBytes) this.#frames.add(number, response, bytes)
    else if (this.#door.node.memory.answers.take(bytes)) {
      this.#applicationBytes += bytes
      this.#frames.addLarge(number, response, bytes, () => this.#releaseApplicationBytes(bytes))
    } else this.#frames.add(number, responseBufferFull, 0)
  }

  /** A send can complete after the socket has closed and released everything. */
  #releaseApplicationBytes(bytes: number): void {
    const held = Math.min(bytes, this.#applicationBytes)
    if (held === 0) return
    this.#applicationBytes -= held
    this.#door.node.memory.answers.give(held)
  }

  /** All requests of a session get the same text object: it is hashed once, and compared by its address. */
  #shareSession(id: { session: string }): void {
    if (id.session !== this.#session) {
      this.#session = id.session
      this.#scopedSession = this.#scoped(id.session)
    }
    id.session = this.#scopedSession
  }

  /** A commit releases the claims whose holder starts with its session ID (TX31). */
  #scopeClaim(claim: { holder: string }): void {
    claim.holder = this.#scoped(claim.holder)
  }

  /** [TK4] Clients choose these names, so each token with keyspace permissions has its own namespace. */
  #scoped(name: string): string {
    const scope = scopeOf(this.#principal)
    return scope === undefined ? name : `${scope.hash.slice(0, 16)}-${name}`
  }

  #ask(number: number, request: SessionRequest, open: OpenRequest): void {
    requestOfSession(this.#door.node, request, open, reply => {
      if (reply.status === 'answered') this.#onAnswer(number, this.#shown(reply.result), open)
      else this.#answer(number, { type: 'failed', ...unrecordIfOverloaded(open, reply) }, open)
    })
  }

  #askRead(read: Read, deadlineMs: number): void {
    const request = deadlineMs === read.request.deadlineMs ? read.request : { ...read.request, deadlineMs }
    const fail = (failure: SocketFailure) => {
      this.#reads.admits(read, 0)
      this.#answer(read.number, failure, read.open)
    }
    try {
      requestOfSession(this.#door.node, request, read.open, reply => {
        if (reply.status === 'answered') return this.#onRead(read, this.#shown(reply.result))
        if (reply.status === 'overloaded') {
          if (this.#reads.postpone(read)) return
          read.open.isRecorded = read.hasWaited
        }
        fail({ type: 'failed', ...reply })
      })
    } catch (error) {
      fail(this.#failure(error))
    }
  }

  /** [VL11] Only a `connect` client, which has sent a handshake, decodes rows itself. */
  #shown(answer: SessionAnswer): SessionAnswer {
    return Number.isFinite(this.#knows) ? answer : withShownValues(this.#door.node.rawWriteGuard?.(), answer)
  }

  #onRead(read: Read, answer: SessionAnswer): void {
    const bytes = bytesRead(answer)
    const isTooLarge = answer.type === 'read' && answer.status === 'refused' && answer.reason === 'tooLarge'
    if (!this.#reads.admits(read, bytes, isTooLarge ? transactionLimits.resultBytes : bytes)) return
    if (bytes <= smallBytes) this.#answer(read.number, answer, read.open, bytes)
    else {
      this.#settled()
      this.#frames.addLarge(read.number, this.#ended(read.open, answer), bytes, () => this.#reads.left(bytes))
    }
  }

  #onAnswer(number: number, answer: SessionAnswer, open: OpenRequest): void {
    const corrected = answer.type === 'routes' ? this.#door.node.leaders?.corrected(answer) : undefined
    this.#answer(number, corrected ?? answer, open)
  }

  #failure(error: unknown): SocketFailure {
    if (error instanceof HttpProblem) {
      if (error.status === 403) this.#door.node.onForbidden?.(this.#upgrade, error.message)
      return { type: 'failed', status: 'invalid', detail: error.message }
    }
    this.#door.onDefect(error instanceof Error ? error : new Error(String(error)), clientPath)
    const detail = 'the request failed with an internal error; the server log has the details'
    return { type: 'failed', status: 'unknown', detail }
  }

  #answer(number: number, answer: SessionAnswer | SocketFailure, open: OpenRequest, bytes = 0): void {
    this.#settled()
    this.#frames.add(number, this.#ended(open, answer), bytes)
  }

  #ended(open: OpenRequest, answer: SessionAnswer | SocketFailure): unknown {
    if (answer.type === 'transacted') open.transaction ??= answer.id
    const response = concluded(open, answer, this.#door.node.dashboard?.url)
    if (this.#socket.readyState !== this.#socket.OPEN) open.outcome = 'gone'
    this.#door.node.edge.end(open)
    const isCommit = answer.type === 'transacted' && answer.outcome.status === 'committed'
    return isCommit && this.#isBrief ? answer.outcome.results : response
  }

  /** Each answered request frees an equal part of the waiting bytes. */
  #settled(): void {
    const part = Math.ceil(this.#received / this.#waiting)
    this.#waiting--
    this.#received -= part
    this.#door.node.memory.requests.give(part)
  }
}

/** The check of HTTP writes repeats a transaction after a conflict, but here the client chooses its ID. */
function rejectActorWrites(operations: readonly Operation[], guard: RawWriteGuard | undefined): void {
  const write = operations.find(
    ({ op, keyspace, key }) =>
      (op === 'put' || op === 'delete') && keyspace === guard?.keyspace && guard.covers(key),
  )
  if (write === undefined) return
  throw new HttpProblem(
    `${write.key} belongs to an actor, whose timers and collections synod/client could drop: call a method with connect from synod, or use synod kv, which checks the write`,
  )
}

/** The result of a transaction that exceeds its deadline is retained. */
const minReadOnlyDeadlineMs = 1_000

/** A result is retained until its session acknowledges it. Unlike a client, the node's session always does. */
function withoutClientId(request: SessionRequest): SessionRequest {
  if (request.type !== 'transact') return request
  const { type, operations, deadlineMs } = request
  return { type, operations, deadlineMs: Math.max(deadlineMs, minReadOnlyDeadlineMs) }
}

const tooMuchReceived: SocketFailure = {
  type: 'failed',
  status: 'overloaded',
  detail: 'the request buffer of this node is full: send fewer large values at once',
}

const responseBufferFull: SocketFailure = {
  type: 'failed',
  status: 'overloaded',
  detail: 'the response buffer is full: request fewer large values at once',
}

function bufferFull({ request, wasAnswered }: Read): SocketFailure {
  // The transaction was answered before, so it has happened.
  return wasAnswered && request.type === 'transact'
    ? { ...responseBufferFull, status: 'unknown' }
    : responseBufferFull
}
