/** Finite models of one saga. The rules compare its outcome with what the service and the ledger really did. */
import { actorOf, address, nodeId } from '@synod/runtime/protocol'
import type { SearchModel, SearchNode, World } from '@synod/runtime/simulation'
import {
  isDeletable,
  isFinished,
  isRunnable,
  isTerminal,
  outstanding,
  type ParkCause,
  runLimits,
  runState,
  type StepRecord,
  type StepSpec,
  supports,
  usesQueue,
} from '../../../library/src/runs/journal/journal.ts'
import { ticketsOf } from '../../../library/src/runs/journal/lanes.ts'
import {
  type Account,
  type Message,
  price,
  type Service,
  type Setup,
  type Store,
  serviceActor,
  serviceAddress,
  storeActor,
  storeAddress,
  type WorkerState,
  workerActor,
} from './saga-actors.ts'
import { correct, sagaBugs } from './saga-bugs.ts'

interface Scenario extends Setup {
  readonly about: string
  /** How often each fault or command may occur, in addition to `unbounded`. */
  readonly bounds: Readonly<Record<string, number>>
  /** Why each step may remain parked after the faults have ended. */
  readonly mayPark?: Readonly<Record<string, ParkCause>>
  readonly goals: readonly (keyof typeof goals)[]
}

const hold: StepSpec = { name: 'hold', kind: 'change', undo: 'change' }
const bonus: StepSpec = { ...hold, name: 'bonus' }
const charge: StepSpec = { name: 'charge', kind: 'call', undo: 'call' }
const ship: StepSpec = { name: 'ship', kind: 'change' }
const email: StepSpec = { name: 'email', kind: 'call' }
const deliver: StepSpec = { name: 'deliver', kind: 'call', maxAttempts: 1 }
const irreversible: StepSpec = { ...deliver, irreversible: true }
const queued: StepSpec = { ...charge, maxAttempts: 2, queue: { name: 'payments', key: '', priority: 0 } }
const faults = ['fail', 'noResponse', 'timeout'] as const
const always = Number.POSITIVE_INFINITY
const aborts = { 'store deadline': always, 'store cancel': always, 'store erase': always } as const

