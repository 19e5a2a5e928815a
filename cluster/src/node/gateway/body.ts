/** Request bodies: JSON with a size limit, and errors that explain the problem. */
import { ReadableStream } from 'node:stream/web'
import type { Context } from 'hono'
import type { BodyQueue } from '../backpressure/body-queue.ts'
import { smallBytes } from '../backpressure/byte-budget.ts'
import { discard } from '../backpressure/discard.ts'
import { withBufferSpace } from './buffer-limits.ts'
import { failure } from './outcome.ts'
import { unfitText } from './plain-json.ts'
import { HttpProblem, problem } from './problem.ts'

/** The largest body that is read, in bytes. */
export const maxBodyBytes = 1024 * 1024

type Handle = () => Promise<Response> | Response
type Reader = ReadableStreamDefaultReader<Uint8Array>

/**
 * Handles a request unless its body is too large. Prefers the headers, because accessing the body builds a stream,
 * which costs more than the rest of the gateway. No length and no transfer coding mean no body (RFC 9112 §6.3).
 */
export function boundBody(c: Context, queue: BodyQueue, handle: Handle): Promise<Response> | Response {
  if (c.req.method === 'GET') return handle()
  const { headers } = c.req.raw
  const length = headers.get('content-length')
  if (length !== null && !headers.has('transfer-encoding')) {
    const bytes = Number(length)
    if (bytes <= smallBytes) return handle()
    if (bytes > maxBodyBytes) return tooLarge(c, c.req.raw.body?.getReader())
    return withBufferSpace(c, queue, bytes, handle, () => overloaded(c, c.req.raw.body?.getReader()))
  }
  const fromNode = (c.env as { incoming?: unknown } | undefined)?.incoming !== undefined
  return fromNode && length === null && !headers.has('transfer-encoding')
    ? handle()
    : boundUnsized(c, queue, handle)
}

/** Reads the body here, up to the limit, and hands it to the handler. */
async function boundUnsized(c: Context, queue: BodyQueue, handle: Handle): Promise<Response> {
  const reader = c.req.raw.body?.getReader()
  if (reader === undefined) return handle()
  const body = new BodyBuffer()
  const answer = () => {
    // Node's own `Request` cannot copy the adapter's lightweight one.
    const { url, method, headers, signal } = c.req.raw
    c.req.raw = new Request(url, { method, headers, signal, body: body.bytes() })
    return handle()
  }
  if (await body.collect(reader, smallBytes)) return answer()
  const finish = async () => ((await body.collect(reader, maxBodyBytes)) ? answer() : tooLarge(c, reader))
  return withBufferSpace(c, queue, maxBodyBytes, finish, () => overloaded(c, reader))
}

/** One contiguous buffer: a chunk may be a single byte, and an object per chunk would take 100 times as much. */
class BodyBuffer {
  #body = new Uint8Array(smallBytes)
  #length = 0

  /** Continues reading. Returns false if there are more than `maxBytes`. */
  async collect(reader: Reader, maxBytes: number): Promise<boolean> {
    while (this.#length <= maxBytes) {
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

function overloaded(c: Context, rest: Reader | undefined): Promise<Response> {
  const detail = 'too many large requests are queued at this node: send fewer at once'
  return beforeRest(failure(c, 'overloaded', detail), rest)
}

/** As `Response` takes it, in Node.js and in browsers. */
type Body = ConstructorParameters<typeof Response>[0]

/**
 * Sends the response at once, but ends it only after the rest of the body was read. Closing with unread bytes resets
 * the connection, and a client that is still sending would lose the response (RFC 9112 §9.6).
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
  rejectEncoded(c.req.header('content-encoding'))
  const text = decoded(await c.req.arrayBuffer())
  if (text === '') throw new HttpProblem('the body is empty: send a JSON value')
  const value = parsed(text)
  const why = unfitText('body', text, value)
  if (why !== undefined) throw new HttpProblem(why)
  return value
}

const notUtf8 = 'the body is not UTF-8: send JSON in that encoding'
const utf8 = new TextDecoder('utf-8', { fatal: true })

/** Without `fatal`, each invalid byte would become U+FFFD, and different keys the same one. */
function decoded(body: ArrayBuffer): string {
  try {
    return utf8.decode(body)
  } catch {
    throw new HttpProblem(notUtf8)
  }
}

/** The size limit applies to the bytes we read; a compressed body could expand past it. */
function rejectEncoded(encoding: string | undefined): void {
  if (encoding === undefined || encoding.toLowerCase() === 'identity') return
  const detail = `Content-Encoding ${JSON.stringify(encoding.slice(0, 40))}: send the body uncompressed`
  throw new HttpProblem(detail, 415, 'unsupported-encoding')
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch (error) {
    // Without a byte order mark, ASCII text in UTF-16 is also valid UTF-8.
    if (text.slice(0, 2).includes('\0')) throw new HttpProblem(notUtf8)
    throw new HttpProblem(`the body is not JSON: ${(error as Error).message}`)
  }
}
