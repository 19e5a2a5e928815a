/** Connects clients to an endpoint: through WebSockets on the application's server, or within the process. */
import { EventEmitter } from 'node:events'
import { type IncomingHttpHeaders, type IncomingMessage, type Server, STATUS_CODES } from 'node:http'
import type { Duplex } from 'node:stream'
import { shareUpgrades } from '@synod/cluster/node/http/upgrades.ts'
import type { ServerOptions, WebSocket } from 'ws'
import * as ws from 'ws'
import type { Transport } from '../browser/connection.ts'
import { encode, type ServerMessage } from '../browser/protocol.ts'
import type { Frame, Peer, SharedBody } from './channel.ts'
import type { Endpoint } from './endpoint.ts'
import type { Session } from './session.ts'

// `ws` exports this class, but its type declarations omit it.
const { Sender } = ws as typeof ws & { Sender: { frame(data: Buffer, options: typeof wholeText): Buffer[] } }
const wholeText = { fin: true, opcode: 1 } as const
const asText = { binary: false } as const
/** Until then, a client that does not read keeps its buffers. */
const closeTimeout = 1_000

/** A result or a heartbeat goes to many sockets in a row. They share its WebSocket frame, which each writes as one chunk. */
let lastFrame: { readonly payload: Buffer; readonly bytes: Buffer } | undefined

function frameOf(payload: Buffer): Buffer {
  if (lastFrame?.payload !== payload)
    lastFrame = { payload, bytes: Buffer.concat(Sender.frame(payload, wholeText)) }
  return lastFrame.bytes
}

class SocketPeer implements Peer {
  readonly #socket: WebSocket
  /** Without compression, `ws` queues no frames, so direct writes keep their order. */
  readonly #stream: Duplex
  /** Those in its send buffer, oldest first. */
  readonly #bodies: SharedBody[] = []

  constructor(socket: WebSocket, stream: Duplex) {
    this.#socket = socket
    this.#stream = stream
  }

  get bufferedBytes(): number {
    let total = this.#socket.bufferedAmount
    for (const { bytes, holders } of this.#bodies) total -= bytes.length * (1 - 1 / holders)
    return Math.max(0, total)
  }

  send(frame: Frame): void {
    if (this.#socket.readyState !== this.#socket.OPEN) return
    if (typeof frame === 'string') this.#socket.send(frame)
    else if ('body' in frame) this.#sendFragments(frame.head, frame.body)
    else this.#stream.write(frameOf(frame))
  }

  #sendFragments(head: string, body: SharedBody): void {
    body.holders += 1
    this.#bodies.push(body)
    this.#socket.send(head, { ...asText, fin: false })
    this.#socket.send(body.bytes, asText, () => {
      body.holders -= 1
      this.#bodies.shift()
    })
  }

  close(): void {
    this.#socket.close(1000)
  }

  setPaused(isPaused: boolean): void {
    if (isPaused) this.#socket.pause()
    else this.#socket.resume()
  }
}

/** Returns the function that detaches the endpoint from the server. */
export function acceptSockets(
  endpoint: Endpoint,
  server: Server,
  path: string,
  origins: readonly string[],
): () => void {
  const maxPayload = endpoint.api.limits.maxMessageBytes
  const sockets = new ws.WebSocketServer({
    noServer: true,
    clientTracking: false,
    perMessageDeflate: false,
    maxPayload,
    closeTimeout,
    // Each part of an unfinished message takes heap, however small it is.
    maxFragments: 64 + Math.ceil(maxPayload / 1024),
    maxBufferedChunks: 64 + Math.ceil(maxPayload / 128),
  } as ServerOptions)
  const taker = new EventEmitter().on('upgrade', (request: IncomingMessage, socket: Duplex, head: Buffer) => {
    const { headers, url = path } = request
    const foreign = originProblem(request, origins)
    if (foreign !== undefined) endpoint.report({ code: 'BAD_REQUEST', message: foreign })
    const problem = foreign ?? endpoint.admit()?.message
    if (problem !== undefined) return refuse(socket, foreign === undefined ? 503 : 403, problem)
    const handshake = { headers, url, remoteAddress: request.socket.remoteAddress }
    sockets.handleUpgrade(request, socket, head, webSocket =>
      listen(webSocket, endpoint.open(new SocketPeer(webSocket, socket), handshake)),
    )
  })
  let wasListening = server.listening
  // `server.close` waits for these connections, and has no event for its start.
  endpoint.onTick(() => {
    if (wasListening && !server.listening) endpoint.disconnectAll()
    wasListening = server.listening
  })
  return shareUpgrades(server, ({ url = '', headers }) => {
    wasListening ||= server.listening
    return url.split('?', 1)[0] === path && headers.upgrade?.toLowerCase() === 'websocket' ? taker : 'other'
  })
}

