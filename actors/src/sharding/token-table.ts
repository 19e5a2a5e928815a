/** The named API tokens. The directory stores them beside the shard map, because clients receive the map. */
import type { ReadonlyStore } from '../replicated/state-machine.ts'

export interface TokenRecord {
  readonly name: string
  readonly role: 'client' | 'metrics' | 'viewer' | 'operator'
  /** Keyspaces, or `*` for all. Empty unless the role is `client`. Write permission includes read permission. */
  readonly read: readonly string[]
  readonly write: readonly string[]
  /** SHA-256 of the token, in hex. */
  readonly hash: string
  /** Signs the transaction IDs that are issued to this token. It is not disclosed to the client. */
  readonly signingKey: string
  /** Unix milliseconds. */
  readonly createdMs: number
  readonly expiresMs?: number
}

/** A token from a backup. It gets a new signing key when it is enabled. */
export type DisabledToken = Omit<TokenRecord, 'signingKey'>

export interface TokenTable {
  /** Increases with each change. 0 if no token was ever created. */
  readonly version: number
  readonly tokens: readonly TokenRecord[]
  /** A separate list, so that no reader of `tokens` can accept these. */
  readonly disabled?: readonly DisabledToken[]
}

/** Replaces the table if it still has the expected version. */
export interface TokenChange {
  readonly expected: number
  readonly table: TokenTable
}

/** Directory or node → `tokens` actor of a node. A request is answered with the version that the node then has. */
export interface TokenUpdate {
  readonly type: 'tokens'
  readonly table?: TokenTable
}

export const tokensActorType = 'tokens'
export const tokensKey = 'tokens'
export const emptyTokenTable: TokenTable = { version: 0, tokens: [] }

export function tokensOf(store: ReadonlyStore): TokenTable {
  return (store.get(tokensKey) as TokenTable | undefined) ?? emptyTokenTable
}
