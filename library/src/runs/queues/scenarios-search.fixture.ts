/** The scenarios of the queue model, and planted bugs that wrap the code that it checks. */
import { planAdmission } from './admission.ts'
import { correct, type Implementation, type Scenario } from './model-search.fixture.ts'
import type { Form } from './rows-search.fixture.ts'
import type { TicketSource } from './selection.ts'

const [a0, a1, b1] = [
  { group: 0, key: 'a' },
  { group: 1, key: 'a' },
  { group: 1, key: 'b' },
] as const
const c0 = { ...a0, form: 'chunk' } as const
const [s0, s1] = [
  { ...a0, form: 'short' },
  { ...a1, form: 'short' },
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
    grantSize: 2,
    isAtomic: true,
    goals: ['a leased job is cancelled', 'a job is declined'],
  },
  leases: {
    limits: { concurrency: 1 },
    jobs: [a0, b1],
    arrived: 2,
    faults: 0,
    grantSize: 2,
    goals: ['a leased job runs'],
  },
  chunk: {
    limits: { concurrency: 1 },
    jobs: [c0],
    arrived: 1,
    faults: 1,
    grantSize: 2,
    isAtomic: true,
    goals: ['a lease has expired', 'a leased job is cancelled', 'a job is declined'],
  },
  exchange: {
    limits: { concurrency: 1 },
    jobs: [c0, c0],
    arrived: 2,
    faults: 0,
    grantSize: 2,
    goals: ['an admission completes a job and leases the next', 'an outcome arrives after a promotion'],
  },
  interleaved: {
    limits: { perKey },
    jobs: [c0, a1, c0],
    arrived: 3,
    faults: 0,
    grantSize: 2,
    isAtomic: true,
    goals: ['a leased job runs'],
  },
  twoLeases: {
    limits: { concurrency: 2 },
    jobs: [c0, c0],
    arrived: 2,
    faults: 1,
    grantSize: 1,
    isAtomic: true,
    hasOnlyCrashes: true,
    goals: ['a chunk has two leases', 'an admission promotes a job'],
  },
  short: {
    limits: { concurrency: 1 },
    jobs: [s0],
    arrived: 1,
    faults: 1,
    grantSize: 2,
    isAtomic: true,
    goals: [
      'a short journal runs',
      'a short journal is expanded while it runs',
      'a lease has expired',
      'a leased job is cancelled',
      'a job is declined',
    ],
  },
  threeForms: {
    limits: { perKey },
    jobs: [a0, s1, c0],
    arrived: 3,
    faults: 0,
    grantSize: 2,
    isAtomic: true,
    goals: ['a short journal runs', 'the last job begins'],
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
  lease: {
    ...smallScenarios.lease,
    isAtomic: false,
    faults: 2,
    goals: ['a plan is stale', 'a job is declined'],
  },
  exchange: { ...smallScenarios.exchange, faults: 1, goals: ['a plan is stale', 'a lease has expired'] },
  twoLeases: { ...smallScenarios.twoLeases, hasOnlyCrashes: false, faults: 2 },
  urgentRetries: {
    limits: { concurrency: 1 },
    jobs: [{ ...a0, priority: 1 }, b1, a1],
    arrived: 2,
    faults: 3,
    hasOnlyFailures: true,
    goals: ['two retries and a first attempt wait'],
  },
  leasedKey: {
    limits: { perKey },
    jobs: [a0, a1],
    arrived: 2,
    faults: 1,
    grantSize: 2,
    goals: ['a retry blocks its key', 'a job is declined'],
  },
  leasedOutage: {
    limits: { concurrency: 1 },
    jobs: [a1, { ...a0, key: 'b' }],
    arrived: 2,
    faults: 1,
    grantSize: 2,
    hasOutages: true,
    goals: ['a job is declined', 'a leased job is cancelled'],
  },
  chunkedKey: {
    limits: { perKey },
    jobs: [c0, c0],
    arrived: 2,
    faults: 1,
    grantSize: 2,
    goals: ['a retry blocks its key', 'a lease has expired', 'a leased job is cancelled'],
  },
  chunkedOutage: {
    limits: { concurrency: 1 },
    jobs: [b1, c0],
    arrived: 1,
    faults: 1,
    grantSize: 2,
    hasOutages: true,
    goals: ['a lease has expired', 'a plan is stale'],
  },
  chunkedRate: {
    limits: { rate: { count: 1, perMs: 1 } },
    jobs: [c0, c0],
    arrived: 2,
    faults: 1,
    goals: ['the rate limit is reached', 'an admission promotes a job'],
  },
  shortKey: {
    limits: { perKey },
    jobs: [s0, s1],
    arrived: 2,
    faults: 1,
    grantSize: 2,
    goals: ['a retry blocks its key', 'a plan is stale', 'a short journal is expanded while it runs'],
  },
  shortRate: {
    limits: { rate: { count: 1, perMs: 1 } },
    jobs: [s0, s1],
    arrived: 2,
    faults: 1,
    goals: ['the rate limit is reached', 'a short journal is expanded by its admission'],
  },
  expiredTwice: {
    limits: { concurrency: 1 },
    jobs: [c0],
    arrived: 1,
    faults: 2,
    grantSize: 2,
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

const forms: readonly Form[] = ['full', 'short', 'chunk']

/** Three jobs of one key arrive in each of the 27 sequences of forms. The second one is in group 1, unless it is in the chunk. */
export function mixScenarios(options: Pick<Scenario, 'faults' | 'isAtomic'>): [name: string, Scenario][] {
  const mixes = forms.flatMap(first => forms.flatMap(second => forms.map(third => [first, second, third])))
  return mixes.map(mix => [
    mix.join(', '),
    {
      limits: { perKey },
      jobs: mix.map((form, at) => ({ ...(at === 1 && form !== 'chunk' ? a1 : a0), form })),
      arrived: 0,
      grantSize: 2,
      goals: mix.includes('short')
        ? ['the last job begins', 'a short journal runs']
        : ['the last job begins'],
      ...options,
    },
  ])
}

function reading(change: (source: TicketSource) => Partial<TicketSource>): Partial<Implementation> {
  return {
    plan: (state, timers, ports, completed) =>
      planAdmission(
        state,
        timers,
        {
          ...ports,
          sources: ports.sources.map(source => ({ ...source, ...change(source) })),
        },
        completed,
      ),
  }
}

/** With the scenario that finds each, and the start of the rule that it breaks. */
export const queueBugs: Readonly<
  Record<string, readonly [keyof typeof smallScenarios, string, Partial<Implementation>]>
> = {
  responseRepeated: ['lease', 'QU16', { unreceived: (_poll, _queue, grants) => [...grants] }],
  fenceIgnored: [
    'lease',
    'JB74',
    {
      transition: (journal, event, out) =>
        correct.transition(
          journal,
          event.type === 'succeeded' && journal.lease
            ? { ...event, owner: journal.lease.owner, attempt: journal.attempt }
            : event,
          out,
        ),
    },
  ],
  ownerIgnored: [
    'chunk',
    'JB74',
    {
      recordableParts(outcomes, read, ...rest) {
        const owned = outcomes.map(one => ({ ...one, owner: read(one.chunkKey)?.leases[0]?.owner ?? '' }))
        return correct.recordableParts(owned, read, ...rest)
      },
    },
  ],
  outcomeNotRecorded: [
    'exchange',
    'QU1',
    { grant: (exchanged, ports) => correct.grant({ ...exchanged, completed: [] }, ports) },
  ],
  promotedJobStays: [
    'chunk',
    'JB72',
    {
      change: (state, change, context) =>
        change.promoted?.length
          ? correct.change(structuredClone(state), change, { ...context, deleteActor() {} })
          : correct.change(state, change, context),
    },
  ],
  journalNotWritten: [
    'chunk',
    'JB75',
    {
      change(state, change, context) {
        const changed = correct.change(state, change, context)
        return changed && { ...changed, promoted: [] }
      },
    },
  ],
  leaseNeverEnds: [
    'chunk',
    'SG19',
    { change: (state, change, context) => correct.change(state, change, { ...context, timer() {} }) },
  ],
  chunkHasOneTicket: [
    'interleaved',
    'QU26',
    reading(({ heads }) => ({
      heads: async (...args) =>
        (await heads(...args)).map(head => ({
          ...head,
          steps: head.steps.map(step => (step.position === undefined ? step : { ...step, queuedAt: 1 })),
        })),
    })),
  ],
  leaseLeavesKeyFree: [
    'interleaved',
    'QU5',
    reading(({ heads }) => ({
      heads: async (...args) => (await heads(...args)).map(head => ({ ...head, held: 0 })),
    })),
  ],
  completionWithoutVersion: ['short', 'JB81', { hasVersion: () => true }],
  completionKeepsSlot: ['short', 'JB81', { onCompleted: job => job }],
  shortClaimHasOtherOwner: [
    'short',
    'JB81',
    {
      admitShort: (stored, { queuedAt, claim }, ...rest) =>
        correct.admitShort(stored, { queuedAt, claim: claim && { ...claim, owner: 'other' } }, ...rest),
    },
  ],
  shortTicketIsLate: [
    'threeForms',
    'QU26',
    { onStart: (job, start, out) => correct.onStart(job, { ...start, place: () => 9 }, out) },
  ],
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
      counts: async () => ({ ...(await counts()), priorities: ['100'] }),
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
