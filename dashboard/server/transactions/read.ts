/** Asks the nodes about transactions: sessions know the open ones, leaders their phases, recordings those that ended. */
import {
  answered,
  askAll,
  type FoundRequest,
  type GroupTransactions,
  isRead,
  type Led,
  transactionsOf,
} from '@synod/cli'
import type { Cluster } from '../cluster/cluster.ts'
import type { Requests } from '../requests/requests.ts'
import type { Sources } from '../views/view.ts'
import { type Logged, loggedIn } from './logged.ts'
import { newestFirst } from './paging.ts'

/** A transaction whose client has no answer yet, as the session of its node knows it. */
export interface Open {
  readonly tx: string
  /** The coordinator first. */
  readonly groups: readonly string[]
  readonly keys: readonly string[]
  readonly phase: string
  readonly target: string | null
  readonly sends: number
  readonly ageMs: number
}

export interface TransactionsNow {
  /** By the clock of this process. */
  readonly atMs: number
  readonly groups: readonly Led[]
  readonly open: readonly Open[]
  readonly leaders: readonly GroupTransactions[]
  readonly ended: readonly FoundRequest[]
  readonly logged: ReadonlyMap<string, Logged>
  readonly silent: readonly string[]
  /** How many were asked. */
  readonly nodes: number
}

interface Session {
  readonly atMs: number
  readonly state: {
    readonly oldest: readonly (Omit<Open, 'ageMs'> & { kind: string; beganAt: number })[]
  } | null
}

/** Reads are among them. */
const maxRequests = 250
const endedWithinMs = 300_000

export async function readTransactions(
  { cluster, requests }: Sources,
  withEnded: boolean,
): Promise<TransactionsNow> {
  const atMs = Date.now()
  const [found, groups] = await Promise.all([cluster.running(), ledGroups(cluster)])
  const [sessions, leaders, { ended, logged }] = await Promise.all([
    askAll<Session>(found, '/inspect/session/main?rows=false'),
    transactionsOf(found, groups),
    // In this order: the log has all that ended before it was read.
    withEnded
      ? endedUntil(requests, atMs).then(async ended => ({ ended, logged: await loggedIn(found, groups) }))
      : { ended: [], logged: new Map() },
  ])
  return {
    atMs,
    groups,
    open: answered(sessions).flatMap(({ answer }) => openIn(answer)),
    leaders,
    ended,
    logged,
    nodes: found.nodes.length,
    silent: sessions.flatMap(one => ('problem' in one ? [one.id] : [])),
  }
}

/** The newest first. */
export async function endedUntil(requests: Requests, atMs: number): Promise<FoundRequest[]> {
  const time = { fromMs: atMs - endedWithinMs, toMs: atMs }
  const found = await requests.find({ ...time, order: 'newest', limit: maxRequests })
  const changes = found.requests.filter(one => !isRead(one))
  return changes.sort(newestFirst)
}

/** The directory takes no transactions. */
async function ledGroups(cluster: Cluster): Promise<Led[]> {
  const groups = Object.entries((await cluster.overview()).groups)
  return groups.flatMap(([group, { leader = null }]) => (group === 'directory' ? [] : [{ group, leader }]))
}

function openIn({ atMs, state }: Session): Open[] {
  const submits = state?.oldest.filter(({ kind }) => kind === 'submit') ?? []
  return submits.map(({ beganAt, ...call }) => ({ ...call, ageMs: atMs - beganAt }))
}
