import type { Patch } from './patches.ts'

/** The commit of a scoped token does not release its claims. With the default timeouts, this only costs throughput. */
export const unscopedClaims: Patch = {
  file: 'cluster/src/node/socket/client-socket.ts',
  pattern: String.raw`this\.#scoped\(claim\.holder\)`,
  replacement: 'claim.holder',
}
