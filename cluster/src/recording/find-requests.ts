/** Finds requests in recordings: by trace, transaction or key, and the longest of some time. */

import type { Requested } from '@synod/runtime/host'
import { dashboardClient } from '../text/user-agents.ts'
import { transactionKey } from './names.ts'
import { isFunction, isPartOfCall, type Origin, originOf } from './origin.ts'

/** Without conditions, all requests of the time. */
export interface RequestQuery {
  /** Unix milliseconds. */
  readonly fromMs: number
  readonly toMs: number
  /** A trace id, a span id, a transaction as `session:sequence`, a path, or a key in a path. */
  readonly about?: string | undefined
  /** The name of the application's function that caused them. */
  readonly function?: string | undefined
  /** With both of these, a request needs to fulfil only one. */
  readonly slowerThanMs?: number | undefined
  readonly failed?: boolean | undefined
  /** `longest` lists Synod's background requests after all others. */
  readonly order: 'longest' | 'newest'
  readonly limit: number
}

/** A request as lists show it. */
export interface FoundRequest
  extends Pick<Requested, 'traceId' | 'spanId' | 'route' | 'path' | 'status' | 'client' | 'tookMs'> {
  readonly node: string
  /** `ok`, or the type of the problem. */
  readonly outcome: string
  readonly atMs: number
  readonly transaction?: string
  /** Absent for the requests of other clients than an application's, and in old recordings. */
  readonly origin?: Origin
  /** Its whole story was kept. */
  readonly kept: boolean
}

export interface FoundRequests {
  /** In the order of the query, and never more than its limit. */
  readonly requests: readonly FoundRequest[]
  /** How many there are in all. */
  readonly found: number
}

/** Any client can send this user agent, so it marks only scans. */
export function isDashboardPoll({ client, route }: Pick<Requested, 'client' | 'route'>): boolean {
  return client === dashboardClient && route === 'GET /kv/:keyspace'
}

export class RequestFinder {
  readonly #query: RequestQuery
  /** Event numbers by process. */
  readonly #seen = new Map<string, Set<number>>()
  #requests: FoundRequest[] = []
  #found = 0

  constructor(query: RequestQuery) {
    this.#query = query
  }

  /** A request may have several records, in any order: in the detail, around a fault, and with its retained trace. */
  see(request: Requested): void {
    if (!isWanted(this.#query, request)) return
    if (!this.#isNew(request)) {
      if (request.kept) this.#markRetained(request)
      return
    }
    this.#found++
    this.#requests.push(listed(request))
    if (this.#requests.length >= 2 * this.#query.limit + 100) this.#cut()
  }

  result(): FoundRequests {
    this.#cut()
    return { requests: this.#requests, found: this.#found }
  }

  #isNew({ process, event }: Requested): boolean {
    const events = this.#seen.get(process) ?? new Set()
    this.#seen.set(process, events)
    return !events.has(event) && events.add(event).size > 0
  }

  #markRetained(request: Requested): void {
    const at = this.#requests.findIndex(
      ({ node, spanId }) => spanId === request.spanId && node === request.node,
    )
    if (at >= 0) this.#requests[at] = listed(request)
  }

  #cut(): void {
    this.#requests = inOrder(this.#requests, this.#query)
  }
}

/** Joins the answers of several nodes. */
export function joinFound(answers: readonly FoundRequests[], query: RequestQuery): FoundRequests {
  const requests = answers.flatMap(answer => answer.requests)
  return {
    requests: inOrder(requests, query),
    found: answers.reduce((sum, { found }) => sum + found, 0),
  }
}

function inOrder(requests: readonly FoundRequest[], { order, limit }: RequestQuery): FoundRequest[] {
  const by = order === 'longest' ? ('tookMs' as const) : ('atMs' as const)
  const rank = ({ origin }: FoundRequest): number =>
    Number(order === 'longest' && origin?.kind === 'internal')
  return [...requests].sort((one, other) => rank(one) - rank(other) || other[by] - one[by]).slice(0, limit)
}

function isWanted(query: RequestQuery, request: Requested): boolean {
  const { fromMs, toMs, about, slowerThanMs, failed } = query
  if (request.atMs > toMs || request.atMs + request.tookMs < fromMs) return false
  if (about !== undefined && !isAbout(request, about)) return false
  // An open dashboard would fill the list with its own reads.
  if (about === undefined && isDashboardPoll(request)) return false
  if (query.function !== undefined && !isOfFunction(request, query.function)) return false
  if (slowerThanMs === undefined && failed !== true) return true
  return (
    (slowerThanMs !== undefined && request.tookMs >= slowerThanMs) || (failed === true && hasFailed(request))
  )
}

/** Refused requests count as failed: the outcome says which they are. */
export function hasFailed({ status, outcome }: Pick<Requested, 'status' | 'outcome'>): boolean {
  return status === 0 ? outcome !== 'ok' : status >= 400
}

function isOfFunction({ label }: Requested, name: string): boolean {
  const origin = originOf(label)
  return origin?.name === name && isFunction(origin)
}

/** The ID that opens this request. The trace ID of a client's request would open its call. */
export function idOfRequest(request: FoundRequest): string {
  return isPartOfCall(request) && request.origin?.kind !== 'internal' ? request.spanId : request.traceId
}

function isAbout({ traceId, spanId, path, subject }: Requested, about: string): boolean {
  if (traceId === about || spanId === about || path === about || transactionKey(subject) === about)
    return true
  return path.includes('/') && path.split('/').some(part => part === about || decodedSegment(part) === about)
}

/** A segment of a path without its percent-encoding, or unchanged if that is invalid. */
export function decodedSegment(part: string): string {
  if (!part.includes('%')) return part
  try {
    return decodeURIComponent(part)
  } catch (error) {
    // Anybody can send a path with a lonely percent sign.
    if (error instanceof URIError) return part
    throw error
  }
}

function listed(request: Requested): FoundRequest {
  const { traceId, spanId, node, route, path, status, outcome, client, atMs, tookMs, kept } = request
  const transaction = transactionKey(request.subject)
  const common = { traceId, spanId, node, route, path, status, outcome, client, atMs, tookMs, kept }
  const origin = originOf(request.label)
  return { ...common, ...(transaction !== undefined && { transaction }), ...(origin && { origin }) }
}
