import type { Scenario } from './scenario.ts'
import { checkoutsContinue, customers, failover, findLeader } from './steps.ts'

export const leaderDies: Scenario = {
  name: 'leader-dies',
  title: 'Leader crash',
  question: '{leader} (orders group) is killed under load. Which node takes over, and is anything lost?',
  steps: [
    customers,
    {
      expected: '{leader} (orders group) is killed',
      async run(context) {
        const leader = await findLeader(context)
        await context.fault({ kind: 'kill', node: leader })
        return `${leader} is down`
      },
    },
    failover,
    checkoutsContinue,
  ],
  healed: '{leader} restarts with its durable state',
}
