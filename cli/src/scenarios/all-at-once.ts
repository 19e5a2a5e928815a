/** Combined faults: the network is unreliable throughout, and nodes fail one after another. */
import type { FaultOrderInput } from '@synod/cluster/launcher/faults/fault-requests.ts'
import { counted } from '@synod/cluster/text/format.ts'
import { badNetwork } from './messages.ts'
import type { Scenario, ScenarioContext } from './scenario.ts'
import { customers, rate, sell, startMs, until } from './steps.ts'

export const allAtOnce: Scenario = {
  name: 'all-at-once',
  title: 'Combined faults',
  question: 'Nodes crash, pause and are partitioned while messages are lost. Is anything sold twice?',
  seconds: 60,
  steps: [
    customers,
    {
      expected: 'Messages are dropped, duplicated and delayed',
      async run(context) {
        for (const step of badNetwork) await step.run(context)
        return 'between all nodes'
      },
    },
    { expected: 'Nodes fail one after another', run: rollingFailures },
    {
      expected: 'Checkouts resume after the faults are cleared',
      async run(context) {
        await context.undo()
        return sell(context)
      },
    },
  ],
  healed: 'All replicas converge',
}

/** Long enough for an election. */
const holdMs = 1_500
const durationMs = holdMs

/** A fault without a duration needs a second request to end it. */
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

async function rollingFailures(context: ScenarioContext): Promise<string> {
  const [end, before] = [Date.now() + context.seconds * 1_000, context.paid]
  const seen = (count: number) => `${counted(count, 'failure')}, ${context.paid - before} orders paid`
  for (let count = 0; ; count++) {
    // Two nodes at once would be a majority of three.
    await until(context, startMs, 'a node was not ready', ({ nodes }) => {
      context.say(`${seen(count)}, ${rate(context)}`)
      return Object.values(nodes).every(({ state }) => state === 'ready') || undefined
    })
    if (count > 0 && Date.now() >= end) return seen(count)
    const node = context.nodes[count % context.nodes.length] ?? ''
    const others = context.nodes.filter(other => other !== node)
    for (const order of failures[count % failures.length]?.(node, others) ?? []) {
      await context.fault(order)
      await context.pause(holdMs)
    }
  }
}
