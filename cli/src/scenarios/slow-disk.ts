import { isSlow } from '../overview/health/slow.ts'
import type { Scenario, ScenarioContext } from './scenario.ts'
import { customers, failover, findLeader, sell, until } from './steps.ts'

const delayMs = 200

export const slowDisk: Scenario = {
  name: 'slow-disk',
  title: 'Slow disk',
  question: `Each commit on {leader} (orders group) takes ${delayMs} ms longer. Does it slow down the cluster?`,
  seconds: 5,
  steps: [
    customers,
    { expected: 'The disk of {leader} (orders group) slows down', run: slowDown },
    failover,
    { expected: 'The health status names the disk of {leader}', run: awaitDiagnosis },
    { expected: 'Checkouts continue', run: context => sell(context, context.seconds) },
  ],
  healed: '{leader} is up to date',
}

async function slowDown(context: ScenarioContext): Promise<string> {
  const node = await findLeader(context)
  await context.fault({ kind: 'slow-disk', node, delayMs })
  return `commits on ${node} take ${delayMs} ms longer`
}

function awaitDiagnosis(context: ScenarioContext): Promise<string> {
  const { leader = '' } = context.cast
  return until(context, 30_000, `the disk of ${leader} was not reported as slow`, overview => {
    const { slowCause, slowReason } = overview.nodes[leader] ?? {}
    return isSlow(overview, leader) && slowCause === 'disk' ? slowReason : undefined
  })
}
