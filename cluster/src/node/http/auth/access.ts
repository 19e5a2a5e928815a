/**
 * Who may come in (node/SPEC.md, from ND8 on; docs/explanation/security-model.md). This gate judges each request and each upgrade of
 * every server: of nodes, launchers and dashboards, and of the node within an application.
 *
 * A proxy with its defaults looks exactly like a program on this machine, so the place of a caller proves nothing.
 * Every request needs a token, or the cookie for a link, except for the health checks and the demo shop.
 */

import { createHmac, timingSafeEqual } from 'node:crypto'
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http'
import { isIP } from 'node:net'
import type { Writable } from 'node:stream'
import { clusterLine } from '../../../config/command.ts'
import { type Principal, principalOf, setPrincipal } from '../../gateway/principal.ts'
import type { Log } from '../../logging/log.ts'
import { RejectionLog } from './rejection-log.ts'
import { cookieName, type Role, roleOf } from './signed-sessions.ts'
import { type Rejection, TokenVerifier, tokenPrefix } from './token-verifier.ts'

export interface Caller {
  readonly method: string
  readonly path: string
  readonly headers: IncomingHttpHeaders
}

/**
 * For whom a path is. `clients`: keys, transactions, and sending traces. `shop`: clients, and anonymous callers if the
 * shop is open. `metrics`: what Prometheus scrapes. `readers`: what clients have done. `admins`: the cluster itself.
 */
export type Audience = 'everybody' | 'shop' | 'clients' | 'metrics' | 'readers' | 'admins'

export interface AccessSettings {
  readonly admin: string
  /** The admin token of a second secret, which is accepted during a rotation. */
  readonly acceptedAdmin?: string | undefined
  /** The named tokens. A node fills the default one itself. */
  readonly tokens?: TokenVerifier | undefined
  /** Receives the entries for rejected requests. */
  readonly audit?: Log | undefined
  /** Replaces `audit`, for servers that share their counters. */
  readonly rejections?: RejectionLog | undefined
  /** The routes of the demo shop need no token. */
  readonly isShopOpen?: boolean | undefined
  /** The token of clients and readers. */
  readonly access?: string | undefined
  /** Names by which anonymous callers may reach the shop, besides addresses and the names of this machine. */
  readonly hosts?: readonly string[] | undefined
  /** `/` needs a token too, because load balancers use the application's own routes. */
  readonly isClosed?: boolean | undefined
}

export interface Denied {
  readonly status: 401 | 403
  readonly detail: string
}

/** The token that the command line and the launcher send to nodes. It is derived from the cluster's secret. */
export function adminToken(secret: string): string {
  return createHmac('sha256', secret).update('synod admin 1').digest('hex')
}

/** The built-in token for read-only administration. */
export function viewerToken(admin: string): string {
  return createHmac('sha256', admin).update('synod viewer 1').digest('hex')
}

export const isAdmin = (path: string) => path === '/admin' || path.startsWith('/admin/')

const foreign: Rejection = { status: 403, reason: 'origin', detail: 'cross-origin requests are rejected' }
const portMissing: Rejection = {
  ...foreign,
  detail: `${foreign.detail}: Origin has a port and Host has none; behind nginx, use "proxy_set_header Host $http_host"`,
}

export class Access {
  readonly isClosed: boolean
  readonly tokens: TokenVerifier
  readonly rejections: RejectionLog
  readonly #hosts: ReadonlySet<string>
  readonly #accessToken: string | undefined
  readonly #isShopOpen: boolean
  #builtIn: readonly (readonly [Buffer, Principal])[] = []
  #cookies: readonly { readonly start: string; readonly key: string }[] = []
  /** The last `Host` that was one of our own. Most clients send the same one. */
  #ownHost: string | undefined

  constructor(settings: AccessSettings) {
    const { access, hosts = [], isClosed = false, isShopOpen = false } = settings
    this.isClosed = isClosed
    this.tokens = settings.tokens ?? new TokenVerifier()
    this.rejections = settings.rejections ?? new RejectionLog(() => this.tokens.names, settings.audit)
    this.#hosts = new Set(hosts.map(nameIn))
    this.#accessToken = access
    this.#isShopOpen = isShopOpen
    this.rekey(settings)
  }

