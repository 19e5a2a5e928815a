import { expect, test } from 'vitest'
import type { WaitingStep } from '../../data/replica/run-index.ts'
import { planAdmission } from './admission.ts'
import type { TicketSource } from './selection.ts'

const flow = '100key'

function groupWith(steps: readonly WaitingStep[]): TicketSource {
  return {
    id: steps[0]?.row ?? '',
    counts: async () => ({
      waiting: steps.length,
      admitted: 0,
      running: 0,
      paused: 0,
      priorities: ['100'],
      lanes: [['lane', 0]],
      retries: { priorities: [], holders: 0 },
      oldestMs: null,
    }),
    flows: async (from, to) => (steps.length > 0 && from <= flow && flow < to ? [flow] : []),
    heads: async () => [{ held: 0, steps: [...steps] }],
  }
}

test('[QU4] a step does not overtake a predecessor that a lagging group has not shown yet', async () => {
  const [first, second] = [
    { row: 'a', queuedAt: 1, bytes: 0, lane: 'lane' },
    { row: 'b', queuedAt: 2, bytes: 0, lane: 'lane' },
  ] as const
  const lagging: WaitingStep[] = []
  const state = {
    limits: { perKey: { concurrency: 1 } },
    sequence: 0,
    admitted: 0,
    unclaimed: 0,
    log: [],
    cursors: {},
  }
  const ports = {
    missing: [],
    demand: () => 1,
    isSettled: () => false,
    sources: [groupWith(lagging), groupWith([second])],
    now: () => ({ earliestMs: 0, latestMs: 0, wallMs: 0 }),
    pause: async () => undefined,
    catchUp: async () => void lagging.splice(0, 1, first),
  }
  expect(await planAdmission(state, [], ports)).toBeUndefined()
  expect((await planAdmission(state, [], ports))?.steps).toEqual([first])
})
