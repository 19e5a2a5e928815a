/**
 * One WebSocket to one node: pipelined, and dialled again after a loss. Unanswered requests then wait here, or move
 * to the connection of another node, and are sent again. Each request carries its own id, so a repeat is safe.
 */
import type { Socket } from 'node:net'
import type { Attributes } from '@opentelemetry/api'
import type { OperationResult } from '@synod/actors'
import { decodeReceived, hasDoubtfulText } from '@synod/runtime/protocol'
import { WebSocket } from 'ws'
import type { LeaderReport } from '../node/socket/leaders.ts'
import { leaderReports } from '../node/socket/socket-codes.ts'
import { socketTo, statusIn, troubleWith } from './dial.ts'
import { frameBytes, InFlight } from './in-flight.ts'
import type { ClientTls } from './options.ts'
import { type Done, Pending, type Waiting } from './pending.ts'
import { frameOf, maxBytes, type Request, spaceOf } from './request.ts'
import { committed } from './responses.ts'
import type { Traced } from './trace-hint.ts'
import { detached, serverAttributes } from './tracing.ts'
import { validationError } from './validation.ts'

/** The result of a call that got no answer in time. `sent` says whether a node may have seen it. */
export interface NoAnswer {
  readonly type: 'noAnswer'
  readonly sent: boolean
  /** The reason why the node was not reached, if known. */
  readonly trouble?: string | undefined
  /** The node is reachable, but has not answered the calls before this one. */
  readonly behindOthers?: boolean
  /** [CL40] `trouble` is a rejection of the token. */
  readonly isDenied?: boolean
}

const backoffMs = { first: 20, max: 1_000 } as const
/** While a request is open, a node that is silent for longer counts as lost. A busy node still answers a ping. */
const silenceMs = { ping: 1_000, max: 5_000 } as const
/** The slowest line that is allowed for. */
const slowestBytesPerMs = 32
/** [CN31] A download is in progress for so long after a read of this size. Pongs are smaller. */
const download = { minBytes: 1_024, pauseMs: 1_000 } as const
/** How much earlier than its caller the node gives up. */
export function graceMsOf(timeoutMs: number): number {
  return Math.min(timeoutMs * 0.1, 500)
}

const closed = 'the client was closed'

type ReportListener = (report: LeaderReport, connection: Connection) => void

export class Connection {
  readonly #url: string
  /** For error messages: without credentials. */
  readonly #displayUrl: string
  readonly #server: Attributes
  readonly #token: string | undefined
  readonly #tls: ClientTls | undefined
  /** Called when the connection opens, and when it is lost. */
  readonly #changed: (connection: Connection) => void
  readonly #onReport: ReportListener | undefined
  readonly #pending = new Pending(number => this.#onOverdue(number))
  /** Requests to send, in order. A node takes a limited number at a time, and the others wait here. */
  #outgoing: number[] = []
  #flushing = false
  /** Requests sent over the present socket that have no answer yet. */
  #inFlight = new InFlight(() => this.#flushSoon())
  #socket: WebSocket | undefined
  #backoff: number = backoffMs.first
  #retry: NodeJS.Timeout | undefined
  #closed = false
  #node: string | undefined
  #trouble: string | undefined
  #rejectedWith: string | undefined
  readonly #pings: NodeJS.Timeout
  /** When the socket was opened, was last heard, or last had nothing to answer. */
  #heardAt = 0
  #listenedAt = 0
  /**
   * Counts received bytes: a large answer is a message only when it is complete, which takes longer on a slow line
   * than a silence may last.
   */
  #line: Socket | undefined
  #bytesHeard = 0
  #downloadedAt = Number.NEGATIVE_INFINITY

  constructor(
    url: string,
    token: string | undefined,
    changed: (connection: Connection) => void,
    tls?: ClientTls,
    onReport?: ReportListener,
  ) {
    this.#onReport = onReport
    this.#tls = tls
    this.#url = url
    this.#displayUrl = url.replace(/(?<=\/\/)[^/?#]*@/, '')
    this.#server = serverAttributes(url)
    this.#token = token
    this.#changed = changed
    this.#pings = setInterval(() => this.#listen(), silenceMs.ping)
    this.#dial()
  }

  /** The node at the other end, or undefined while it is unknown. */
  get node(): string | undefined {
    return this.#node
  }

  /** Why the last attempt to connect failed. */
  get trouble(): string | undefined {
    return this.#trouble
  }

  /** The HTTP status of the last failed attempt to connect, if it had one. */
  get rejectedWith(): string | undefined {
    return this.#rejectedWith
  }

  /** Whether the node rejected the token in the last attempt to connect. */
  get isDenied(): boolean {
    return !this.#closed && (this.#rejectedWith === '401' || this.#rejectedWith === '403')
  }

