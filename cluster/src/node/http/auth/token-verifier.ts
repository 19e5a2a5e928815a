/** A server's copy of the named tokens: verifies them, and closes their connections. */

import { hash, randomBytes } from 'node:crypto'
import type { Writable } from 'node:stream'
import type { DisabledToken, TokenRecord, TokenTable } from '@synod/actors'
import type { Principal } from '../../gateway/principal.ts'
import type { RejectedResponse } from './rejection-log.ts'

export const tokenPrefix = 'synod_'
export const tokenFormat = /^synod_[\w-]{32,200}$/

export const generateToken = (): string => `${tokenPrefix}${randomBytes(32).toString('hex')}`

/** Tokens are random, so the hash needs neither a salt nor stretching. */
export const hashToken = (token: string): string => hash('sha256', token)

export interface Rejection extends RejectedResponse {
  readonly status: 401 | 403 | 503
  readonly detail: string
}

const checkIntervalMs = 200
const maxRevoked = 256

export class TokenVerifier {
  /** [TK7] False while the copy may be arbitrarily old. */
  isConfirmed = false
  #table: TokenTable = { version: 0, tokens: [] }
  #byHash = new Map<string, TokenRecord>()
  #names: ReadonlySet<string> = new Set()
  /** Token names by hash. */
  #disabled = new Map<string, string>()
  /** The same for the latest revocations that this process has seen, so that the audit log can name the caller. */
  #revoked = new Map<string, string>()
  readonly #streams = new Map<Writable, TokenRecord>()
  #timer: NodeJS.Timeout | undefined

  get table(): TokenTable {
    return this.#table
  }

  /** Including those of disabled tokens. */
  get names(): ReadonlySet<string> {
    return this.#names
  }

  replace(table: TokenTable): void {
    const earlier = allTokens(this.#table).map(({ hash, name }) => [hash, name] as const)
    this.#byHash = new Map(table.tokens.map(token => [token.hash, token]))
    this.#disabled = new Map(table.disabled?.map(({ hash, name }) => [hash, name]))
    const revoked = earlier.filter(([hash]) => !this.#byHash.has(hash) && !this.#disabled.has(hash))
    this.#revoked = new Map([...this.#revoked, ...revoked].slice(-maxRevoked))
    this.#names = new Set(allTokens(table).map(({ name }) => name))
    this.#table = table
    this.#closeInvalid()
  }

  /** For a copy that is fetched on demand. Returns undefined if it is current; never rejects. */
  refresh(): Promise<void> | undefined {
    return undefined
  }

  verify(text: string): Principal | Rejection {
    const hash = hashToken(text)
    const token = this.#byHash.get(hash)
    if (!this.isConfirmed && token?.role !== 'metrics') {
      const detail =
        'this server cannot verify named tokens until it has reached a quorum of the cluster; try again, or use another node'
      return { status: 503, detail }
    }
    if (token === undefined) return this.#rejectionOf(hash)
    const { name, role, expiresMs = 0 } = token
    if (!hasExpired(token)) return { name, role, token }
    const detail = `token ${name} expired at ${new Date(expiresMs).toISOString()}`
    return { status: 401, detail, reason: 'expired', tokenName: name }
  }

  #rejectionOf(hash: string): Rejection {
    const tokenName = this.#disabled.get(hash)
    if (tokenName === undefined) {
      const detail = 'the token is unknown or has been revoked; see: synod token list'
      return { status: 401, detail, tokenName: this.#revoked.get(hash) }
    }
    const detail = `token ${tokenName} was restored from a backup, and is disabled; run: synod token enable ${tokenName}`
    return { status: 401, detail, reason: 'disabled', tokenName }
  }

  /** Destroys a response or an upgraded socket when its token is revoked or expires. */
  track(token: TokenRecord, stream: Writable): void {
    if (stream.destroyed) return
    this.#streams.set(stream, token)
    stream.once('close', () => this.#streams.delete(stream))
    this.#timer ??= setInterval(() => this.#check(), checkIntervalMs).unref()
  }

  #check(): void {
    this.#closeInvalid()
    if (this.#streams.size > 0) {
      void this.refresh()
      return
    }
    clearInterval(this.#timer)
    this.#timer = undefined
  }

  #closeInvalid(): void {
    for (const [stream, token] of this.#streams) {
      // A token that was registered again has a new signing key, and may have other permissions.
      if (this.#byHash.get(token.hash)?.signingKey === token.signingKey && !hasExpired(token)) continue
      this.#streams.delete(stream)
      stream.destroy()
    }
  }
}

export function hasExpired({ expiresMs }: Pick<TokenRecord, 'expiresMs'>): boolean {
  return expiresMs !== undefined && Date.now() >= expiresMs
}

export function allTokens({ tokens, disabled = [] }: Omit<TokenTable, 'version'>): readonly DisabledToken[] {
  return [...tokens, ...disabled]
}
