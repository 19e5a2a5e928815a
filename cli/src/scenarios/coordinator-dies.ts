/** The orders leader coordinates each checkout. If it crashes, a participant that has voted cannot decide alone. */

import { counted, preciseDuration } from '@synod/cluster/text/format.ts'
import type { Overview } from '../overview/overview.ts'
import type { Scenario, ScenarioContext } from './scenario.ts'
import {
  checkoutsContinue,
  customers,
  electionMs,
  failover,
  findLeader,
  ordersIn,
  transactionsIn,
  until,
} from './steps.ts'

export const coordinatorDies: Scenario = {
  name: 'coordinator-dies',
  title: 'Coordinator crash after prepare',
  question: '{leader} requests votes and crashes before it decides. Is anything sold without payment?',
  steps: [
    customers,
    { expected: '{leader} coordinates checkouts and crashes at the next vote', run: crashAtVote },
    { expected: 'The participants report their transactions in doubt', run: waitInDoubt },
    failover,
    { expected: 'Each of these transactions is decided', run: awaitDecisions },
    checkoutsContinue,
  ],
  healed: '{leader} restarts with its durable state',
}

async function crashAtVote(context: ScenarioContext): Promise<string> {
  const node = await findLeader(context)
  const [group] = ordersIn(await context.look())
  await context.fault({ kind: 'crash', node, messageType: 'vote', when: 'before', group })
  context.brokenMs = await until(context, electionMs, `${node} did not crash`, ({ atMs, nodes }) => {
    const now = nodes[node]
    return now?.state === 'killed' ? (now.sinceMs ?? atMs) : undefined
  })
  return `${node} crashed before it handled the vote`
}

async function waitInDoubt(context: ScenarioContext): Promise<string> {
  return until(context, electionMs, 'there was no in-doubt transaction and no leader', async overview => {
    context.followed = await inDoubt(context, overview)
    if (context.followed.length > 0)
      return `${counted(context.followed.length, 'transaction')} in doubt, with stock or credit reserved`
    const { leader } = ordersIn(overview)[1]
    const isLed = leader !== undefined && leader !== context.cast.leader
    return isLed ? `none was seen before ${leader} took over` : undefined
  })
}

async function awaitDecisions(context: ScenarioContext): Promise<string> {
  const { followed } = context
  if (followed.length === 0) return 'none was seen in doubt'
  return until(context, electionMs, 'transactions were in doubt', async overview => {
    // A group without a ready leader reports nothing, although its transactions may be in doubt.
    const { groups, nodes } = overview
    if (Object.values(groups).some(({ leader = '' }) => nodes[leader]?.state !== 'ready')) return undefined
    const open = new Set(await inDoubt(context, overview))
    const left = followed.filter(transaction => open.has(transaction)).length
    context.say(`${followed.length - left} of ${followed.length} decided`)
    return left > 0
      ? undefined
      : `${counted(followed.length, 'transaction')} decided within ${preciseDuration(Date.now() - context.brokenMs)} of the crash`
  })
}

/** The transactions for whose decision other groups wait. */
async function inDoubt(context: ScenarioContext, overview: Overview): Promise<string[]> {
  const [orders] = ordersIn(overview)
  return (await transactionsIn(context, overview)).flatMap(group =>
    group.inDoubt.filter(({ coordinator }) => coordinator === orders).map(({ tx }) => tx),
  )
}
