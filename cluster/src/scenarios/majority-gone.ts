/** The one story in which nothing can be sold: without a majority, waiting is the right answer. */

import { duration } from '../recording/explain.ts'
import { listed } from '../text/format.ts'
import { type Scene, type Story, Unexpected } from './scenario.ts'
import { customers, findLeader, ordersIn, sell } from './steps.ts'

export const majorityGone: Story = {
  name: 'majority-gone',
  title: 'Quorum loss',
  question: '{leader} is left without a majority. Does it acknowledge a sale that is not replicated?',
  steps: [
    customers,
    { expected: '{leader} (orders group) loses its majority', run: pauseMajority },
    { expected: 'No checkout succeeds', run: standstill },
    {
      expected: 'The nodes resume, and checkouts succeed again',
      async run(scene) {
        await scene.undo()
        return sell(scene)
      },
    },
  ],
  healed: 'All replicas converge',
}

async function pauseMajority(scene: Scene): Promise<string> {
  const leader = await findLeader(scene)
  const { members } = ordersIn(await scene.look())[1]
  const followers = members.filter(node => node !== leader)
  // With the leader, the followers that stay are one too few.
  const gone = followers.slice(Math.floor(members.length / 2) - 1)
  for (const node of gone) await scene.fault({ kind: 'pause', node })
  return `${listed(gone)} are paused`
}

const quietMs = 1_000
const mostMs = 10_000

/** Answers that were on their way may still arrive, so it waits for a whole second without any. */
async function standstill(scene: Scene): Promise<string> {
  const begin = Date.now()
  let [paid, since] = [scene.paid, begin]
  while (Date.now() - since < quietMs) {
    await scene.pause(50)
    if (scene.paid === paid) continue
    ;[paid, since] = [scene.paid, Date.now()]
    if (since - begin > mostMs) throw new Unexpected(`orders were still paid after ${duration(mostMs)}`)
  }
  return `no order was paid for ${duration(quietMs)}`
}
