/** Access checks of release 0.1.0 (`f3f364cc`), as wrappers over `Access`. */
import { Access, type Caller, type Denied } from '../auth/access.ts'

/** @deprecated Use `AccessSettings`. */
export interface Tokens {
  readonly access: string | undefined
  readonly admin: string
}

/**
 * Returns a check that applies the rules of `/admin` to every path. Local callers also need a token.
 * @deprecated Use `new Access({ admin }).deny(caller, 'admins')`.
 */
export function adminsOnly(adminToken: string): (caller: Caller) => Denied | undefined {
  const access = new Access({ admin: adminToken })
  return caller => access.deny(caller, 'admins')
}

/**
 * Returns undefined if the caller may read traces. Local callers also need a token.
 * @deprecated Use `new Access(tokens).deny(caller, 'readers')`.
 */
export function denyTraces(caller: Caller, tokens: Tokens): Denied | undefined {
  return new Access(tokens).deny(caller, 'readers')
}