export const sagaScenarios = {
  saga: {
    about:
      'pause, crash, duplicate, deadline, service faults, and a deployment that reorders, adds and removes steps',
    steps: [hold, charge, ship],
    deployed: [charge, bonus, hold],
    faults,
    maxFaults: 1,
    bounds: { 'store pause': 1, 'worker crash': 1, 'store replay': always, 'store deadline': always },
    mayPark: { ship: 'definition' },
    goals: [
      'completed',
      'refunded',
      'parked',
      'two workers run one call',
      'a request outlives its refund',
      'rollback during a call',
    ],
  },
  'saga-small': {
    about: 'a paused worker, a duplicate outcome and a deadline',
    steps: [hold, charge],
    faults: [],
    maxFaults: 0,
    bounds: { 'store pause': 1, 'worker duplicate': 1, 'store deadline': always },
    goals: ['completed', 'refunded', 'two workers run one call', 'rollback during a call'],
  },
  'saga-upgrade': {
    about: 'a deployment that only adds and reorders steps, a cancel, and workers without capacity',
    steps: [hold, charge],
    deployed: [bonus, charge, hold],
    faults,
    maxFaults: 1,
    bounds: { 'store pause': 1, 'store cancel': always, 'worker noCapacity': 1 },
    goals: ['completed', 'refunded', 'parked', 'an added step runs'],
  },
  'saga-attempts': {
    about: 'maxAttempts, and an operator who retries or skips',
    steps: [hold, { ...charge, maxAttempts: 2, maxUndoAttempts: 1 }],
    faults,
    maxFaults: 2,
    bounds: { 'store pause': 1, 'store retry': 1, 'store skip': always },
    mayPark: { charge: 'maxAttempts' },
    goals: ['completed', 'refunded', 'parked', 'skipped'],
  },
  'saga-by-key': {
    about: 'maxAttempts with byKey, and a cancel',
    steps: [hold, { ...charge, maxAttempts: 2, byKey: true }],
    faults,
    maxFaults: 2,
    bounds: { 'store pause': 1, 'store cancel': always },
    goals: ['completed', 'refunded', 'a request outlives its refund'],
  },
  'saga-undo': {
    about: 'compensations that fail, and changes that are interrupted',
    steps: [hold, bonus, charge, { ...charge, name: 'insure', maxUndoAttempts: 2 }, ship],
    brokenUndo: 'insure',
    faults: ['fail'],
    maxFaults: 1,
    bounds: { 'worker throw': 1, 'worker interrupt': 1, 'store retry': 1, 'store skip': always },
    mayPark: { insure: 'maxAttempts' },
    goals: ['completed', 'refunded', 'parked', 'skipped'],
  },
  'saga-results': {
    about: 'results that cannot be stored',
    steps: [email, charge],
    isUnstorable: true,
    faults,
    maxFaults: 1,
    bounds: { 'store pause': 1, 'store cancel': always },
    mayPark: { charge: 'error' },
    goals: ['refunded', 'parked'],
  },
  'saga-abandoned': {
    about: 'calls that ignore their abort signal',
    steps: [charge],
    faults: ['abandon'],
    maxFaults: 2,
    bounds: { 'store cancel': always, 'store retry': 1, 'store skip': always },
    mayPark: { charge: 'abandoned' },
    goals: ['completed', 'refunded', 'parked', 'skipped', 'a request outlives its refund'],
  },
  'saga-crashes': {
    about: 'steps that crash their workers',
    steps: [hold, charge],
    faults: [],
    maxFaults: 0,
    bounds: {
      'worker crash': runLimits.maxCrashes,
      'store cancel': always,
      'store retry': always,
      'store skip': always,
    },
    mayPark: { hold: 'crashes', charge: 'crashes' },
    goals: ['completed', 'refunded', 'parked', 'skipped'],
  },
  'saga-irreversible': {
    about:
      'an irreversible call and a retired step, beside code that has neither option; cancel, deadline and erase',
    steps: [hold, charge, irreversible, { ...ship, retired: true }],
    deployed: [hold, charge, deliver, ship],
    faults,
    maxFaults: 1,
    bounds: { ...aborts, 'store pause': 1, 'store retry': 1 },
    mayPark: { deliver: 'maxAttempts' },
    goals: ['completed', 'refunded', 'parked', 'an operator refunds a delivery'],
  },
  'saga-irreversible-added': {
    about:
      'a deployment that retires the last step and makes a call irreversible, and a member without the definition',
    steps: [hold, deliver, ship],
    deployed: [hold, irreversible, { ...ship, retired: true }],
    hasBareMember: true,
    faults,
    maxFaults: 1,
    bounds: {
      ...aborts,
      'store deployedCancel': always,
      'worker bareClaim': 1,
      'store retry': 1,
      'store skip': always,
    },
    mayPark: { deliver: 'maxAttempts', hold: 'error' },
    goals: ['completed', 'parked', 'skipped', 'an operator refunds a delivery', 'a report is deferred'],
  },
  'saga-no-definition': {
    about: 'a member without the definition, an irreversible call, cancel and erase',
    steps: [hold, { ...irreversible, maxAttempts: undefined }],
    hasBareMember: true,
    faults: ['noResponse'],
    maxFaults: 1,
    bounds: { ...aborts, 'worker bareClaim': 2 },
    goals: ['completed', 'parked', 'a report is deferred'],
  },
  'saga-queue': {
    about: 'a queued call, a takeover, a cancel, and a deployment that adds byKey',
    steps: [queued],
    deployed: [{ ...queued, byKey: true }],
    faults: ['noResponse'],
    maxFaults: 2,
    bounds: { 'store pause': 1, 'store cancel': always },
    mayPark: { charge: 'maxAttempts' },
    goals: ['completed', 'refunded', 'parked', 'two workers run one call', 'a failed saga gets a slot'],
  },
  'saga-shutdown': {
    about: 'shutdowns during a call with two attempts, and during one that runs at most once',
    steps: [{ ...charge, maxAttempts: 2 }, deliver],
    faults: ['shutdown'],
    maxFaults: 2,
    bounds: { 'worker crash': 1 },
    goals: ['refunded', 'completed after two shutdowns'],
  },
  'saga-restart': {
    about: 'a restart after a rejection, a cancel or a lost response',
    steps: [charge, email],
    faults: ['noResponse'],
    maxFaults: 1,
    bounds: { 'store cancel': 1, 'store restart': 1 },
    goals: ['refunded', 'completed with a new key', 'a call in doubt is restarted'],
  },
} as const satisfies Record<string, Scenario>

