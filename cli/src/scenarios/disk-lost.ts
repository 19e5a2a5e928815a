import { preciseDuration } from '@synod/cluster/text/format.ts'
import type { Scenario, ScenarioContext } from './scenario.ts'
import { caughtUp, checkoutsContinue, customers, failover, findLeader, startMs, until } from './steps.ts'

export const diskLost: Scenario = {
  name: 'disk-lost',
  title: 'Disk loss',
  question: '{leader} crashes and restarts with an empty disk. Does it vote before it has recovered?',
  steps: [
    customers,
    {
      expected: '{leader} (orders group) crashes and loses its disk',
      async run(context) {
        const leader = await findLeader(context)
        await context.fault({ kind: 'kill', node: leader })
        return `${context.loseDisk(leader).toLocaleString('en')} bytes deleted`
      },
    },
    failover,
    checkoutsContinue,
    { expected: '{leader} restarts and detects that it lost its durable state', run: startEmpty },
    { expected: '{leader} recovers from its peers and votes again', run: recover },
  ],
  healed: 'All replicas converge',
}

async function startEmpty(context: ScenarioContext): Promise<string> {
  const { leader = '' } = context.cast
  await context.fault({ kind: 'restart', node: leader })
  return until(context, startMs, `${leader} did not detect the loss`, async ({ nodes }) => {
    if (nodes[leader]?.state !== 'ready' && nodes[leader]?.hasLostData !== true) return undefined
    const { amnesiac } = await context.ask<{ readonly amnesiac: boolean }>(leader, '/status')
    return amnesiac ? 'it does not vote until it has recovered' : undefined
  })
}

async function recover(context: ScenarioContext): Promise<string> {
  const { leader = '' } = context.cast
  await caughtUp(context, [leader])
  return `${preciseDuration(Date.now() - context.brokenMs)} after its start`
}
