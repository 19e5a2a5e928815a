/** The scenarios of the queue model, and planted bugs that wrap the code that it checks. */
import { planAdmission, type TicketSource } from './admission.ts'
import { correct, type Implementation, type Scenario } from './model-search.fixture.ts'

const [a0, a1, b1] = [
  { group: 0, key: 'a' },
  { group: 1, key: 'a' },
  { group: 1, key: 'b' },
] as const
const perKey = { concurrency: 1 }

export const smallScenarios = {
  priority: {
    limits: { concurrency: 1 },
    jobs: [a0, { ...b1, priority: 1 }],
    arrived: 1,
    faults: 0,
    goals: ['the concurrency limit is reached', 'two dispatchers compete'],
  },
  fairness: {
    limits: { concurrency: 1 },
    jobs: [a0, a1, b1],
    arrived: 3,
    faults: 0,
    goals: ['the concurrency limit is reached'],
  },
  rate: {
    limits: { rate: { count: 1, perMs: 1 } },
    jobs: [a0, a1],
    arrived: 2,
    faults: 0,
    goals: ['the rate limit is reached'],
  },
  arrivals: {
    limits: { concurrency: 1 },
    jobs: [a0, a1],
    arrived: 0,
    faults: 0,
    goals: ['the concurrency limit is reached'],
  },
  order: {
    limits: { concurrency: 1, perKey },
    jobs: [a0, a1],
    arrived: 2,
    faults: 1,
    goals: ['a retry blocks its key', 'a plan is stale'],
  },
} as const satisfies Record<string, Scenario>

export const largeScenarios = {
  arrivals: {
    limits: { perKey },
    jobs: [a0, a1, a0],
    arrived: 0,
    faults: 0,
    goals: ['two dispatchers compete'],
  },
  slots: {
    limits: { concurrency: 2 },
    jobs: [a0, b1, { ...a1, priority: 1 }],
    arrived: 3,
    faults: 0,
    goals: ['the concurrency limit is reached'],
  },
  window: {
    limits: { concurrency: 1, rate: { count: 2, perMs: 1 } },
    jobs: [a0, a1, a0],
    arrived: 3,
    faults: 0,
    goals: ['the rate limit is reached'],
  },
  combined: {
    limits: { concurrency: 1, rate: { count: 1, perMs: 1 }, perKey },
    jobs: [a0, a1],
    arrived: 2,
    faults: 1,
    goals: ['the concurrency limit is reached', 'the rate limit is reached', 'a retry blocks its key'],
  },
} as const satisfies Record<string, Scenario>

function reading(change: (source: TicketSource) => Partial<TicketSource>): Partial<Implementation> {
  return {
    plan: (state, hasTimer, ports) =>
      planAdmission(state, hasTimer, {
        ...ports,
        sources: ports.sources.map(source => ({ ...source, ...change(source) })),
      }),
  }
}

/** With the scenario that finds each, and the start of the rule that it breaks. */
export const queueBugs: Readonly<
  Record<string, readonly [keyof typeof smallScenarios, string, Partial<Implementation>]>
> = {
  sequenceIgnored: [
    'priority',
    'QU1',
    { update: (state, update) => correct.update(state, { ...update, sequence: state.sequence }) },
  ],
  runningNotCounted: [
    'fairness',
    'QU1',
    reading(({ counts }) => ({ counts: async () => ({ ...(await counts()), running: 0 }) })),
  ],
  claimsNotLogged: [
    'rate',
    'QU3',
    { update: (state, update) => correct.update(state, { ...update, unclaimed: 0 }) },
  ],
  clockReadBeforeCounts: [
    'rate',
    'QU3',
    {
      plan(state, hasTimer, ports) {
        const now = ports.now()
        return planAdmission(state, hasTimer, { ...ports, now: () => now })
      },
    },
  ],
  logNeverExpires: [
    'rate',
    'SG19',
    {
      plan: (state, hasTimer, ports) =>
        planAdmission(state, hasTimer, { ...ports, now: () => ({ ...ports.now(), earliestMs: -10 }) }),
    },
  ],
  priorityIgnored: [
    'priority',
    'QU4 higher',
    reading(({ counts }) => ({ counts: async () => ({ ...(await counts()), priorities: ['100'] }) })),
  ],
  cursorLost: [
    'fairness',
    'QU4 keys',
    { update: (state, update) => correct.update(state, { ...update, cursors: {} }) },
  ],
  groupOmitted: [
    'order',
    'QU4 a key',
    {
      plan: (state, hasTimer, ports) =>
        planAdmission(state, hasTimer, { ...ports, sources: ports.sources.slice(1) }),
    },
  ],
  headsNotConfirmed: [
    'arrivals',
    'QU4 a key',
    { plan: (state, hasTimer, ports) => planAdmission(state, hasTimer, { ...ports, catchUp: undefined }) },
  ],
  keyLimitPerGroup: [
    'order',
    'QU5',
    reading(({ heads }) => ({
      heads: async (...args) => (await heads(...args)).map(head => ({ ...head, held: 0 })),
    })),
  ],
}
