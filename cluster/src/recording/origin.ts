/** What caused a request. A record stores it as a label, like `method wallets.withdraw`. */
import type { Attributes } from './span.ts'

const runKinds = ['job', 'workflow', 'saga', 'feed'] as const
const functionKinds = ['method', 'message', 'query', 'mutation', 'transaction', ...runKinds] as const
/** `call`: another call of the application, like `sagas list`. `internal`: Synod's own background work. */
const originKinds = [...functionKinds, 'call', 'internal'] as const

export type FunctionKind = (typeof functionKinds)[number]

export interface Origin {
  readonly kind: (typeof originKinds)[number]
  readonly name: string
}

/** The `client` of a call that a `connect` client has run and reported. */
export const reportingClient = 'connect'

/** Undefined for a request without a label, and for a kind of a later release. */
export function originOf(label: string | undefined): Origin | undefined {
  const kind = label === undefined ? undefined : originKinds.find(one => label.startsWith(`${one} `))
  return kind && { kind, name: (label as string).slice(kind.length + 1) }
}

export function isFunction({ kind }: Origin): boolean {
  return kind !== 'call' && kind !== 'internal'
}

export function isRun(origin: Origin | undefined): boolean {
  return runKinds.some(kind => kind === origin?.kind)
}

export function originAttributes(origin: Origin | undefined): Attributes {
  if (origin === undefined) return {}
  const { kind, name } = origin
  if (isFunction(origin)) return { 'synod.function.name': name, 'synod.function.kind': kind }
  return { 'synod.operation': name, ...(kind === 'internal' && { 'synod.internal': true }) }
}

/** The requests that a client sends for a call. */
const socketOperations = new Map([
  ['transact', 'commit'],
  ['read', 'read'],
  ['scan', 'scan'],
  ['lookup', 'lookup'],
])

export interface RequestTarget {
  /** `POST /orders/checkout/:order_id`; on the client socket `transact`. */
  readonly route: string
  /** `/orders/checkout/7`; on the client socket the first key. */
  readonly path: string
  readonly origin?: Origin | undefined
}

export function isPartOfCall({ route, origin }: RequestTarget): boolean {
  return origin !== undefined && socketOperations.has(route)
}

/** A step that throws is recorded as `refused`, like any call that the application's code ends. */
export function isFailedStep(request: RequestTarget & { readonly outcome: string }): boolean {
  return request.outcome === 'refused' && isRun(request.origin) && !isPartOfCall(request)
}

/** Like `wallets.withdraw alice`, or `wallets.withdraw (commit)` for one of a client's requests. Undefined without an origin. */
export function titleByOrigin({ route, path, origin }: RequestTarget): string | undefined {
  if (origin === undefined) return undefined
  const { kind, name } = origin
  const operation = socketOperations.get(route)
  if (operation !== undefined) return `${name} (${operation})`
  // The path of a mutation is its idempotency key.
  if (kind === 'mutation') return name
  // The path of `find` starts with its index, which the name has too.
  const [first] = path.split(' ', 1)
  const subject = name.endsWith(`(${first})`) ? path.slice(`${first} `.length) : path
  // The route of a run names its step.
  return `${isRun(origin) && route.startsWith(name) ? route : name} ${subject}`.trimEnd()
}
