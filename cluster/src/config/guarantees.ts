/** The guarantees that `synod promises` prints. */
import { quorums, replications } from '@synod/actors'

export interface GuaranteeRow {
  /** The subject. A replication protocol is written as in a configuration. */
  readonly about: string
  readonly promise: string
  readonly status: 'built'
}

const quorumGuarantee =
  'single keys, linearizable if read and write quorums overlap; leaderless, so no failover pause'
const eventualGuarantee = 'with smaller quorums, reads may be stale, and report a staleness bound'

const commonGuarantees = {
  transactions: 'atomic across all keys, and strictly serializable: equivalent to running one at a time',
  waiting: 'deadlock-free: the oldest transaction has priority; bounded adds do not block each other',
  keys: 'spread evenly over the groups; keys with the same prefix are stored together',
}

export function guarantees(): GuaranteeRow[] {
  const logs = Object.values(replications).map(({ name, promise }) => [choice(name), promise] as const)
  const registers = [
    [choice(quorums), quorumGuarantee],
    [`${choice(quorums)}, eventual: true`, eventualGuarantee],
  ] as const
  return [...logs, ...registers, ...Object.entries(commonGuarantees)].map(([about, promise]) => ({
    about,
    promise,
    status: 'built',
  }))
}

const choice = (name: string): string => `replication: ${name}`
