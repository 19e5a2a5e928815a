/**
 * Chooses the route to each node: through an entry point, or to its advertised address. Callers name a node by
 * its advertised URL, and `sendRequest` applies the route. As with the trusted CAs, a process has one table.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { handshakeProblem } from '@synod/cluster/config/tls-client.ts'
import { anyNode, relayHeaders } from '@synod/cluster/node/http/relay-headers.ts'
import { abortable } from '@synod/cluster/process/async.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import {
  CannotRelay,
  causeCode,
  delivered,
  detailOf,
  fetchBalanced,
  fetchNode,
  fetchRelayed,
  isNodeLocal,
  jsonOf,
  type NodeRequest,
  NotRunning,
  NotSent,
  onlyNodeAt,
  reasonOf,
} from './entry-point.ts'
import { expectServerName } from './tls-server-name.ts'

export interface NodeAt {
  readonly id: string
  readonly url: string
}

interface Route {
  readonly base: string
  /** `direct`: `base` is the node itself. `otherNode`: it is a different one, which cannot relay. */
  readonly kind: 'direct' | 'relayed' | 'otherNode'
  /** Why there is no better route. */
  readonly problem?: NotSent
}

interface Member extends NodeAt {
  route?: Route | undefined
  /** The latest search for a route. It is shared until it expires. */
  search?: Promise<Route> | undefined
  expiresMs: number
}

const probeTimeoutMs = 5_000
/** The head start of each candidate route over the next one. */
const staggerMs = 400
/** A node that a member cannot reach is probably down, so its advertised address gets little time. */
const secondOpinionMs = 1_000
const routeLifetimeMs = 30_000
const failureLifetimeMs = 500
const discoveryPaths = ['/api/cluster', '/admin/status']

class NodeRoutes {
  readonly #entries: readonly string[]
  readonly #prefersDirect: boolean
  readonly #members = new Map<string, Member>()
  /** As reported through an entry point. */
  #clusterHash: string | undefined

  constructor(entries: readonly string[], prefersDirect: boolean) {
    this.#entries = entries.map(normalized)
    this.#prefersDirect = prefersDirect
  }

