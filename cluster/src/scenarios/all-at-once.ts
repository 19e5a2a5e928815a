/** Everything together, until the time is up: the network is bad all the time, and nodes fail in turn. */
import type { FaultOrderInput } from '../launcher/faults/fault-requests.ts'
import { counted } from '../text/format.ts'
import { badNetwork } from './messages.ts'
import type { Scene, Story } from './scenario.ts'
import { customers, rate, sell, startMs, until } from './steps.ts'

export const allAtOnce: Story = {
  name: 'all-at-once',
  title: 'Combined faults',
  question: 'Nodes crash, pause and are partitioned while messages are lost. Is anything sold twice?',
  seconds: 60,
  steps: [
    customers,
    {
      expected: 'Messages are dropped, duplicated and delayed',
      async run(scene) {
        for (const step of badNetwork) await step.run(scene)
        return 'between all nodes'
      },
    },
    { expected: 'Nodes fail one after another', run: failInTurn },
    {
      expected: 'Checkouts resume after the faults are cleared',
      async run(scene) {
        await scene.undo()
        return sell(scene)
      },
    },
  ],
  healed: 'All replicas converge',
}

/** Long enough for an election. */
const holdMs = 1_500
const durationMs = holdMs

/** Those without an end of their own need a second order. */
const failures: readonly ((node: string, others: string[]) => readonly FaultOrderInput[])[] = [
  node => [
    { kind: 'kill', node },
    { kind: 'restart', node },
  ],
  (node, others) => [{ kind: 'partition', sides: [[node], others], durationMs }],
  node => [
    { kind: 'pause', node },
    { kind: 'resume', node },
  ],
  (node, others) => [{ kind: 'partition', sides: [others, [node]], oneWay: true, durationMs }],
  node => [{ kind: 'slow-disk', node, delayMs: 200, durationMs }],
]

async function failInTurn(scene: Scene): Promise<string> {
  const [end, before] = [Date.now() + scene.seconds * 1_000, scene.paid]
  const seen = (count: number) => `${counted(count, 'failure')}, ${scene.paid - before} orders paid`
  for (let count = 0; ; count++) {
    // Two nodes at once would be a majority of three.
    await until(scene, startMs, 'a node was not ready', ({ nodes }) => {
      scene.say(`${seen(count)}, ${rate(scene)}`)
      return Object.values(nodes).every(({ state }) => state === 'ready') || undefined
    })
    if (count > 0 && Date.now() >= end) return seen(count)
    const node = scene.nodes[count % scene.nodes.length] ?? ''
    const others = scene.nodes.filter(other => other !== node)
    for (const order of failures[count % failures.length]?.(node, others) ?? []) {
      await scene.fault(order)
      await scene.pause(holdMs)
    }
  }
}
