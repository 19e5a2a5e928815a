/** Requests over HTTP in the recording: each begins with its handler, and ends with the response. */
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Context } from 'hono'
import { type Principal, principalOf } from './principal.ts'
import { recordedPath } from './recorded-path.ts'
import { clientOf, type OpenRequest, type RequestRecorder } from './request-recorder.ts'
import { traceparentOf } from './trace-context.ts'

const name = 'request'

/** Where Node has read the request from a connection. */
interface Connection {
  readonly incoming?: Partial<Pick<IncomingMessage, 'headers'>>
  readonly outgoing?: ServerResponse
}

/** The status that nginx, too, logs for a client that did not wait for its response. */
const clientLeft = 499

type Answer = Promise<Response> | Response

/** `route`: its method and pattern. `failed` gives the response if `handle` throws. */
export async function recorded(
  c: Context,
  recorder: RequestRecorder,
  route: string,
  handle: (c: Context) => Answer,
  failed: (error: unknown, c: Context) => Response,
): Promise<Response> {
  const request = recorder.begin(
    // The router passes a HEAD request to the handler of GET.
    c.req.method === 'HEAD' ? route.replace('GET', 'HEAD') : route,
    clientOf(header(c, 'user-agent')),
    header(c, 'traceparent'),
    principalIn(c),
  )
  if (request.parent !== undefined) request.traceState = header(c, 'tracestate')
  request.path = recordedPath(route, c.req.raw.url)
  c.set(name, request)
  const response = await answered(c, handle, failed)
  const { outgoing } = (c.env ?? {}) as Connection
  conclude(recorder, request, response.status, outgoing)
  if (request.isRecorded && outgoing?.headersSent === false) tell(outgoing, request)
  return response
}

/** The request ends with this status. */
export function conclude(
  recorder: RequestRecorder,
  request: OpenRequest,
  status: number,
  outgoing: ServerResponse | undefined,
): void {
  request.status = status
  if (outgoing?.destroyed === true) {
    request.status = clientLeft
    request.outcome = 'gone'
  }
  recorder.end(request)
}

async function answered(
  c: Context,
  handle: (c: Context) => Answer,
  failed: (error: unknown, c: Context) => Response,
): Promise<Response> {
  try {
    return await handle(c)
  } catch (error) {
    return failed(error, c)
  }
}

/** The request that is being handled. Undefined for those that are not recorded. */
export function requestOf(c: Context): OpenRequest | undefined {
  return c.get(name)
}

export function principalIn(c: Context): Principal | undefined {
  return principalOf((c.env as Connection | undefined)?.incoming)
}

/** Set here and not in the `Response`, whose headers would then take a much slower way. */
function tell(outgoing: ServerResponse, { trace, span, isSampled }: OpenRequest): void {
  outgoing.setHeader('traceparent', traceparentOf(trace, span, isSampled))
}

/** Node's own headers cost nothing, as the server has read them before. */
function header(c: Context, key: 'traceparent' | 'tracestate' | 'user-agent'): string | undefined {
  const { incoming } = (c.env ?? {}) as Connection
  const value = incoming?.headers === undefined ? c.req.header(key) : incoming.headers[key]
  return typeof value === 'string' ? value : undefined
}
