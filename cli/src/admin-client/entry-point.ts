/** Requests through an entry point: a URL from the user, which may be a port forward or a load balancer. */
import { setTimeout as sleep } from 'node:timers/promises'
import { anyNode, type RelayError, relayHeaders } from '@synod/cluster/node/http/relay-headers.ts'

export interface NodeRequest {
  readonly method: string
  /** Below the node's URL, with the query. */
  readonly path: string
  readonly headers: Headers
  readonly body: ArrayBuffer | string | null
  readonly signal: AbortSignal
}

export class NotSent extends Error {
  readonly reason: string

  constructor(reason: string, options?: ErrorOptions) {
    super(`${reason} (the request was not sent)`, options)
    this.reason = reason
  }
}

export class NotRunning extends NotSent {
  constructor() {
    super('its process is not running')
  }
}

/** The entry point responds, but its node ignores `Synod-Node`. */
export class CannotRelay extends Error {
  constructor(entry: string) {
    super(`the node at ${entry} cannot relay requests: a proxy must pass the Synod-Node header`)
  }
}

const maxAttempts = 6
const firstBackoffMs = 10
/** Enough to meet a given node behind a load balancer that chooses at random. */
const maxSamples = 24

export function fetchNode(base: string, node: string, request: NodeRequest): Promise<Response> {
  const { path, ...init } = request
  const headers = new Headers(init.headers)
  headers.set(relayHeaders.node, node)
  return fetch(`${base}${path}`, { ...init, headers })
}

/** Repeats a read that a load balancer gave to a node that is down, starting or stopping. */
export async function fetchBalanced(entry: string, node: string, request: NodeRequest): Promise<Response> {
  for (let attempt = 1; request.method === 'GET' && attempt < maxAttempts; attempt++) {
    try {
      const response = await fetchNode(entry, node, attempt === 1 ? request : closing(request))
      const { status, headers } = response
      if (status < 502 || status > 504 || headers.has(relayHeaders.node) || headers.has(relayHeaders.error))
        return response
      await response.body?.cancel()
    } catch (error) {
      if (!['ECONNRESET', 'EPIPE', 'UND_ERR_SOCKET'].includes(causeCode(error))) throw error
    }
    await sleep(firstBackoffMs * 2 ** (attempt - 1) * (0.5 + Math.random()))
  }
  return fetchNode(entry, node, request)
}

/** Rejects as `fetch` does if the relay could not deliver the request or its response. */
export async function delivered(response: Response): Promise<Response> {
  const error = response.headers.get(relayHeaders.error) as RelayError | null
  if (error === null) return response
  const detail = await detailOf(response)
  throw error === 'not-sent' ? new NotSent(detail) : new Error(detail)
}

/**
 * Never returns the state of another node, even if some nodes behind the entry point cannot relay. Otherwise `verify`
 * would compare a replica with itself.
 */
export async function fetchRelayed(entry: string, node: string, request: NodeRequest): Promise<Response> {
  for (let attempt = 1; ; attempt++) {
    const sent = attempt === 1 ? request : closing(request)
    const response = await delivered(await fetchBalanced(entry, node, sent))
    const { status, headers } = response
    const isRejected = status === 401 || status === 403 || status >= 500
    if (headers.has(relayHeaders.node) || isRejected || !isNodeLocal(request)) return response
    if (namesItsNode.test(request.path) && (await jsonOf(response.clone())).node === node) return response
    await response.body?.cancel()
    if (request.method !== 'GET' || attempt === maxSamples) throw new CannotRelay(entry)
    // Concurrent requests would otherwise stay in step with a round-robin balancer.
    await sleep(Math.random() * 2 * attempt)
  }
}

/** The node behind a port forward, or undefined for a load balancer. `probe` requests `/admin/status`. */
export async function onlyNodeAt(entry: string, probe: NodeRequest): Promise<string | undefined> {
  const nodes = new Set<string | undefined>()
  for (let sample = 0; sample < maxSamples / 2 && nodes.size < 2; sample += 4) {
    // Concurrent requests use separate connections.
    const requests = Array.from({ length: 4 }, () =>
      fetchBalanced(entry, anyNode, closing(probe)).then(jsonOf),
    )
    for (const { node } of await Promise.all(requests)) nodes.add(node)
  }
  return nodes.size === 1 ? [...nodes][0] : undefined
}

const namesItsNode = /^\/admin\/(status|now)$/
const clusterWideReads = /^\/admin\/(map|backup|plan|balance|level|tokens|sagas\/\w+)([/?]|$)/
const nodeLocalWrites = /^\/admin\/(mismatch|recording|faults)([/?]|$)/

/** Whether the result depends on the node, so that a request which was not relayed must not be served by another one. */
export function isNodeLocal({ method, path }: NodeRequest): boolean {
  if (method !== 'GET') return nodeLocalWrites.test(path)
  return /^\/(admin\/|metrics|readyz|healthz)/.test(path) && !clusterWideReads.test(path)
}

/** A TCP load balancer chooses another node only for a new connection. */
function closing(request: NodeRequest): NodeRequest {
  const headers = new Headers(request.headers)
  headers.set('Connection', 'close')
  return { ...request, headers }
}

/** Has no fields if the response is not JSON, like a proxy's error page. */
export async function jsonOf(response: Response): Promise<{ node?: string; detail?: string }> {
  const text = await response.text()
  const isJson = /\bjson\b/.test(response.headers.get('content-type') ?? '') && text.startsWith('{')
  return isJson ? JSON.parse(text) : {}
}

export async function detailOf(response: Response): Promise<string> {
  return (await jsonOf(response)).detail ?? `${response.url} returned HTTP ${response.status}`
}

/** The code of the network error behind a failed `fetch`. */
export function causeCode(error: unknown): string {
  return ((error as Error).cause as NodeJS.ErrnoException | undefined)?.code ?? ''
}

/** The message of a failed `fetch` is in its cause. */
export function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error)
  if (error instanceof NotSent || !(error.cause instanceof Error)) return error.message
  return error.cause.message || causeCode(error) || error.message
}