export type SagaModelName = keyof typeof sagaScenarios

/** The choices that remain after the faults have ended. */
const progress = [
  'store wake',
  'store admit',
  'worker claim',
  'worker lastResort',
  'worker respond',
  'worker commit',
  'service oldest',
]
/** These need no bound of their own. The service counts its faults. */
const unbounded = [
  ...progress,
  ...[
    'renew',
    'rollback',
    'decline',
    'reject',
    'deploy',
    'earlyLastResort',
    'abandon',
    'shutdown',
    ...faults,
  ].map(name => `worker ${name}`),
  'store repeat',
  'service newest',
]

const workers = ['w1', 'w2'].map(nodeId)
const storeOf = (world: World<null>): Store => world.state(storeAddress) as Store
const serviceOf = (world: World<null>): Service => world.state(serviceAddress) as Service
const stateOf = (world: World<null>): string => runState(storeOf(world).journal)
const workersOf = (world: World<null>): WorkerState[] =>
  workers.map(node => world.state(address(node, 'worker', 'saga')) as WorkerState)

/** By step. What is left of the charge under an earlier key counts towards the latest key. */
function accountsOf(world: World<null>): Record<string, Account> {
  const { ledger, journal } = storeOf(world)
  const byKey = { ...ledger, ...serviceOf(world).accounts }
  if (journal.restarts === undefined) return byKey
  const accounts: Record<string, Account> = {}
  for (const key of Object.keys(byKey).sort()) {
    const [name = ''] = key.split('~')
    const { charged, refunded } = byKey[key] as Account
    const earlier = accounts[name] ?? { charged: 0, refunded: 0 }
    accounts[name] = { charged: charged + earlier.charged - earlier.refunded, refunded }
  }
  return accounts
}

const goals = {
  completed: world => stateOf(world) === 'completed',
  refunded: world => stateOf(world) === 'compensated' && accountsOf(world).charge?.refunded === price,
  parked: world => stateOf(world) === 'parked',
  skipped: world => storeOf(world).journal.steps.some(({ state }) => state === 'skipped'),
  'a report is deferred': world => storeOf(world).journal.isReportDeferred === true,
  'an operator refunds a delivery': world => {
    const { hold, deliver } = accountsOf(world)
    return storeOf(world).isRefundApproved === true && hold?.refunded === price && deliver?.charged === price
  },
  'a failed saga gets a slot': world =>
    stateOf(world) === 'compensating' && storeOf(world).journal.steps.some(({ slot }) => slot === 'admitted'),
  'completed after two shutdowns': world => stateOf(world) === 'completed' && serviceOf(world).faults === 2,
  'completed with a new key': world =>
    stateOf(world) === 'completed' && serviceOf(world).accounts.charge?.refunded === price,
  'a call in doubt is restarted': world => {
    const { steps } = storeOf(world).journal
    return steps.at(-1)?.state === 'inDoubt' && steps.some(({ state }) => state === 'pending')
  },
  'an added step runs': world => accountsOf(world).bonus !== undefined,
  'two workers run one call': world =>
    workersOf(world).every(({ grant }) => grant?.isCall && grant.task.type === 'execute'),
  'a request outlives its refund': world =>
    accountsOf(world).charge?.refunded === price &&
    serviceOf(world).delayed.some(({ grant }) => grant.task.type === 'execute'),
  'rollback during a call': world => {
    const { ledger, holder } = storeOf(world)
    return ledger.hold?.refunded === price && holder?.attempt === 2 && holder.task.type === 'execute'
  },
} satisfies Record<string, (world: World<null>) => boolean>

