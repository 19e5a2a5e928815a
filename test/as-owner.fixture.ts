/** HTTP requests and clients with the token that the commands of this user find by themselves. */
import { tokenOf } from '../cli/src/admin-client/find-cluster.ts'
import { type Client, type ConnectOptions, connect } from '../cluster/src/client/index.ts'

/** The token of the first of these servers that is running. */
export function ownerToken(...urls: readonly string[]): string | undefined {
  return urls.map(url => tokenOf(url)).find(Boolean)
}

/** Empty if no server is running there. */
export function ownerHeaders(url: string): Record<string, string> {
  const token = ownerToken(url)
  return token === undefined ? {} : { Authorization: `Bearer ${token}` }
}

/** For a request that is written to a socket. Its start line must be complete. */
export function withOwnerToken(url: string, request: string): string {
  return request.replace('\r\n', `\r\nAuthorization: Bearer ${ownerToken(url)}\r\n`)
}

/** As `fetch`. A request with its own `Authorization` header keeps it. */
export function asOwner(url: string | URL, init: RequestInit = {}): Promise<Response> {
  const headers = new Headers(ownerHeaders(String(url)))
  for (const [name, value] of new Headers(init.headers)) headers.set(name, value)
  return fetch(url, { ...init, headers })
}

/** As `connect` of `synod/client`. One of the nodes must be running. */
export function connectAsOwner(urls: readonly string[], options: ConnectOptions = {}): Client {
  return connect(urls, { token: ownerToken(...urls), ...options })
}
