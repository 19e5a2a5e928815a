import { isSlow } from '../overview/health/slow.ts'
import type { Scene, Story } from './scenario.ts'
import { anotherLeads, customers, findLeader, sell, until } from './steps.ts'

const delayMs = 200

export const slowDisk: Story = {
  name: 'slow-disk',
  title: 'Slow disk',
  question: `Each commit on {leader} (orders group) takes ${delayMs} ms longer. Does it slow down the cluster?`,
  seconds: 5,
  steps: [
    customers,
    { expected: 'The disk of {leader} (orders group) slows down', run: slowDown },
    anotherLeads,
    { expected: 'The health status names the disk of {leader}', run: awaitDiagnosis },
    { expected: 'Checkouts continue', run: scene => sell(scene, scene.seconds) },
  ],
  healed: '{leader} is up to date',
}

async function slowDown(scene: Scene): Promise<string> {
  const node = await findLeader(scene)
  await scene.fault({ kind: 'slow-disk', node, delayMs })
  return `commits on ${node} take ${delayMs} ms longer`
}

function awaitDiagnosis(scene: Scene): Promise<string> {
  const { leader = '' } = scene.cast
  return until(scene, 30_000, `the disk of ${leader} was not reported as slow`, overview => {
    const { slowCause, slowReason } = overview.nodes[leader] ?? {}
    return isSlow(overview, leader) && slowCause === 'disk' ? slowReason : undefined
  })
}