function check(holds: boolean, evidence: unknown): void {
  if (!holds) throw new Error(JSON.stringify(evidence))
}

const rules: SearchModel<null>['rules'] = {
  'SG3 a change happens at most once': world => {
    const { ledger } = storeOf(world)
    check(
      Object.values(ledger).every(({ charged }) => charged <= price),
      ledger,
    )
  },
  'SG12 no refund exceeds its charge': world => {
    const accounts = accountsOf(world)
    check(
      Object.values(accounts).every(({ charged, refunded }) => refunded <= charged),
      accounts,
    )
  },
  'SG3 completed means that every step happened once': world => {
    if (stateOf(world) !== 'completed') return
    const accounts = accountsOf(world)
    for (const name of [...Object.keys(accounts), ...storeOf(world).journal.steps.map(step => step.name)]) {
      check(accounts[name]?.charged === price && accounts[name].refunded === 0, accounts)
    }
  },
  'SG21 only an operator refunds an irreversible call': world =>
    check(!storeOf(world).hasAutomaticRefund || !serviceOf(world).accounts.deliver?.charged, storeOf(world)),
  'SG11 compensated means that nothing is left': world => {
    if (stateOf(world) === 'compensated') checkCompensated(world)
  },
}

/** An email or a delivery cannot be compensated, and an operator is responsible for parked and skipped steps. */
function checkCompensated(world: World<null>): void {
  const accounts = accountsOf(world)
  for (const [name, { charged, refunded }] of Object.entries(accounts)) {
    const step = storeOf(world).journal.steps.find(one => one.name === name)
    const isParked = step?.parked !== undefined && stateOf(world) === 'parked'
    check(
      charged === refunded ||
        name === email.name ||
        name === deliver.name ||
        step?.state === 'skipped' ||
        isParked,
      accounts,
    )
  }
}

/** A rule about the store alone is checked once for each of its transitions, instead of once for each world. */
function storeRule(
  rule: (store: Store, before: Store) => void,
): (before: SearchNode, after: SearchNode) => void {
  const id = actorOf(storeAddress)
  return (before, after) => {
    if (after !== before && after.states.has(id))
      rule(after.states.get(id) as Store, before.states.get(id) as Store)
  }
}

/** The step whose execution was claimed in this transition, as it was before. */
function claimedStep(
  { journal: { attempt, lease } }: Store,
  { journal: before }: Store,
): StepRecord | undefined {
  if (attempt === before.attempt || lease?.task.type !== 'execute') return undefined
  return before.steps.find(({ name }) => name === lease.task.steps[0])
}

/** For a scenario without operators, whose other faults use at most one attempt. */
const shutdownRules = {
  'SG40 a shutdown uses no attempt': storeRule(({ journal: { failure } }) =>
    check(failure?.cause !== 'maxAttempts' || failure.step === deliver.name, failure),
  ),
  'SG40 a call with one attempt starts at most once': storeRule((store, before) => {
    const step = claimedStep(store, before)
    check(step?.maxAttempts !== 1 || step.state === 'pending', step)
  }),
}