  /** On the current socket, including incomplete frames and pongs. */
  get receivedBytes(): number {
    return this.#line?.bytesRead ?? 0
  }

  get isOpen(): boolean {
    return this.#socket?.readyState === WebSocket.OPEN
  }

  /** Whether the first attempt to connect is in progress. */
  get isStarting(): boolean {
    return this.#retry === undefined && this.#socket?.readyState === WebSocket.CONNECTING
  }

  /** Records the name that the node at the other end gave. */
  arrivedAt(node: string): void {
    if (this.isOpen) this.#node = node
  }

  /**
   * Calls `done` once, and not before this function returns: with the node's answer, or with `NoAnswer` at `due`
   * (`performance.now()`). During a download, it waits until `latestDue` at most.
   */
  call(request: Request, due: number, done: Done, latestDue: number = due): void {
    if (this.#closed) {
      queueMicrotask(() => done({ type: 'noAnswer', sent: false, trouble: closed } satisfies NoAnswer, false))
      return
    }
    // A little earlier, so that the node's own answer can still say how the call ended.
    const nodeDue = due - graceMsOf(due - performance.now())
    this.#post(this.#pending.add(request, done, due, nodeDue, 0, latestDue))
  }

  /** Moves the unanswered requests to another connection, except those that only this node can answer. */
  passOn(to: Connection): void {
    for (const number of this.#pending.numbers()) {
      if (this.#pending.get(number)?.request.fields.type === 'routes') this.#giveUp(number)
      this.#move(number, to)
    }
  }

  /** [CL23] Moves the unanswered requests of one group. Returns those that this node may have received. */
  passOnGroup(group: string, to: Connection): Request[] {
    const sent: Request[] = []
    for (const number of this.#pending.numbers()) {
      const { request, over } = this.#pending.get(number) as Waiting
      if (request.group !== group) continue
      if (over === this.#socket) sent.push(request)
      this.#move(number, to)
    }
    return sent
  }

  /** Ends all unanswered requests with `NoAnswer`. */
  failPending(): void {
    for (const number of this.#pending.numbers()) this.#giveUp(number)
  }

  close(): void {
    this.#closed = true
    this.#trouble = closed
    clearTimeout(this.#retry)
    clearInterval(this.#pings)
    this.failPending()
    this.#pending.stop()
    this.#inFlight.stop()
    this.#socket?.close()
  }

  /** [CN31] The node responds before `due`, so its response may be part of the download. */
  #onOverdue(number: number): void {
    const waiting = this.#pending.get(number) as Waiting
    const due = Math.min(waiting.latestDue, this.#downloadedAt + download.pauseMs)
    if (waiting.sends > 0 && due > performance.now()) waiting.due = due
    else this.#giveUp(number)
  }

  #giveUp(number: number): void {
    const sent = (this.#pending.get(number)?.sends ?? 0) > 0
    const behindOthers = !sent && this.isOpen && !this.#closed
    this.#settle(number, {
      type: 'noAnswer',
      sent,
      behindOthers,
      trouble: this.#trouble,
      isDenied: this.isDenied,
    } satisfies NoAnswer)
  }

  /** A later response to this number is ignored. */
  #take(number: number): Waiting | undefined {
    const waiting = this.#pending.take(number)
    if (waiting?.over !== undefined && waiting.over === this.#socket) {
      this.#inFlight.answered(waiting.place)
      if (this.#outgoing.length > 0) this.#flushSoon()
    }
    return waiting
  }

  #move(number: number, to: Connection): void {
    const waiting = this.#take(number)
    if (waiting === undefined) return
    const { request, done, due, nodeDue, sends } = waiting
    to.#post(to.#pending.add(request, done, due, nodeDue, sends))
  }

  #settle(number: number, answer: unknown): void {
    const waiting = this.#take(number)
    if (waiting === undefined) return
    waiting.request.span?.setAttributes(this.#server)
    waiting.done(answer, waiting.sends > 1)
  }

  #dial(): void {
    const socket = detached(() => socketTo(this.#url, this.#token, silenceMs.max, this.#tls))
    this.#socket = socket
    this.#inFlight.stop()
    this.#inFlight = new InFlight(() => this.#flushSoon())
    socket.on('upgrade', ({ socket: line }) => {
      this.#line = line
      this.#bytesHeard = 0
    })
    socket.on('open', () => {
      this.#line?.on('data', ({ length }: Buffer) => {
        if (length >= download.minBytes) this.#downloadedAt = performance.now()
      })
      this.#backoff = backoffMs.first
      this.#trouble = undefined
      this.#rejectedWith = undefined
      this.#heardAt = performance.now()
      for (const number of this.#pending.numbers()) this.#post(number)
      this.#changed(this)
    })
    socket.on('message', (data: Buffer) => {
      for (const [number, answer] of decodeReceived(data) as [number, Traced | OperationResult[]][]) {
        if (Array.isArray(answer)) this.#settle(number, committed(answer))
        else if (number === leaderReports.number) this.#receiveReport(answer as LeaderReport)
        else this.#settle(number, answer.trace === undefined ? answer : { ...answer, url: this.#displayUrl })
      }
    })
    // A close event always follows. Waiting requests are sent again on the next connection.
    socket.on('error', error => {
      this.#trouble = troubleWith(this.#displayUrl, error)
      this.#rejectedWith = statusIn(error)
    })
    socket.on('close', () => this.#lost(socket))
  }

  /** A socket that is closing still delivers messages. */
  #receiveReport(report: LeaderReport): void {
    if (!this.isOpen) return
    this.#node = report.node
    this.#onReport?.(report, this)
  }

  /** A cut link or a dead machine does not end a connection, so only silence reveals it. */
  #listen(): void {
    const now = performance.now()
    // After this process was held up, its timers fire before it reads waiting messages. That was no silence.
    const wasAway = now - this.#listenedAt > 2 * silenceMs.ping
    this.#listenedAt = now
    const socket = this.#socket
    if (socket?.readyState !== WebSocket.OPEN) return
    const bytesRead = this.#line?.bytesRead ?? 0
    if (this.#pending.size === 0 || wasAway || bytesRead > this.#bytesHeard) this.#heardAt = now
    this.#bytesHeard = bytesRead
    // The node's pongs wait for our pings, and our pings wait behind the bytes that we send.
    const allowedMs = silenceMs.max + socket.bufferedAmount / slowestBytesPerMs
    if (now - this.#heardAt > allowedMs) socket.terminate()
    else socket.ping()
  }

  #lost(socket: WebSocket): void {
    if (this.#closed || socket !== this.#socket) return
    this.#outgoing = []
    this.#node = undefined
    this.#retry = setTimeout(() => this.#dial(), this.#backoff * (0.5 + Math.random()))
    this.#backoff = Math.min(this.#backoff * 2, backoffMs.max)
    this.#changed(this)
  }

  #post(number: number): void {
    if (!this.isOpen) return
    // The routes say where further calls go, so they do not wait behind the others.
    if (this.#pending.get(number)?.request.fields.type === 'routes') this.#outgoing.unshift(number)
    else this.#outgoing.push(number)
    this.#flushSoon()
  }

  /** The requests of one round of the event loop leave in one frame. */
  #flushSoon(): void {
    if (this.#flushing) return
    this.#flushing = true
    setImmediate(() => {
      this.#flushing = false
      this.flush()
    })
  }

  /** Sends the queued requests now. @internal */
  flush(): void {
    const socket = this.#socket
    if (socket?.readyState !== WebSocket.OPEN || socket.bufferedAmount > frameBytes) return
    const now = performance.now()
    let next = this.#nextRequests()
    let frame = frameOf(next, now)
    if (hasDoubtfulText(frame)) {
      next = next.filter(waiting => this.#isSendable(waiting))
      frame = frameOf(next, now)
    }
    if (next.length > 0) this.#send(socket, next, frame)
    if (this.#outgoing.length === 0) return
    if (this.#inFlight.room() > 0) this.#flushSoon()
    else this.#inFlight.awaitRoom()
  }

  /** As many requests as the node takes now and as fit a frame. */
  #nextRequests(): Waiting[] {
    const next: Waiting[] = []
    const room = this.#inFlight.room()
    let [taken, bytes] = [0, 0]
    for (; taken < this.#outgoing.length && next.length < room && bytes < frameBytes; taken++) {
      const waiting = this.#pending.get(this.#outgoing[taken] as number)
      if (waiting === undefined) continue
      bytes += spaceOf(waiting.request)
      if (bytes > maxBytes) break
      next.push(waiting)
    }
    this.#outgoing.splice(0, taken)
    return next
  }

  /** Some texts can only be judged before they are encoded. */
  #isSendable({ number, request }: Waiting): boolean {
    const detail = validationError(request.fields, request.names)
    if (detail !== undefined) this.#settle(number, { type: 'failed', status: 'invalid', detail })
    return detail === undefined
  }

  #send(socket: WebSocket, requests: readonly Waiting[], frame: Buffer): void {
    let place = this.#inFlight.sent(requests.length, frame.length)
    for (const waiting of requests) {
      if (waiting.sends++ > 0) waiting.request.span?.retry('connection_lost')
      waiting.over = socket
      waiting.place = place++
      // [CN12] Most of these are long polls.
      if (waiting.request.fields.type === 'app.forward') this.#inFlight.exempt()
    }
    socket.send(frame, this.#left)
  }

  /** A frame has left. Pings go between frames, so the node is heard. */
  readonly #left = (): void => {
    if (this.#outgoing.length > 0) this.#flushSoon()
  }
}
