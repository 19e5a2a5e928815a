/** Request bodies: JSON with a size limit, and errors that explain the problem. */
import { ReadableStream } from 'node:stream/web'
import type { Context } from 'hono'
import type { Gate } from '../backpressure/body-queue.ts'
import { smallBytes } from '../backpressure/byte-budget.ts'
import { discard } from '../backpressure/discard.ts'
import { withRoom } from './buffer-limits.ts'
import { failure } from './outcome.ts'
import { unfitText } from './plain-json.ts'
import { BadInput, problem } from './problem.ts'

/** The largest body that is read, in bytes. */
export const maxBodyBytes = 1024 * 1024

type Handle = () => Promise<Response> | Response
type Reader = ReadableStreamDefaultReader<Uint8Array>

/**
 * Handles a request if its body is not too large. The Content-Length header shows the size without touching the body.
 * A request that Node read from a connection without a length and a transfer coding has no body (RFC 9112 §6.3).
 * Looking at a `Request`'s body would build a stream, which costs more than the rest of the edge.
 */
export function boundBody(c: Context, gate: Gate, handle: Handle): Promise<Response> | Response {
  if (c.req.method === 'GET') return handle()
  const { headers } = c.req.raw
  const length = headers.get('content-length')
  if (length !== null && !headers.has('transfer-encoding')) {
    const bytes = Number(length)
    if (bytes <= smallBytes) return handle()
    if (bytes > maxBodyBytes) return tooLarge(c, c.req.raw.body?.getReader())
    return withRoom(c, gate, bytes, handle, () => noRoom(c, c.req.raw.body?.getReader()))
  }
  const fromNode = (c.env as { incoming?: unknown } | undefined)?.incoming !== undefined
  return fromNode && length === null && !headers.has('transfer-encoding')
    ? handle()
    : boundUnsized(c, gate, handle)
}

/** Reads the body here, up to the limit, and hands it to the handler. */
async function boundUnsized(c: Context, gate: Gate, handle: Handle): Promise<Response> {
  const reader = c.req.raw.body?.getReader()
  if (reader === undefined) return handle()
  const body = new Collected()
  const answer = () => {
    // Node's own `Request` cannot copy the adapter's lightweight one.
    const { url, method, headers, signal } = c.req.raw
    c.req.raw = new Request(url, { method, headers, signal, body: body.bytes() })
    return handle()
  }
  if (await body.collect(reader, smallBytes)) return answer()
  const finish = async () => ((await body.collect(reader, maxBodyBytes)) ? answer() : tooLarge(c, reader))
  return withRoom(c, gate, maxBodyBytes, finish, () => noRoom(c, reader))
}

/**
 * Collects the body in one piece of memory. A chunk may be a single byte, and one object per chunk would take a
 * hundred times as much.
 */
class Collected {
  #body = new Uint8Array(smallBytes)
  #length = 0

  /** Continues reading. Returns false if there are more than `most` bytes. */
  async collect(reader: Reader, most: number): Promise<boolean> {
    while (this.#length <= most) {
      const { done, value } = await reader.read()
      if (done) return true
      this.#add(value)
    }
    return false
  }

  bytes(): Uint8Array<ArrayBuffer> {
    return this.#body.subarray(0, this.#length)
  }

  #add(chunk: Uint8Array): void {
    const end = this.#length + chunk.length
    if (end > this.#body.length) {
      const larger = new Uint8Array(Math.max(2 * this.#body.length, end))
      larger.set(this.#body)
      this.#body = larger
    }
    this.#body.set(chunk, this.#length)
    this.#length = end
  }
}

function tooLarge(c: Context, rest: Reader | undefined): Promise<Response> {
  return beforeRest(problem(c, 413, 'too-large', `a body may have at most ${maxBodyBytes} bytes`), rest)
}

function noRoom(c: Context, rest: Reader | undefined): Promise<Response> {
  const detail = 'too many large requests are queued at this node: send fewer at once'
  return beforeRest(failure(c, 'overloaded', detail), rest)
}

/** As `Response` takes it, in Node.js and in browsers. */
type Body = ConstructorParameters<typeof Response>[0]

/**
 * Sends the whole answer at once, but ends it only after the rest of the body was read. Closing a connection over
 * unread bytes resets it, and the answer is lost (RFC 9112 §9.6), because many clients read nothing before they have
 * sent everything.
 */
async function beforeRest(answer: Response, rest: Reader | undefined): Promise<Response> {
  if (rest === undefined) return answer
  const text = new Uint8Array(await answer.arrayBuffer())
  const headers = new Headers(answer.headers)
  headers.set('Content-Length', String(text.length))
  async function* lingering() {
    yield text
    await discard(rest as Reader)
  }
  return new Response(ReadableStream.from(lingering()) as Body, {
    status: answer.status,
    headers,
  })
}

export async function jsonBody(c: Context): Promise<unknown> {
  refuseEncoded(c.req.header('content-encoding'))
  const text = decoded(await c.req.arrayBuffer())
  if (text === '') throw new BadInput('the body is empty: send a JSON value')
  const value = parsed(text)
  const why = unfitText('body', text, value)
  if (why !== undefined) throw new BadInput(why)
  return value
}

const notUtf8 = 'the body is not UTF-8: send JSON in that encoding'
const utf8 = new TextDecoder('utf-8', { fatal: true })

/** [GW7] Without `fatal`, each invalid byte would become U+FFFD, and different keys the same one. */
function decoded(body: ArrayBuffer): string {
  try {
    return utf8.decode(body)
  } catch {
    throw new BadInput(notUtf8)
  }
}

/** The size limit applies to the bytes we read; a compressed body could expand past it. */
function refuseEncoded(encoding: string | undefined): void {
  if (encoding === undefined || encoding.toLowerCase() === 'identity') return
  const detail = `Content-Encoding ${JSON.stringify(encoding.slice(0, 40))}: send the body uncompressed`
  throw new BadInput(detail, 415, 'unsupported-encoding')
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch (error) {
    // Without a byte order mark, ASCII text in UTF-16 is also valid UTF-8.
    if (text.slice(0, 2).includes('\0')) throw new BadInput(notUtf8)
    throw new BadInput(`the body is not JSON: ${(error as Error).message}`)
  }
}