const turnRules = {
  'SG1 a rejected event changes nothing': storeRule(store =>
    check(store.violation !== 'rejectedEvent', store),
  ),
  'SG2 only a restart leaves a terminal state': storeRule(({ journal }, { journal: before }) =>
    check(
      !isTerminal(before) ||
        runState(journal) === runState(before) ||
        (before.failure !== null && journal.restarts !== before.restarts),
      journal,
    ),
  ),
  'SG6 a live worker is not overtaken': storeRule(store => check(store.violation !== 'overlap', store)),
  'SG8 a crash loop ends': storeRule(store => check(store.violation !== 'crashLoop', store)),
  'SG14 failures are reported': storeRule(({ journal, unreported, lostReports }) =>
    check(
      unreported.length === 0 || journal.reportAttemptsLeft > 0 || lostReports >= runLimits.maxReports,
      unreported,
    ),
  ),
  'ER3 a journal that may be deleted owes nothing': storeRule(({ journal, unreported, lostReports }) =>
    check(
      !isDeletable(journal) ||
        (isTerminal(journal) && (unreported.length === 0 || lostReports >= runLimits.maxReports)),
      journal,
    ),
  ),
  'QU1 each attempt needs its own admission': storeRule((store, before) => {
    const step = claimedStep(store, before)
    check(step?.queue === undefined || step.slot === 'admitted', step)
  }),
  'QU2 only a step that runs, or is about to, holds a slot': storeRule(({ journal, holder }) => {
    for (const step of journal.steps.filter(({ queue }) => queue !== undefined)) {
      const isRunning = holder?.task.steps.includes(step.name) === true
      const isNext = outstanding(journal).includes(step) && isRunnable(step) && usesQueue(journal, step)
      check((step.slot === 'running') === isRunning && (step.slot !== 'admitted' || isNext), step)
    }
  }),
  'SG15 an unfinished saga has a timer, is queued or is parked': storeRule(({ journal, timers }) =>
    check(
      timers.wake ||
        ticketsOf(journal).some(({ status }) => status === 'waiting') ||
        isFinished(journal) ||
        (runState(journal) === 'parked' && journal.reportAttemptsLeft === 0),
      journal,
    ),
  ),
}

function checkSettled({ mayPark = {}, steps, deployed = steps }: Scenario, world: World<null>): void {
  const { journal } = storeOf(world)
  check(journal.reportAttemptsLeft === 0 && serviceOf(world).delayed.length === 0, 'work is left')
  for (const step of outstanding(journal)) {
    check(step.parked !== undefined && step.parked === mayPark[step.name], step)
    const isDefined = workersOf(world).some(({ isDeployed }) =>
      supports(isDeployed ? deployed : steps, journal, step),
    )
    check(step.parked !== 'definition' || !isDefined, step)
  }
  if (journal.failure !== null) checkCompensated(world)
}

export function sagaModel(name: SagaModelName, planted?: string): SearchModel<null> {
  const scenario: Scenario = sagaScenarios[name]
  const code = { ...correct, ...(planted === undefined ? {} : sagaBugs[planted]) }
  const timers = { ...scenario.bounds, ...Object.fromEntries(unbounded.map(choice => [choice, always])) }
  const bareMember = workerActor({ steps: [], faults: [], maxFaults: 0 }, 'bare', false)
  const retired = scenario.steps.filter(step => step.retired)
  return {
    name,
    about: scenario.about,
    nodes: [
      { node: nodeId('store'), actors: [{ type: storeActor(scenario, code), name: 'saga' }] },
      { node: nodeId('service'), actors: [{ type: serviceActor(scenario, code), name: 'saga' }] },
      ...workers.map((node, at) => ({
        node,
        actors: [{ type: workerActor(scenario, node, at > 0), name: 'saga' }],
      })),
      ...(scenario.hasBareMember
        ? [{ node: nodeId('bare'), actors: [{ type: bareMember, name: 'saga' }] }]
        : []),
    ],
    inputs: [],
    bounds: { crashes: 0, losses: 0, copies: 0, timers },
    // A worker can pause before and after each exchange, which is equivalent to a slow message.
    isPrompt: ({ message }) => !('isDelayed' in (message as Message)),
    ghost: null,
    rules: {
      ...rules,
      'SG5 a step that was retired at the start never runs': world =>
        check(
          retired.every(step => accountsOf(world)[step.name] === undefined),
          retired,
        ),
    },
    turnRules: { ...turnRules, ...(scenario.faults.includes('shutdown') && shutdownRules) },
    goals: Object.fromEntries(scenario.goals.map(goal => [goal, ({ after }) => goals[goal](after)])),
    settled: {
      rule: 'SG19 it settles after the faults end',
      every: 20,
      rounds: 60,
      timers: progress,
      holds: world => checkSettled(scenario, world),
    },
  }
}
