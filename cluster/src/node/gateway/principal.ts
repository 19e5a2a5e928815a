/** The authenticated caller of a request. */
import type { IncomingHttpHeaders } from 'node:http'
import type { TokenRecord } from '@synod/actors'

export interface Principal {
  /** The name of a named token, or one of `builtInNames`. */
  readonly name: string
  readonly role: TokenRecord['role']
  /** Missing for built-in credentials. */
  readonly token?: TokenRecord
  /** Why the request of a named token was rejected, for the audit log. */
  missingPermission?: string
}

export const builtInNames: readonly string[] = ['operator', 'viewer', 'access', 'session', 'anonymous']

interface WithHeaders {
  readonly headers?: IncomingHttpHeaders | undefined
}

/** Keyed by the headers object, which a request shares with its `Caller`. */
const principals = new WeakMap<object, Principal>()

export function setPrincipal(headers: IncomingHttpHeaders, principal: Principal): void {
  principals.set(headers, principal)
}

/** Undefined for an anonymous request. */
export function principalOf(request: WithHeaders | undefined): Principal | undefined {
  return request?.headers && principals.get(request.headers)
}

export function tokenNameOf(request: WithHeaders | undefined): string | undefined {
  return principalOf(request)?.name
}

/** The caller's token, if it is restricted to keyspaces. */
export function scopeOf(principal: Principal | undefined): TokenRecord | undefined {
  return principal?.role === 'operator' || principal?.role === 'viewer' ? undefined : principal?.token
}

/** Whether the caller has keyspace permissions, and none of them allows writes. */
export function isReadOnly(principal: Principal | undefined): boolean {
  return scopeOf(principal)?.write.length === 0
}

/** Truncates a caller's text for a log. An operator may paste a token where its name belongs. */
export function withoutTokens(text: string, maxLength: number): string {
  const start = text.slice(0, 2 * maxLength)
  return start.replace(/synod_[\w-]{32,}|[\da-f]{64}/g, '[redacted]').slice(0, maxLength)
}
