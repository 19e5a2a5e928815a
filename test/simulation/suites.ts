/** All suites, by name. */

import { paxos } from './logs/paxos.ts'
import { vr } from './logs/vr.ts'
import type { Suite } from './suite.ts'
import { cuts } from './suites/cuts.ts'
import { elastic } from './suites/elastic.ts'
import { followerReads } from './suites/follower-reads.ts'
import { ledger } from './suites/ledger.ts'
import { members, vrMembers } from './suites/members.ts'
import { moves } from './suites/moves.ts'
import { readReplicas } from './suites/read-replicas.ts'
import { registers } from './suites/registers.ts'
import { shop } from './suites/shop.ts'
import { slowLinks } from './suites/slow-links.ts'
import { smallDisks } from './suites/small-disks.ts'
import { transactions } from './suites/transactions.ts'
import { twoLogs } from './suites/two-logs.ts'

export const suites: readonly Suite[] = [
  ledger,
  paxos,
  members,
  vr,
  vrMembers,
  transactions,
  elastic,
  moves,
  readReplicas,
  followerReads,
  smallDisks,
  twoLogs,
  cuts,
  shop,
  registers,
  slowLinks,
]

export function suiteNamed(name: string): Suite | undefined {
  return suites.find(suite => suite.name === name)
}
