import type { FaultOrderInput } from '@synod/cluster/launcher/faults/fault-requests.ts'
import type { Scenario, ScenarioStep } from './scenario.ts'
import { customers, sell } from './steps.ts'

function between(expected: string, seen: string, order: FaultOrderInput): ScenarioStep {
  return {
    expected,
    async run(context) {
      await context.fault(order)
      return seen
    },
  }
}

export const badNetwork: readonly ScenarioStep[] = [
  between('5% of messages are dropped', 'between all nodes', { kind: 'drop', probability: 0.05 }),
  between('20% of messages are duplicated', '10 ms later', { kind: 'duplicate', probability: 0.2 }),
  between('20% of messages are delayed and reordered', 'by 20 to 40 ms', {
    kind: 'delay',
    probability: 0.2,
    delayMs: 20,
    jitterMs: 20,
  }),
]

export const messages: Scenario = {
  name: 'messages',
  title: 'Unreliable network',
  question: 'The network drops, delays and duplicates messages. Is any user charged twice, or for nothing?',
  seconds: 5,
  steps: [
    customers,
    ...badNetwork,
    { expected: 'Checkouts continue', run: context => sell(context, context.seconds) },
  ],
  healed: 'All replicas converge',
}
