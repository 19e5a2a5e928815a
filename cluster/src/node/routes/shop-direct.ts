/**
 * Writes to the shop, such as checkouts, without the framework, which would take most of the edge's time. Only a plain
 * request is served here: its path says everything, and it is valid. The framework gets all others, so that errors are
 * explained in one place.
 */
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { ServiceAnswer } from '@synod/actors'
import { conclude } from '../gateway/http-request.ts'
import { type GatewayNode, requestOfActor, unrecordIfOverloaded } from '../gateway/node.ts'
import { principalOf } from '../gateway/principal.ts'
import { HttpProblem, internalError, type PlainResponse, problemResponse } from '../gateway/problem.ts'
import { recordedPath } from '../gateway/recorded-path.ts'
import { clientOf, type OpenRequest } from '../gateway/request-recorder.ts'
import { honoPath } from '../gateway/route.ts'
import { traceparentOf } from '../gateway/trace-context.ts'
import type { Direct } from '../http/server.ts'
import type { ShopRoute } from './shop.ts'
import { shopAnswer } from './shop-answer.ts'

interface Write {
  readonly route: ShopRoute
  /** As recordings have it: `POST /orders/checkout/:order_id`. */
  readonly name: string
  /** Parameter → its place in the path. */
  readonly places: ReadonlyMap<string, number>
}

interface Ports {
  readonly node: GatewayNode
  readonly onDefect: (error: Error, path: string) => void
}

export function directShop(ports: Ports, routes: readonly ShopRoute[]): Direct {
  const writes = new Map(routes.filter(({ method }) => method === 'POST').map(write))
  return (incoming, outgoing) => {
    const { url = '' } = incoming
    if (incoming.method !== 'POST' || !plainPath.test(url) || saysMore(incoming)) return false
    const parts = url.split('/')
    const found = writes.get(shapeOf(parts))
    const request = found && requestIn(found, parts)
    if (found === undefined || request === undefined) return false
    serve(ports, found, request, incoming, outgoing)
    return true
  }
}

/** Nothing in it has to be decoded or resolved. */
const plainPath = /^(?:\/[\w~:-][\w.~:-]*)+$/

function saysMore({ headers }: IncomingMessage): boolean {
  return (
    headers['idempotency-key'] !== undefined ||
    headers['transfer-encoding'] !== undefined ||
    (headers['content-length'] ?? '0') !== '0'
  )
}

/** No two writes have the same first words and the same number of parts. */
function shapeOf(parts: readonly string[]): string {
  return `${parts[1]}/${parts[2]}/${parts.length}`
}

function write(route: ShopRoute): readonly [string, Write] {
  const parts = route.path.split('/')
  const places = parts.flatMap((part, at) => (part.startsWith('{') ? [[part.slice(1, -1), at] as const] : []))
  return [shapeOf(parts), { route, name: `POST ${honoPath(route.path)}`, places: new Map(places) }]
}

/** Undefined for bad input. The framework meets the same error, and explains it. */
function requestIn({ route, places }: Write, parts: readonly string[]): object | undefined {
  try {
    return route.request({ param: name => parts[places.get(name) ?? -1] })
  } catch {
    return undefined
  }
}

function serve(
  { node, onDefect }: Ports,
  { route, name }: Write,
  request: object,
  { url = '', headers }: IncomingMessage,
  outgoing: ServerResponse,
): void {
  const { traceparent } = headers
  const open = node.edge.begin(
    name,
    clientOf(headers['user-agent']),
    typeof traceparent === 'string' ? traceparent : undefined,
    principalOf({ headers }),
  )
  if (open.parent !== undefined) open.traceState = headers.tracestate?.toString()
  open.path = recordedPath(name, url)
  const end = (answer: PlainResponse): void => {
    conclude(node.edge, open, answer.status, outgoing)
    // The request's record is written first.
    queueMicrotask(() => orDefect(() => send(outgoing, answer, open)))
  }
  const orDefect = (step: () => void) => {
    try {
      step()
    } catch (error) {
      if (error instanceof HttpProblem)
        return end(problemResponse(open, error.status, error.type, error.message))
      onDefect(error instanceof Error ? error : new Error(String(error)), url)
      if (!outgoing.headersSent) end(internalError(open))
    }
  }
  const { tag, deadlineMs } = route
  orDefect(() =>
    requestOfActor<ServiceAnswer>(node, tag, { ...request, deadlineMs }, open, reply =>
      orDefect(() => end(shopAnswer(unrecordIfOverloaded(open, reply), open))),
    ),
  )
}

function send(outgoing: ServerResponse, { status, headers, body }: PlainResponse, open: OpenRequest): void {
  const { trace, span, isSampled, isRecorded } = open
  // Node writes a list unchanged.
  const list = ['Content-Length', String(Buffer.byteLength(body))]
  for (const name in headers) list.push(name, headers[name] as string)
  if (isRecorded) list.push('traceparent', traceparentOf(trace, span, isSampled))
  outgoing.writeHead(status, list)
  outgoing.end(body)
}
