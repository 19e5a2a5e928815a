/** Asks the nodes about transactions: sessions know the open ones, and leaders their phases. */
import { answered, askAll, type GroupTransactions, type Led, transactionsOf } from '@synod/cli'
import type { Cluster } from '../cluster/cluster.ts'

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

export type LeaderTransactions = Extract<GroupTransactions, { type: 'transactions' }>

export interface TransactionsNow {
  /** By the clock of this process. */
  readonly atMs: number
  readonly groups: readonly Led[]
  readonly open: readonly Open[]
  /** Without the nodes that are no longer the leader of their group. */
  readonly leaders: readonly LeaderTransactions[]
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

export async function readTransactions(cluster: Cluster): Promise<TransactionsNow> {
  const atMs = Date.now()
  const [found, groups] = await Promise.all([cluster.running(), ledGroups(cluster)])
  const [sessions, leaders] = await Promise.all([
    askAll<Session>(found, '/inspect/session/main?rows=false'),
    transactionsOf(found, groups),
  ])
  return {
    atMs,
    groups,
    open: answered(sessions).flatMap(({ answer }) => openIn(answer)),
    leaders: leaders.filter(one => one.type === 'transactions'),
    nodes: found.nodes.length,
    silent: sessions.flatMap(one => ('problem' in one ? [one.id] : [])),
  }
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
