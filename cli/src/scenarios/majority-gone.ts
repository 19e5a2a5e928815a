/** Quorum loss: the only scenario in which checkouts must stop. */

import { listed, preciseDuration } from '@synod/cluster/text/format.ts'
import { type Scenario, type ScenarioContext, Unexpected } from './scenario.ts'
import { customers, findLeader, ordersIn, sell } from './steps.ts'

export const majorityGone: Scenario = {
  name: 'majority-gone',
  title: 'Quorum loss',
  question: '{leader} is left without a majority. Does it acknowledge a sale that is not replicated?',
  steps: [
    customers,
    { expected: '{leader} (orders group) loses its majority', run: pauseMajority },
    { expected: 'No checkout succeeds', run: awaitStall },
    {
      expected: 'The nodes resume, and checkouts succeed again',
      async run(context) {
        await context.undo()
        return sell(context)
      },
    },
  ],
  healed: 'All replicas converge',
}

async function pauseMajority(context: ScenarioContext): Promise<string> {
  const leader = await findLeader(context)
  const { members } = ordersIn(await context.look())[1]
  const followers = members.filter(node => node !== leader)
  // The leader and the remaining followers are one short of a majority.
  const gone = followers.slice(Math.floor(members.length / 2) - 1)
  for (const node of gone) await context.fault({ kind: 'pause', node })
  return `${listed(gone)} are paused`
}

const quietMs = 1_000
const timeoutMs = 10_000

/** Waits for a whole second without a payment, because responses may still be in flight. */
async function awaitStall(context: ScenarioContext): Promise<string> {
  const startedMs = Date.now()
  let [paid, since] = [context.paid, startedMs]
  while (Date.now() - since < quietMs) {
    await context.pause(50)
    if (context.paid === paid) continue
    ;[paid, since] = [context.paid, Date.now()]
    if (since - startedMs > timeoutMs)
      throw new Unexpected(`orders were still paid after ${preciseDuration(timeoutMs)}`)
  }
  return `no order was paid for ${preciseDuration(quietMs)}`
}