  /** Replaces the credentials that are derived from the cluster secret. */
  rekey({ admin, acceptedAdmin }: Pick<AccessSettings, 'admin' | 'acceptedAdmin'>): void {
    const keys = acceptedAdmin === undefined ? [admin] : [admin, acceptedAdmin]
    const builtIn = keys.flatMap((key): [Buffer, Principal][] => [
      [Buffer.from(key), { name: 'operator', role: 'operator' }],
      [Buffer.from(viewerToken(key)), { name: 'viewer', role: 'viewer' }],
    ])
    if (this.#accessToken !== undefined)
      builtIn.push([Buffer.from(this.#accessToken), { name: 'access', role: 'client' }])
    this.#builtIn = builtIn
    this.#cookies = keys.map(key => ({ start: `${cookieName(key)}=`, key }))
  }

  /** Undefined if the caller is admitted. Records who it is, for `principalOf`. */
  check(caller: Caller, pathAudience: Audience): Rejection | undefined {
    if (pathAudience === 'everybody') return undefined
    const audience = pathAudience === 'shop' ? 'clients' : pathAudience
    if (this.#isForeign(caller)) return lacksPort(caller) ? portMissing : foreign
    const principal = this.#authenticate(caller)
    if (principal !== undefined) {
      // A named token never falls back to anonymous access.
      if ('status' in principal) return principal
      setPrincipal(caller.headers, principal)
      if (principal.token !== undefined) return denyNamed(principal, caller, audience)
      // A browser sends its cookie whoever asks, and names the origin of each request that changes something.
      if (principal.name === 'session' && !isRead(caller.method) && caller.headers.origin === undefined)
        return foreign
    }
    const role = principal?.role
    if (role === 'operator') return undefined
    if (role === 'client' && audience !== 'admins') return undefined
    if (pathAudience === 'shop' && this.#isShopOpen) {
      const denied = this.#denyAnonymous(caller)
      if (denied === undefined || role === undefined) return denied
    }
    if (role === 'viewer') return changes(caller, audience) ? mayOnlyLook() : undefined
    return unauthenticated(caller)
  }

  /** If it returns a promise, `check` must wait for it. */
  prepare({ headers }: Pick<Caller, 'headers'>): Promise<void> | undefined {
    return headers.authorization?.includes(tokenPrefix) ? this.tokens.refresh() : undefined
  }

  /** Closes the response or socket of an admitted request when its token becomes invalid. */
  track(request: IncomingMessage, stream: Writable): void {
    const token = principalOf(request)?.token
    if (token === undefined) return
    const revokesItself = request.method === 'DELETE' && request.url === `/admin/tokens/${token.name}`
    if (!revokesItself) this.tokens.track(token, stream)
  }

  /** Of a caller that was let in. */
  role(caller: Caller): Role {
    const principal = this.#authenticate(caller)
    return principal !== undefined && ('status' in principal || principal.role === 'viewer')
      ? 'viewer'
      : 'operator'
  }

  #denyAnonymous(caller: Caller): Rejection | undefined {
    const { host } = caller.headers
    if (host === undefined || host === this.#ownHost) return undefined
    // Somebody may have pointed a name at this machine, so that a page of theirs can read it (DNS rebinding).
    if (this.#isOwn(host)) {
      this.#ownHost = host
      return undefined
    }
    const name = nameIn(host).slice(0, 100)
    return {
      status: 403,
      reason: 'origin',
      detail: `this server is not known as ${name}: add the name to its configuration, access: { hosts: [${name}] }, or send a bearer token in the Authorization header`,
    }
  }

  #isOwn(host: string): boolean {
    const name = nameIn(host)
    // Nobody can register a name without a dot (`localhost`, `n1`), and an address needs no name.
    const isUnregistered = !name.includes('.') || name.endsWith('.localhost')
    return isUnregistered || isIP(name) !== 0 || this.#hosts.has(name)
  }

  #isForeign({ headers, method }: Caller): boolean {
    const { origin, host, upgrade, 'sec-fetch-site': site } = headers
    // The browser knows best: a proxy may have put another name into `Host`.
    if (site === 'same-origin') return false
    if (site === 'cross-site' && headers['sec-fetch-mode'] !== 'navigate') return true
    if (origin === undefined || (isRead(method) && upgrade === undefined)) return false
    const own = origin.replace(/^https?:\/\//, '')
    return own !== host && !this.#hosts.has(nameIn(own))
  }

  #authenticate({ headers: { authorization, cookie } }: Caller): Principal | Rejection | undefined {
    if (authorization !== undefined) {
      const text = authorization.replace(bearerScheme, '')
      const shown = Buffer.from(text)
      const builtIn = this.#builtIn.find(([token]) => isSame(token, shown))
      if (builtIn !== undefined) return builtIn[1]
      if (text.startsWith(tokenPrefix)) return this.tokens.verify(text)
      // Credentials of other schemes, such as Basic, are meant for a proxy.
      if (text !== authorization) return undefined
    }
    if (cookie === undefined) return undefined
    for (const { start, key } of this.#cookies) {
      const own = cookie.split(/; */).find(part => part.startsWith(start))
      const role = own === undefined ? undefined : roleOf(key, 'cookie', own.slice(start.length), Date.now())
      if (role !== undefined) return { name: 'session', role }
    }
    return undefined
  }
}

/** Keyspace permissions are checked when the request has been parsed (../../gateway/node.ts). */
function denyNamed({ name, role }: Principal, caller: Caller, audience: Audience): Denied | undefined {
  const isChange = changes(caller, audience)
  const minRole =
    audience === 'clients' ? 'client' : isChange ? 'operator' : audience === 'metrics' ? 'metrics' : 'viewer'
  if (role === minRole || role === 'operator' || (role === 'viewer' && !isChange)) return undefined
  const required = minRole === 'client' ? 'keyspace permissions' : `the ${minRole} role`
  return { status: 403, detail: `token ${name} has the ${role} role, and this request requires ${required}` }
}

/** The name of an authentication scheme is case-insensitive (RFC 9110 §11.1). */
const bearerScheme = /^bearer +/i

/** A proxy that drops the port cannot be told from a page on another port of the same host, so both are rejected. */
function lacksPort({ headers: { origin = '', host = '' } }: Caller): boolean {
  return /^https?:\/\/(.+):\d+$/.exec(origin)?.[1] === host
}

const isSame = (one: Buffer, other: Buffer) => one.length === other.length && timingSafeEqual(one, other)

export const isRead = (method: string) => method === 'GET' || method === 'HEAD' || method === 'OPTIONS'

/** The socket of clients takes writes, too. */
function changes({ method, headers }: Caller, audience: Audience): boolean {
  return !isRead(method) || (audience === 'clients' && headers.upgrade !== undefined)
}

/** `n1` in `N1.:8001`, and `::1` in `[::1]:8001`. */
function nameIn(host: string): string {
  const name = host.replace(/:\d*$/, '').replace(/^\[|\]$/g, '')
  return name.toLowerCase().replace(/\.$/, '')
}

/** It names no path of this machine, because anyone can read it. */
const needsToken =
  'this request needs a valid token, in the header "Authorization: Bearer TOKEN"; a local cluster has one in the file ' +
  `operator-token of its data folder, and this prints one on any server's machine: ${clusterLine('token', '--role', 'operator', '--url', 'PORT')}`

function unauthenticated({ headers }: Caller): Rejection {
  const reason = bearerScheme.test(headers.authorization ?? '') ? 'invalid' : 'missing'
  return { status: 401, reason, detail: needsToken }
}

function mayOnlyLook(): Denied {
  const operator = clusterLine('link', '--role', 'operator')
  return {
    status: 403,
    detail: `the viewer role is read-only; get an operator token or sign-in link: ${operator}`,
  }
}
