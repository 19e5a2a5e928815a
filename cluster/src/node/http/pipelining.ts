/**
 * Serves pipelined requests (RFC 9112 §9.3.2) sequentially: a checkout must see the item that was added before it.
 * Concurrent reads would let a few bytes request any number of large responses, all buffered behind the first.
 */
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'

/** Reading pauses when this many requests wait on a connection. Those that have already arrived are still queued. */
const maxWaiting = 64

/** `reject` gets requests that were aborted while they waited. */
export function servePipelined(
  serve: (request: IncomingMessage, response: ServerResponse) => void,
  reject: (error: Error, response: ServerResponse) => void,
): RequestListener {
  const pipelines = new WeakMap<Socket, Pipeline>()
  return (request, response) => {
    // Node gives a response its socket once all earlier ones are sent.
    if (response.socket !== null) {
      serve(request, response)
      return
    }
    const { socket } = request
    const pipeline = pipelines.get(socket) ?? new Pipeline(socket)
    pipelines.set(socket, pipeline)
    pipeline.enter()
    response.once('socket', () => {
      pipeline.leave()
      // One step later, because Node is still about to set the socket.
      process.nextTick(() => {
        if (request.errored === null) serve(request, response)
        else reject(request.errored, response)
      })
    })
  }
}

/** The first response that a connection has yet to send. Uses an undocumented property of Node. */
export function pendingResponse(socket: Duplex): ServerResponse | undefined {
  return (socket as Duplex & { readonly _httpMessage?: ServerResponse | null })._httpMessage ?? undefined
}

class Pipeline {
  readonly #socket: Socket
  #waiting = 0

  constructor(socket: Socket) {
    this.#socket = socket
    // Node resumes reading whenever it has read or answered a request.
    socket.on('resume', () => this.#pauseIfFull())
  }

  enter(): void {
    this.#waiting += 1
    this.#pauseIfFull()
  }

  leave(): void {
    this.#waiting -= 1
    if (this.#waiting === maxWaiting - 1) this.#socket.resume()
  }

  #pauseIfFull(): void {
    if (this.#waiting >= maxWaiting) this.#socket.pause()
  }
}