  add(sourceUrl: string, nodes: readonly NodeAt[]): void {
    const source = normalized(sourceUrl)
    if (!this.#entries.includes(source) && !this.#members.has(source)) return
    // A drained node may have left its address to its replacement, which is listed later.
    for (const [url, id] of new Map(nodes.map(({ id, url }) => [normalized(url), id]))) {
      const isAlone = nodes.length === 1 && url === source
      if (!isAlone && this.#members.get(url)?.id !== id) this.#members.set(url, { id, url, expiresMs: 0 })
    }
  }

  /** Undefined for a URL outside the cluster. */
  send(url: string, init: Omit<NodeRequest, 'path'>): Promise<Response> | undefined {
    const bases = [...this.#members.keys(), ...this.#entries].filter(base => url.startsWith(`${base}/`))
    const [base] = bases.sort((a, b) => b.length - a.length)
    if (base === undefined) return undefined
    const request = { ...init, path: url.slice(base.length) }
    const member = this.#members.get(base)
    // A tunnel to the base port may have the same local address as a node has on the other side.
    if (member !== undefined && !request.path.startsWith('/api/')) return this.#sendTo(member, request)
    const send = discoveryPaths.includes(request.path) ? fetchBalanced : fetchNode
    return send(base, anyNode, request).then(response => this.#noteCluster(response))
  }

  baseOf(url: string): string {
    const member = this.#members.get(normalized(url))
    return member === undefined ? url : (member.route?.base ?? this.#entries[0] ?? url)
  }

  async clientNodes<Node extends NodeAt>(nodes: readonly Node[], headers: Headers): Promise<readonly Node[]> {
    const checks = nodes.map(async ({ url }): Promise<void> => {
      if (isUnowned(url)) throw new NotRunning()
      const member = this.#members.get(normalized(url))
      if (member === undefined || this.#entries.includes(member.url)) return
      await firstRoute([probe => this.#probeDirect(member, probe)], headers)
    })
    const results = await Promise.allSettled(checks)
    const reachable = nodes.filter((_, at) => results[at]?.status === 'fulfilled')
    if (reachable.length === nodes.length) return nodes
    const url = reachable[0]?.url ?? (await this.#entryNode(headers))
    return nodes.map(node => (reachable.includes(node) ? node : { ...node, url }))
  }

  /** An entry point that is not a base port, which has no client socket. */
  async #entryNode(headers: Headers): Promise<string> {
    if (this.#entries.length === 0) throw new Failure('no node of the cluster is running')
    const candidates = this.#entries.map(base => async (probe: NodeRequest): Promise<Route> => {
      const { node } = await jsonOf(await fetchBalanced(base, anyNode, probe))
      if (node === undefined) throw new Error(`${base} is not a node's port, which this operation requires`)
      return { base, kind: 'relayed' }
    })
    const { base } = await firstRoute(candidates, headers).catch(({ errors }: AggregateError) => {
      throw new Failure(`no node is reachable at its advertised address; ${reasonsOf(errors)}`)
    })
    return base
  }

  async #sendTo(member: Member, request: NodeRequest, mayRetry = true): Promise<Response> {
    const isCached = member.route !== undefined
    const route = await this.#routeTo(member, request)
    if (route.kind === 'otherNode' && isNodeLocal(request)) throw route.problem
    try {
      if (route.kind === 'direct') return await delivered(await fetchNode(route.base, member.id, request))
      return await fetchRelayed(route.base, member.id, request)
    } catch (error) {
      if (error instanceof CannotRelay) throw error
      if (member.route === route) Object.assign(member, { route: undefined, search: undefined })
      // A write that may have arrived is never repeated.
      const isSafe =
        request.method === 'GET' || error instanceof NotSent || causeCode(error) === 'ECONNREFUSED'
      if (!mayRetry || !isCached || !isSafe || request.signal.aborted) throw error
      return this.#sendTo(member, request, false)
    }
  }

  /** A route that has expired stays in use during the next search. */
  #routeTo(member: Member, { headers, signal }: NodeRequest): Route | Promise<Route> {
    if (member.search === undefined || performance.now() >= member.expiresMs) {
      const search = this.#search(member, headers)
      const settle = (route?: Route): void => {
        if (member.search !== search) return
        // A node that is down may return at any time.
        const isDown = route === undefined || route.kind === 'otherNode'
        member.route = route
        member.expiresMs = performance.now() + (isDown ? failureLifetimeMs : routeLifetimeMs)
      }
      member.search = search
      member.expiresMs = Number.POSITIVE_INFINITY
      // Callers get the error from `search`.
      search.then(settle, () => settle())
    }
    const { route, search } = member
    return route ?? abortable(() => search, signal)
  }

  async #search(member: Member, headers: Headers): Promise<Route> {
    let fallback: Route | undefined
    const direct: Candidate = probe => this.#probeDirect(member, probe)
    const relayed = this.#entries.map(base => async (probe: NodeRequest): Promise<Route> => {
      const response = await delivered(await fetchBalanced(base, member.id, probe))
      // If the token is rejected, the request itself reports that.
      if (response.headers.has(relayHeaders.node) || response.status === 401 || response.status === 403) {
        await this.#noteCluster(response).arrayBuffer()
        return { base, kind: 'relayed' }
      }
      if (response.status >= 500) throw new Error(await detailOf(response))
      if ((await jsonOf(response)).node === undefined) throw new Error(`${base} does not relay requests`)
      const node = await onlyNodeAt(base, probe)
      if (node === member.id) return { base, kind: 'direct' }
      fallback = { base, kind: node === undefined ? 'relayed' : 'otherNode' }
      throw new CannotRelay(base)
    })
    // A DNS lookup that hangs cannot be cancelled, and would delay a command's exit. So commands try the relay first.
    const candidates = this.#prefersDirect ? [direct, ...relayed] : [...relayed, direct]
    return firstRoute(candidates, headers).catch(({ errors }: AggregateError) => {
      const problem = new NotSent(reasonsOf(errors), { cause: errors[0] })
      if (fallback === undefined) throw problem
      return { ...fallback, problem }
    })
  }

  /**
   * Checks the node's name and cluster ID before it sends the token. Behind a tunnel, a loopback address may belong to
   * another cluster. If either ID is unknown, the node must accept the token.
   */
  async #probeDirect({ id, url }: Member, probe: NodeRequest): Promise<Route> {
    const health = await fetchNode(url, anyNode, { ...probe, path: '/healthz', headers: new Headers() })
    if (!health.ok) throw new Error(await detailOf(health))
    const hash = health.headers.get(relayHeaders.cluster)
    const isComparable = hash !== null && this.#clusterHash !== undefined
    if ((await jsonOf(health)).node !== id || (isComparable && hash !== this.#clusterHash))
      throw new Error(`the server at ${url} is not ${id} of this cluster`)
    if (!isComparable) {
      const status = await fetchNode(url, anyNode, probe)
      if (!status.ok) throw new Error(await detailOf(status))
      await status.arrayBuffer()
    }
    return { base: url, kind: 'direct' }
  }

  #noteCluster(response: Response): Response {
    if (response.ok) this.#clusterHash = response.headers.get(relayHeaders.cluster) ?? this.#clusterHash
    return response
  }
}

type Candidate = (probe: NodeRequest) => Promise<Route>

/** Starts each candidate when the previous one has failed or is slow, as in RFC 8305. Throws `AggregateError`. */
async function firstRoute(candidates: readonly Candidate[], callerHeaders: Headers): Promise<Route> {
  const end = new AbortController()
  const { signal } = end
  const endIn = (ms: number): NodeJS.Timeout =>
    setTimeout(() => end.abort(new Error('timed out')), ms).unref()
  const headers = new Headers([...callerHeaders].filter(([name]) => name === 'authorization'))
  // A proxy may serve `/healthz` itself.
  const probe: NodeRequest = { method: 'GET', path: '/admin/status', headers, body: null, signal }
  const timer = endIn(probeTimeoutMs)
  let turn: Promise<unknown> = Promise.resolve()
  const attempts = candidates.map(candidate => {
    const failed = Promise.withResolvers<void>()
    const attempt = turn.then(() => candidate(probe))
    turn = turn.then(() => Promise.race([failed.promise, sleep(staggerMs, undefined, { ref: false })]))
    return attempt.catch((error: unknown) => {
      if (error instanceof NotSent) endIn(secondOpinionMs)
      else if (error instanceof CannotRelay) endIn(2 * secondOpinionMs)
      failed.resolve()
      throw error
    })
  })
  try {
    return await Promise.any(attempts)
  } finally {
    clearTimeout(timer)
    end.abort()
  }
}

function reasonsOf(errors: readonly unknown[]): string {
  const reasons = errors.map(error =>
    error instanceof NotSent ? error.reason : (handshakeProblem(error) ?? reasonOf(error)),
  )
  const distinct = [...new Set(reasons)]
  return distinct.filter(one => !distinct.some(other => other.endsWith(`: ${one}`))).join('; ')
}

function normalized(url: string): string {
  return (URL.parse(url)?.href ?? url).replace(/\/$/, '')
}

let routes = new NodeRoutes([], false)
const never = (_url: string): boolean => false
let isUnowned = never

/**
 * Replaces the routes of this process. Without entry points, every request goes to its URL. `prefersDirect` suits a
 * long-running process, whose traffic should not depend on one node. Nothing is sent to a URL for which `isVacant` is true.
 */
export function setEntryPoints(
  urls: readonly string[],
  { prefersDirect = false, isVacant = never, tlsServerName = process.env.SYNOD_TLS_SERVER_NAME } = {},
): void {
  expectServerName(urls, tlsServerName)
  routes = new NodeRoutes(urls, prefersDirect)
  isUnowned = isVacant
}

/** Adds the nodes that an entry point or a known node has listed. */
export function addRoutes(sourceUrl: string, nodes: readonly NodeAt[]): void {
  routes.add(sourceUrl, nodes)
}

export function routedFetch(url: string | URL, init: Omit<NodeRequest, 'path'>): Promise<Response> {
  if (isUnowned(String(url))) return Promise.reject(new NotRunning())
  return routes.send(URL.parse(String(url))?.href ?? '', init) ?? fetch(url, init)
}

/** The URL to which the requests for a node currently go. */
export function nextHop(url: string): string {
  return routes.baseOf(url)
}

/**
 * For clients that open their own connections, which any node can serve. A node whose advertised address is
 * unusable gets the URL of another node, or of the entry point. Throws `Failure` if there is none.
 */
export function clientNodes<Node extends NodeAt>(
  nodes: readonly Node[],
  token: string | undefined,
): Promise<readonly Node[]> {
  return routes.clientNodes(
    nodes,
    new Headers(token === undefined ? {} : { Authorization: `Bearer ${token}` }),
  )
}
