/** Two nodes join and are drained again. No fault is injected. */
import { listed, preciseDuration } from '@synod/cluster/text/format.ts'
import type { Scenario, ScenarioContext } from './scenario.ts'
import { customers, startMs, until } from './steps.ts'

export const grow: Scenario = {
  name: 'grow',
  title: 'Scaling out and in',
  question: 'Two nodes join under load, receive replicas and are drained again. Do checkouts stall?',
  steps: [
    customers,
    {
      expected: 'Two more nodes join',
      run: context =>
        selling(context, async () => {
          context.cast.first = await context.join()
          context.cast.second = await context.join()
          return listed(addedNodes(context))
        }),
    },
    {
      expected: '{first} and {second} receive replicas',
      run: context => selling(context, () => awaitReplicas(context)),
    },
    {
      expected: '{first} and {second} are drained',
      run: context =>
        selling(context, async () => {
          await context.leave(addedNodes(context))
          return 'they host no replicas'
        }),
    },
  ],
  healed: 'All replicas converge',
}

function addedNodes({ cast: { first = '', second = '' } }: ScenarioContext): readonly string[] {
  return [first, second]
}

interface Plan {
  readonly next: object | null
  readonly isQuiet: boolean
}

function awaitReplicas(context: ScenarioContext): Promise<string> {
  return until(context, startMs, 'no replicas moved', async ({ groups, progress = '' }) => {
    context.say(progress)
    const parts = addedNodes(context).map(node => {
      const own = Object.entries(groups).filter(([, { members }]) => members.includes(node))
      return { node, own: own.map(([group]) => group) }
    })
    if (parts.some(({ own }) => own.length === 0)) return undefined
    const { next, isQuiet } = await context.ask<Plan>(context.nodes[0] ?? '', '/plan')
    if (next !== null || !isQuiet) return undefined
    return parts.map(({ node, own }) => `${node} hosts ${listed(own)}`).join(', ')
  })
}

const pollMs = 10

/** Adds how many orders were paid meanwhile, and the longest time without any. */
async function selling(context: ScenarioContext, act: () => Promise<string>): Promise<string> {
  const before = context.paid
  let [paid, sinceMs, longestMs] = [before, performance.now(), 0]
  const timer = setInterval(() => {
    const nowMs = performance.now()
    longestMs = Math.max(longestMs, nowMs - sinceMs)
    if (context.paid !== paid) [paid, sinceMs] = [context.paid, nowMs]
  }, pollMs)
  try {
    const seen = await act()
    return `${seen}; ${context.paid - before} more orders paid, longest gap ${preciseDuration(longestMs)}`
  } finally {
    clearInterval(timer)
  }
}
