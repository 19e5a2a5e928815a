/** The votes for reads and writes that are worth a try, each as a keyspace of one cluster. */
import { isStrict, majority, quorums } from '@synod/actors'

export interface Combination {
  readonly keyspace: string
  /** As in `read 2, write 2`. */
  readonly name: string
  /** `strict`: no read misses a completed write. */
  readonly kind: 'strict' | 'weak' | 'log'
}

const log: Combination = { keyspace: 'kv', name: 'Paxos, to compare', kind: 'log' }

interface Votes {
  readonly read: number
  readonly write: number
}

/** Strict ones have no more votes than they need. Of weak ones, three show the range. */
function votesFor(nodes: number): Votes[] {
  const quorum = majority(nodes)
  const strict = Array.from({ length: nodes - quorum + 1 }, (_, more) => ({
    read: nodes - quorum - more + 1,
    write: quorum + more,
  }))
  return [...strict, { read: 1, write: quorum }, { read: quorum, write: 1 }, { read: 1, write: 1 }]
}

export function combinationsFor(nodes: number): Combination[] {
  const all = votesFor(nodes).map(votes => ({
    keyspace: keyspaceOf(votes),
    name: `read ${votes.read}, write ${votes.write}`,
    kind: isStrictAmong(nodes, votes) ? ('strict' as const) : ('weak' as const),
  }))
  return [log, ...all]
}

/** The `keyspaces` of a configuration. */
export function keyspacesFor(nodes: number): Readonly<Record<string, object>> {
  const registers = votesFor(nodes).map(votes => {
    const eventual = isStrictAmong(nodes, votes) ? {} : { eventual: true }
    return [keyspaceOf(votes), { replication: quorums, replicas: nodes, ...votes, ...eventual }]
  })
  return { [log.keyspace]: { shards: 1, replicas: nodes }, ...Object.fromEntries(registers) }
}

const keyspaceOf = ({ read, write }: Votes) => `read${read}-write${write}`

function isStrictAmong(nodes: number, needed: Votes): boolean {
  return isStrict({
    votes: Object.fromEntries(Array.from({ length: nodes }, (_, at) => [`n${at + 1}`, 1])),
    ...needed,
  })
}