/** A separate function, so that the listeners do not retain the request. */
function listen(socket: WebSocket, session: Session): void {
  const onControlFrame = (): boolean => session.charge(0)
  socket.on('message', data => session.receive(data.toString()))
  socket.on('ping', onControlFrame).on('pong', onControlFrame)
  socket.on('error', ({ message }) => session.close({ code: 'BAD_REQUEST', message }))
  socket.on('close', () => session.close())
}

/** A browser sends its cookies with the handshake of any page. It always sends `Origin`, and lets no page set a header. */
function originProblem({ headers }: IncomingMessage, origins: readonly string[]): string | undefined {
  const { origin, host = '' } = headers
  if (origin === undefined || origins.includes(origin) || origins.includes('*')) return undefined
  const page = URL.parse(origin)
  const [forwarded = ''] = String(headers['x-forwarded-host'] ?? '').split(',', 1)
  if (page?.host && [host, forwarded].some(own => URL.parse(`${page.protocol}//${own}`)?.host === page.host))
    return undefined
  return `the origin ${origin} differs from the host ${host}: add it to origins, or let the proxy pass the Host header with its port`
}

function refuse(socket: Duplex, status: number, message: string): void {
  const head = `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nConnection: close\r\nContent-Type: text/plain; charset=utf-8`
  socket.on('error', () => socket.destroy())
  socket.end(`${head}\r\nContent-Length: ${Buffer.byteLength(message)}\r\n\r\n${message}`, () =>
    socket.destroy(),
  )
}

/** The path between a client and an endpoint in the same process. */
export interface Link {
  /** Resolves when a message has arrived, or to false if the connection breaks instead. */
  carry(): Promise<boolean>
}

export function localTransport(
  connect: () => { readonly endpoint: Endpoint; readonly link: Link },
  headers: IncomingHttpHeaders = {},
): Transport {
  const open: Transport['open'] = (hello, onText, onClose) => {
    const { endpoint, link } = connect()
    let isOpen = true
    let tail: Promise<unknown> = Promise.resolve()
    const end = (): void => {
      isOpen = false
      session.close()
      onClose()
    }
    const inOrder = (deliver: () => void): void => {
      tail = tail.then(async () => isOpen && ((await link.carry()) ? deliver() : end()))
    }
    const close = (): void => inOrder(end)
    const send = (text: string): void => inOrder(() => session.receive(text))
    const peer: Peer = {
      send: frame =>
        inOrder(() =>
          onText(
            typeof frame === 'object' && 'body' in frame ? frame.head + frame.body.bytes : String(frame),
          ),
        ),
      close,
      bufferedBytes: 0,
    }
    const refusal = endpoint.admit()
    const session = endpoint.open(peer, { headers, url: '/', remoteAddress: undefined })
    if (refusal === undefined) send(hello)
    else {
      peer.send(encode({ type: 'goodbye', error: refusal } satisfies ServerMessage))
      session.close()
    }
    return { send, close }
  }
  return { open, isReliable: true }
}
