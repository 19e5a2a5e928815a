/** Scenarios in which the leader keeps running, but receives no messages. */
import type { GroupRow } from '@synod/cluster/node/admin/admin.ts'
import type { Scenario, ScenarioContext, ScenarioStep } from './scenario.ts'
import { checkoutsContinue, customers, electionMs, failover, findLeader, others, until } from './steps.ts'

/** No peer can notify the leader, so it must detect the loss of its majority. */
const stepsDown: ScenarioStep = {
  expected: '{leader} steps down automatically',
  async run(context: ScenarioContext) {
    const { leader = '' } = context.cast
    return until(context, electionMs, `${leader} still claimed leadership`, async () => {
      const rows = await context.ask<readonly GroupRow[]>(leader, '/groups')
      return rows.some(row => 'role' in row && row.role === 'leader')
        ? undefined
        : `${leader} no longer leads any group`
    })
  },
}

export const leaderCutOff: Scenario = {
  name: 'leader-cut-off',
  title: 'Partitioned leader',
  question: '{leader} keeps running, but is isolated from its peers. Can a split brain sell anything twice?',
  steps: [
    customers,
    {
      expected: '{leader} (orders group) is isolated',
      async run(context) {
        const leader = await findLeader(context)
        await context.fault({ kind: 'partition', sides: [[leader], others(context)] })
        return `all messages between ${leader} and its peers are dropped`
      },
    },
    failover,
    stepsDown,
    checkoutsContinue,
  ],
  healed: '{leader} rejoins as a follower and catches up',
}

export const oneWayDeaf: Scenario = {
  name: 'one-way-deaf',
  title: 'One-way partition',
  question: '{leader} can send messages, but receives none. Do its peers elect a new leader?',
  steps: [
    customers,
    {
      expected: '{leader} (orders group) stops receiving messages',
      async run(context) {
        const leader = await findLeader(context)
        await context.fault({ kind: 'partition', sides: [others(context), [leader]], oneWay: true })
        return `messages to ${leader} are lost, messages from it arrive`
      },
    },
    failover,
    stepsDown,
    checkoutsContinue,
  ],
  healed: '{leader} receives messages again and catches up',
}
