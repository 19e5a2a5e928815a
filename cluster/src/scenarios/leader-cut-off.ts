/** Stories in which the leader runs on, but does not hear the others. */
import type { GroupRow } from '../node/admin/admin.ts'
import type { Scene, Story, StoryStep } from './scenario.ts'
import { anotherLeads, customers, electionMs, findLeader, others, until, usersGoOn } from './steps.ts'

/** Nobody can tell it, so it has to notice that no majority answers. */
const givesUp: StoryStep = {
  expected: '{leader} steps down automatically',
  async run(scene: Scene) {
    const { leader = '' } = scene.cast
    return until(scene, electionMs, `${leader} still claimed leadership`, async () => {
      const rows = await scene.ask<readonly GroupRow[]>(leader, '/groups')
      return rows.some(row => 'role' in row && row.role === 'leader')
        ? undefined
        : `${leader} no longer leads any group`
    })
  },
}

export const leaderCutOff: Story = {
  name: 'leader-cut-off',
  title: 'Partitioned leader',
  question: '{leader} keeps running, but is isolated from its peers. Can a split brain sell anything twice?',
  steps: [
    customers,
    {
      expected: '{leader} (orders group) is isolated',
      async run(scene) {
        const leader = await findLeader(scene)
        await scene.fault({ kind: 'partition', sides: [[leader], others(scene)] })
        return `all messages between ${leader} and its peers are dropped`
      },
    },
    anotherLeads,
    givesUp,
    usersGoOn,
  ],
  healed: '{leader} rejoins as a follower and catches up',
}

export const oneWayDeaf: Story = {
  name: 'one-way-deaf',
  title: 'One-way partition',
  question: '{leader} can send messages, but receives none. Do its peers elect a new leader?',
  steps: [
    customers,
    {
      expected: '{leader} (orders group) stops receiving messages',
      async run(scene) {
        const leader = await findLeader(scene)
        await scene.fault({ kind: 'partition', sides: [others(scene), [leader]], oneWay: true })
        return `messages to ${leader} are lost, messages from it arrive`
      },
    },
    anotherLeads,
    givesUp,
    usersGoOn,
  ],
  healed: '{leader} receives messages again and catches up',
}
