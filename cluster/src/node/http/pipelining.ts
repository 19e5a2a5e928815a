/**
 * Serves pipelined requests, which a client sends before it has the earlier answers (RFC 9112 §9.3.2), one after the
 * other. A checkout must see the item that was added just before it. Reads could run side by side. But then a few
 * bytes each would ask for any number of large answers, all of which would wait in memory for the first.
 */
import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'

/**
 * For one connection: when this many requests wait, nothing more is read, so the client waits. Requests that arrived
 * together with the last of them still count.
 */
const mostWaiting = 64

/** `refuse` gets requests that broke off while they waited. */
export function inTurn(
  serve: (request: IncomingMessage, response: ServerResponse) => void,
  refuse: (error: Error, response: ServerResponse) => void,
): RequestListener {
  const lines = new WeakMap<Socket, Line>()
  return (request, response) => {
    // Node gives a response its socket once all earlier ones are sent.
    if (response.socket !== null) {
      serve(request, response)
      return
    }
    const { socket } = request
    const line = lines.get(socket) ?? new Line(socket)
    lines.set(socket, line)
    line.enter()
    response.once('socket', () => {
      line.leave()
      // One step later, because Node is still about to set the socket.
      process.nextTick(() => {
        if (request.errored === null) serve(request, response)
        else refuse(request.errored, response)
      })
    })
  }
}

/** The first answer that a connection still has to send. Node keeps it there, but does not document it. */
export function answeringAt(socket: Duplex): ServerResponse | undefined {
  return (socket as Duplex & { readonly _httpMessage?: ServerResponse | null })._httpMessage ?? undefined
}

class Line {
  readonly #socket: Socket
  #waiting = 0

  constructor(socket: Socket) {
    this.#socket = socket
    // Node resumes reading whenever it has read or answered a request.
    socket.on('resume', () => this.#hold())
  }

  enter(): void {
    this.#waiting += 1
    this.#hold()
  }

  leave(): void {
    this.#waiting -= 1
    if (this.#waiting === mostWaiting - 1) this.#socket.resume()
  }

  #hold(): void {
    if (this.#waiting >= mostWaiting) this.#socket.pause()
  }
}
