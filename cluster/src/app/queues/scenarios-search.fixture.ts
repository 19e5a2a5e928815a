/** The scenarios of the queue model, and planted bugs that wrap the code that it checks. */
import { planAdmission } from './admission.ts'
import { correct, type Implementation, type Scenario } from './model-search.fixture.ts'
import type { TicketSource } from './selection.ts'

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
  retries: {
    limits: { concurrency: 1 },
    jobs: [a0, a1, a0],
    arrived: 2,
    faults: 3,
    hasOnlyFailures: true,
    goals: ['two retries and a first attempt wait'],
  },
  urgentRetries: {
    limits: { concurrency: 1 },
    jobs: [{ ...a0, priority: 1 }, b1, a1],
    arrived: 2,
    faults: 3,
    hasOnlyFailures: true,
    goals: ['two retries and a first attempt wait'],
  },
  orderedRetries: {
    limits: { concurrency: 1, perKey },
    jobs: [{ ...a0, priority: 1 }, a1, a0],
    arrived: 3,
    faults: 2,
    hasOnlyFailures: true,
    goals: ['a retry blocks its key'],
  },
  lease: {
    limits: { concurrency: 1 },
    jobs: [a0],
    arrived: 1,
    faults: 1,
    hasLeases: true,
    goals: ['a lease has expired', 'a leased job is cancelled'],
  },
  leases: {
    limits: { concurrency: 1 },
    jobs: [a0, b1],
    arrived: 2,
    faults: 0,
    hasLeases: true,
    goals: ['a leased job runs'],
  },
  orphan: {
    limits: { concurrency: 1 },
    jobs: [{ ...a0, isOrphan: true }, a0],
    arrived: 2,
    faults: 0,
    goals: ['the concurrency limit is reached'],
  },
  outage: {
    limits: { concurrency: 1 },
    jobs: [b1, a0],
    arrived: 1,
    faults: 0,
    hasOutages: true,
    goals: ['the concurrency limit is reached'],
  },
} as const satisfies Record<string, Scenario>

export const largeScenarios = {
  leasedKey: {
    limits: { perKey },
    jobs: [a0, a1],
    arrived: 2,
    faults: 1,
    hasLeases: true,
    goals: ['a retry blocks its key', 'a lease has expired'],
  },
  leasedOutage: {
    limits: { concurrency: 1 },
    jobs: [a1, { ...a0, key: 'b' }],
    arrived: 2,
    faults: 1,
    hasLeases: true,
    hasOutages: true,
    goals: ['a lease has expired', 'a leased job is cancelled'],
  },
  expiredTwice: {
    limits: { concurrency: 1 },
    jobs: [a0],
    arrived: 1,
    faults: 2,
    hasLeases: true,
    goals: ['a lease has expired'],
  },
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
    plan: (state, timers, ports) =>
      planAdmission(state, timers, {
        ...ports,
        sources: ports.sources.map(source => ({ ...source, ...change(source) })),
      }),
  }
}

/** With the scenario that finds each, and the start of the rule that it breaks. */
export const queueBugs: Readonly<
  Record<string, readonly [keyof typeof smallScenarios, string, Partial<Implementation>]>
> = {
  leasesForgotten: ['leases', 'QU1', reading(({ counts }) => ({ counts: () => counts([]) }))],
  responseRepeated: ['lease', 'QU16', { unreceived: (_poll, _queue, leases) => [...leases] }],
  expiryNotRecorded: [
    'lease',
    'QU16',
    { grant: (admission, ...rest) => correct.grant({ ...admission, expired: [] }, ...rest) },
  ],
  cancelIgnoresLease: ['lease', 'QU18', { leaseOf: () => undefined }],
  workersIgnored: [
    'orphan',
    'SG19',
    { plan: (state, timers, ports) => planAdmission(state, timers, { ...ports, demand: () => 1 }) },
  ],
  outageFreesSlots: [
    'outage',
    'QU1',
    { plan: (state, timers, ports) => planAdmission({ ...state, admitted: 0 }, timers, ports) },
  ],
  sequenceIgnored: [
    'priority',
    'QU1',
    { update: (state, update) => correct.update(state, { ...update, sequence: state.sequence }) },
  ],
  runningNotCounted: [
    'fairness',
    'QU1',
    reading(({ counts }) => ({ counts: async leased => ({ ...(await counts(leased)), running: 0 }) })),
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
      plan(state, timers, ports) {
        const now = ports.now()
        return planAdmission(state, timers, { ...ports, now: () => now })
      },
    },
  ],
  logNeverExpires: [
    'rate',
    'SG19',
    {
      plan: (state, timers, ports) =>
        planAdmission(state, timers, { ...ports, now: () => ({ ...ports.now(), earliestMs: -10 }) }),
    },
  ],
  priorityIgnored: [
    'priority',
    'QU4 higher',
    reading(({ counts }) => ({
      counts: async leased => ({ ...(await counts(leased)), priorities: ['100'] }),
    })),
  ],
  cursorLost: [
    'fairness',
    'QU4 keys',
    { update: (state, update) => correct.update(state, { ...update, cursors: {} }) },
  ],
  turnsLost: [
    'retries',
    'QU20 retries and first attempts',
    { update: (state, update) => correct.update(state, { ...update, turns: undefined }) },
  ],
  retriesByArrival: [
    'retries',
    'QU20 the retries of a key',
    reading(({ heads }) => ({
      heads: async (...args) =>
        (await heads(...args)).map(head => ({
          ...head,
          steps: head.steps.map(step => ({ ...step, endMs: 0 })),
        })),
    })),
  ],
  urgentRetryPassed: [
    'orderedRetries',
    'QU5',
    reading(({ heads }) => ({ heads: (flows, depth, _perKey, filter) => heads(flows, depth, null, filter) })),
  ],
  groupOmitted: [
    'order',
    'QU4 a key',
    {
      plan: (state, timers, ports) =>
        planAdmission(state, timers, { ...ports, sources: ports.sources.slice(1) }),
    },
  ],
  headsNotConfirmed: [
    'arrivals',
    'QU4 a key',
    { plan: (state, timers, ports) => planAdmission(state, timers, { ...ports, catchUp: undefined }) },
  ],
  keyLimitPerGroup: [
    'order',
    'QU5',
    reading(({ heads }) => ({
      heads: async (...args) => (await heads(...args)).map(head => ({ ...head, held: 0 })),
    })),
  ],
}
