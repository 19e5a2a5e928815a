import { duration } from '../recording/explain.ts'
import type { Scene, Story } from './scenario.ts'
import { anotherLeads, caughtUp, customers, findLeader, startMs, until, usersGoOn } from './steps.ts'

export const diskLost: Story = {
  name: 'disk-lost',
  title: 'Disk loss',
  question: '{leader} crashes and restarts with an empty disk. Does it vote before it has recovered?',
  steps: [
    customers,
    {
      expected: '{leader} (orders group) crashes and loses its disk',
      async run(scene) {
        const leader = await findLeader(scene)
        await scene.fault({ kind: 'kill', node: leader })
        return `${scene.loseDisk(leader).toLocaleString('en')} bytes deleted`
      },
    },
    anotherLeads,
    usersGoOn,
    { expected: '{leader} restarts and detects that it lost its durable state', run: startEmpty },
    { expected: '{leader} recovers from its peers and votes again', run: recover },
  ],
  healed: 'All replicas converge',
}

async function startEmpty(scene: Scene): Promise<string> {
  const { leader = '' } = scene.cast
  await scene.fault({ kind: 'restart', node: leader })
  return until(scene, startMs, `${leader} did not detect the loss`, async ({ nodes }) => {
    if (nodes[leader]?.state !== 'ready' && nodes[leader]?.hasLostData !== true) return undefined
    const { amnesiac } = await scene.ask<{ readonly amnesiac: boolean }>(leader, '/status')
    return amnesiac ? 'it does not vote until it has recovered' : undefined
  })
}

async function recover(scene: Scene): Promise<string> {
  const { leader = '' } = scene.cast
  await caughtUp(scene, [leader])
  return `${duration(Date.now() - scene.brokenMs)} after its start`
}
