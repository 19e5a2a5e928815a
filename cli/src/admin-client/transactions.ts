/** The transactions of all groups, as their leaders know them. */
import type { TransactionsStatus } from '@synod/actors'
import { Failure } from '@synod/cluster/process/failure.ts'
import { answerWithinMs } from './ask-nodes.ts'
import { type FoundCluster, getJson } from './find-cluster.ts'

export type GroupTransactions =
  | TransactionsStatus
  /** A member that does not lead answers this, too. */
  | { readonly type: 'notLeader'; readonly group: string; readonly leader: string | null }

export interface Led {
  readonly group: string
  readonly leader: string | null
}

/** A leader that ends in this moment counts as none. */
export function transactionsOf(found: FoundCluster, groups: readonly Led[]): Promise<GroupTransactions[]> {
  return Promise.all(groups.map(group => ofGroup(found, group)))
}

async function ofGroup(found: FoundCluster, { group, leader }: Led): Promise<GroupTransactions> {
  const node = found.nodes.find(one => one.id === leader)
  if (node === undefined) return { type: 'notLeader', group, leader }
  try {
    const path = `${node.url}/admin/txns/${group}`
    return (await getJson(path, found.token, answerWithinMs)) as GroupTransactions
  } catch (error) {
    if (error instanceof Failure) return { type: 'notLeader', group, leader }
    throw error
  }
}
