/** A server's copy of the named tokens: verifies them, and closes their connections (../../tokens/SPEC.md). */
import { hash, randomBytes } from 'node:crypto'
import type { Writable } from 'node:stream'
import type { TokenRecord, TokenTable } from '@synod/actors'
import type { Principal } from '../../gateway/principal.ts'

export const tokenPrefix = 'synod_'
export const tokenFormat = /^synod_[\w-]{32,200}$/

export const generateToken = (): string => `${tokenPrefix}${randomBytes(32).toString('hex')}`

/** Tokens are random, so the hash needs neither a salt nor stretching. */
export const hashToken = (token: string): string => hash('sha256', token)

export interface Rejection {
  readonly status: 401 | 403 | 503
  readonly detail: string
}

const checkIntervalMs = 200

export class TokenVerifier {
  /** [TK7] False while the copy may be arbitrarily old. */
  isConfirmed = false
  #table: TokenTable = { version: 0, tokens: [] }
  #byHash = new Map<string, TokenRecord>()
  readonly #streams = new Map<Writable, TokenRecord>()
  #timer: NodeJS.Timeout | undefined

  get table(): TokenTable {
    return this.#table
  }

  replace(table: TokenTable): void {
    this.#byHash = new Map(table.tokens.map(token => [token.hash, token]))
    this.#table = table
    this.#closeInvalid()
  }

  /** For a copy that is fetched on demand. Returns undefined if it is current; never rejects. */
  refresh(): Promise<void> | undefined {
    return undefined
  }

  verify(text: string): Principal | Rejection {
    const token = this.#byHash.get(hashToken(text))
    if (!this.isConfirmed && token?.role !== 'metrics') {
      const detail =
        'this server cannot verify named tokens until it has reached a quorum of the cluster; try again, or use another node'
      return { status: 503, detail }
    }
    if (token === undefined) {
      return { status: 401, detail: 'the token is unknown or has been revoked; see: synod token list' }
    }
    const { name, role, expiresMs = 0 } = token
    return hasExpired(token)
      ? { status: 401, detail: `token ${name} expired at ${new Date(expiresMs).toISOString()}` }
      : { name, role, token }
  }

  /** [TK5] Destroys a response or an upgraded socket when its token is revoked or expires. */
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

export function hasExpired({ expiresMs }: TokenRecord): boolean {
  return expiresMs !== undefined && Date.now() >= expiresMs
}
