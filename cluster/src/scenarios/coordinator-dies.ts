/** The leader of the orders coordinates each checkout. The group of the goods has voted, and cannot decide alone. */
import type { Overview } from '../overview/overview.ts'
import { duration } from '../recording/explain.ts'
import { counted } from '../text/format.ts'
import type { Scene, Story } from './scenario.ts'
import {
  anotherLeads,
  customers,
  electionMs,
  findLeader,
  ordersIn,
  transactionsIn,
  until,
  usersGoOn,
} from './steps.ts'

export const coordinatorDies: Story = {
  name: 'coordinator-dies',
  title: 'Coordinator crash after prepare',
  question: '{leader} requests votes and crashes before it decides. Is anything sold without payment?',
  steps: [
    customers,
    { expected: '{leader} coordinates checkouts and crashes at the next vote', run: dieAtVote },
    { expected: 'Stock and credit stay reserved while transactions are in doubt', run: waitInDoubt },
    anotherLeads,
    { expected: 'The new leader resolves the transactions of {leader}', run: settle },
    usersGoOn,
  ],
  healed: '{leader} restarts with its durable state',
}

async function dieAtVote(scene: Scene): Promise<string> {
  const node = await findLeader(scene)
  const [group] = ordersIn(await scene.look())
  await scene.fault({ kind: 'crash', node, messageType: 'vote', when: 'before', group })
  scene.brokenMs = await until(scene, electionMs, `${node} did not crash`, ({ atMs, nodes }) => {
    const now = nodes[node]
    return now?.state === 'killed' ? (now.sinceMs ?? atMs) : undefined
  })
  return `${node} crashed before it handled the vote`
}

async function waitInDoubt(scene: Scene): Promise<string> {
  return until(scene, electionMs, 'there was no in-doubt transaction and no leader', async overview => {
    scene.followed = await inDoubt(scene, overview)
    if (scene.followed.length > 0) return `${counted(scene.followed.length, 'transaction')} in doubt`
    const { leader } = ordersIn(overview)[1]
    const isLed = leader !== undefined && leader !== scene.cast.leader
    return isLed ? `${leader} has already decided` : undefined
  })
}

async function settle(scene: Scene): Promise<string> {
  const { followed } = scene
  return until(scene, electionMs, 'transactions were in doubt', async overview => {
    const open = new Set(await inDoubt(scene, overview))
    const left = followed.filter(transaction => open.has(transaction)).length
    scene.say(`${followed.length - left} of ${followed.length} decided`)
    return left > 0
      ? undefined
      : `no transactions in doubt ${duration(overview.atMs - scene.brokenMs)} after the crash`
  })
}

/** The transactions for whose decision other groups wait. */
async function inDoubt(scene: Scene, overview: Overview): Promise<string[]> {
  const [orders] = ordersIn(overview)
  return (await transactionsIn(scene, overview)).flatMap(group =>
    group.inDoubt.filter(({ coordinator }) => coordinator === orders).map(({ tx }) => tx),
  )
}
