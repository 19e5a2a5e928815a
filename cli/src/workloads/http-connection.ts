/**
 * A keep-alive HTTP/1.1 connection for the load generator. The generator shares the machine with the nodes that it
 * measures, so it uses `node:http`: `fetch` takes three times as much CPU time per request.
 */
import http from 'node:http'
import https from 'node:https'

export interface HttpAnswer {
  readonly status: number
  readonly body: string
}

/** The connection was lost, or the answer is not HTTP. `sent`: the node may have seen the request. */
export class ConnectionLost extends Error {
  override readonly name = 'ConnectionLost'
  readonly sent: boolean
  constructor(message: string, sent: boolean) {
    super(message)
    this.sent = sent
  }
}

/** Nodes close connections that are idle for 75 s. A request must not run into that. */
const idleMs = 60_000
const maxAnswerBytes = 16 * 1024 * 1024

export class HttpConnection {
  readonly #url: string
  readonly #isSecure: boolean
  readonly #agent: http.Agent
  #isClosed = false

  constructor(url: string) {
    this.#url = url.replace(/\/$/, '')
    this.#isSecure = new URL(url).protocol === 'https:'
    this.#agent = new (this.#isSecure ? https : http).Agent({ keepAlive: true, timeout: idleMs })
  }

  /** Rejects with `ConnectionLost`. Then the next request dials again. */
  request(
    method: string,
    path: string,
    timeoutMs: number,
    headers: http.OutgoingHttpHeaders = {},
  ): Promise<HttpAnswer> {
    if (this.#isClosed) return Promise.reject(new ConnectionLost('closed', false))
    const { promise, resolve, reject } = Promise.withResolvers<HttpAnswer>()
    const request = (this.#isSecure ? https : http).request(this.#url + path, {
      method,
      headers,
      agent: this.#agent,
    })
    let isConnected = request.reusedSocket
    const lose = (why: string): void => {
      reject(new ConnectionLost(why, isConnected))
      request.destroy()
    }
    const timer = setTimeout(lose, timeoutMs, `no response within ${timeoutMs} ms`)
    if (!isConnected)
      request.on('socket', socket =>
        socket.once(this.#isSecure ? 'secureConnect' : 'connect', () => {
          isConnected = true
        }),
      )
    request.on('error', error => lose(error.message))
    request.on('response', response => {
      let body = ''
      // The shop's answers are ASCII. With one character per byte, the length counts bytes for any other answer, too.
      response.setEncoding('latin1').on('data', (data: string) => {
        body += data
        if (body.length > maxAnswerBytes) lose(`the response exceeds ${maxAnswerBytes} bytes`)
      })
      response.on('error', error => lose(error.message))
      response.on('end', () => resolve({ status: response.statusCode ?? 0, body }))
    })
    request.end()
    return promise.finally(() => clearTimeout(timer))
  }

  /** Rejects the request in flight and all later ones. */
  close(): void {
    this.#isClosed = true
    this.#agent.destroy()
  }
}
