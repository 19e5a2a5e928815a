/** Nobody breaks anything here: two nodes join, and leave again. */
import { duration } from '../recording/explain.ts'
import { listed } from '../text/format.ts'
import type { Scene, Story } from './scenario.ts'
import { customers, startMs, until } from './steps.ts'

export const grow: Story = {
  name: 'grow',
  title: 'Scaling out and in',
  question: 'Two nodes join under load, receive replicas and are drained again. Do checkouts stall?',
  steps: [
    customers,
    {
      expected: 'Two more nodes join',
      run: scene =>
        selling(scene, async () => {
          scene.cast.first = await scene.join()
          scene.cast.second = await scene.join()
          return listed(newcomers(scene))
        }),
    },
    {
      expected: '{first} and {second} receive replicas',
      run: scene => selling(scene, () => takePart(scene)),
    },
    {
      expected: '{first} and {second} are drained',
      run: scene =>
        selling(scene, async () => {
          await scene.leave(newcomers(scene))
          return 'they host no replicas'
        }),
    },
  ],
  healed: 'All replicas converge',
}

function newcomers({ cast: { first = '', second = '' } }: Scene): readonly string[] {
  return [first, second]
}

interface Plan {
  readonly next: object | null
  readonly isQuiet: boolean
}

function takePart(scene: Scene): Promise<string> {
  return until(scene, startMs, 'no replicas moved', async ({ groups, progress = '' }) => {
    scene.say(progress)
    const parts = newcomers(scene).map(node => {
      const own = Object.entries(groups).filter(([, { members }]) => members.includes(node))
      return { node, own: own.map(([group]) => group) }
    })
    if (parts.some(({ own }) => own.length === 0)) return undefined
    const { next, isQuiet } = await scene.ask<Plan>(scene.nodes[0] ?? '', '/plan')
    if (next !== null || !isQuiet) return undefined
    return parts.map(({ node, own }) => `${node} hosts ${listed(own)}`).join(', ')
  })
}

const lookEveryMs = 10

/** Adds how many orders were paid meanwhile, and the longest time without any. */
async function selling(scene: Scene, act: () => Promise<string>): Promise<string> {
  const before = scene.paid
  let [paid, sinceMs, longestMs] = [before, performance.now(), 0]
  const timer = setInterval(() => {
    const nowMs = performance.now()
    longestMs = Math.max(longestMs, nowMs - sinceMs)
    if (scene.paid !== paid) [paid, sinceMs] = [scene.paid, nowMs]
  }, lookEveryMs)
  try {
    const seen = await act()
    return `${seen}; ${scene.paid - before} more orders paid, longest gap ${duration(longestMs)}`
  } finally {
    clearInterval(timer)
  }
}
