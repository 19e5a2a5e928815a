/** `cluster txns`: transactions in progress, waiting or in doubt, as the leaders of the groups know them. */

import type { GroupRow } from '@synod/cluster/node/admin/admin.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import { duration } from '@synod/cluster/text/format.ts'
import { answered, askAll, problems, refuseUnknownGroup } from '../admin-client/ask-nodes.ts'
import { type GroupTransactions, transactionsOf } from '../admin-client/transactions.ts'
import { usageError } from '../program/command.ts'
import { colour, printable } from '../program/output.ts'
import { queryCommand } from '../program/query-command.ts'
import { summarize } from './groups.ts'

export const txns = queryCommand<object, readonly GroupTransactions[]>({
  examples: ['txns', 'txns orders.0', 'txns --json'],
  define: command => command.argument('[group]', 'only transactions of this group'),
  async fetch(found, _options, [group]) {
    const responses = await askAll<readonly GroupRow[]>(found, '/groups')
    if (answered(responses).length === 0) throw new Failure(problems(responses).trimEnd())
    if (group === 'directory') throw usageError('the directory group does not run transactions')
    const wanted = summarize(responses).filter(
      one => one.group === (group ?? one.group) && one.group !== 'directory',
    )
    if (group !== undefined && wanted.length === 0) await refuseUnknownGroup(found, group)
    return transactionsOf(found, wanted)
  },
  show(seen) {
    const lines = seen.flatMap(linesOf)
    return lines.length === 0 ? 'no transaction is in progress' : lines.join('\n')
  },
})

function heldBy(holders: readonly string[]): string {
  return holders.length === 0 ? '' : `, held by ${holders.join(' ')}`
}

function linesOf(group: GroupTransactions): string[] {
  if (group.type === 'notLeader') return [`${colour.bold(group.group)}  has no leader now`]
  const lines = [
    ...group.running.map(({ tx, attempt, phase, groups, votes, ranMs }) => {
      const voted = votes.length === 0 ? '' : `, voted: ${votes.join(' ')}`
      return `  ${tx}  ${phase}, attempt ${attempt}, for ${duration(ranMs)}, participants: ${groups.join(' ')}${voted}`
    }),
    ...group.waiting.map(
      ({ tx, items, holders, waitedMs }) =>
        `  ${tx}  waiting ${duration(waitedMs)} for ${items.join(' ')}${heldBy(holders)}`,
    ),
    ...group.inDoubt.map(
      ({ tx, attempt, coordinator }) => `  ${tx}  prepared, attempt ${attempt}; coordinator: ${coordinator}`,
    ),
    ...group.unfinished.map(
      ({ tx, commit, groups }) =>
        `  ${tx}  ${commit ? 'committed' : 'aborted'}; not yet notified: ${groups.join(' ')}`,
    ),
  ]
  return lines.length === 0 ? [] : [colour.bold(group.group), ...lines.map(printable)]
}
