/**
 * The actors of the saga models: a store that hosts the real state machine and a ledger, workers, and an external service.
 * Every armed timer is a choice of the search. A worker whose timers do not fire is paused.
 */
import { type ActorType, type Address, address, nodeId, type Outbox } from '@synod/runtime/protocol'
import type {
  Claim,
  Failed,
  Fence,
  RunEffects,
  RunEvent,
  RunTimer,
  TaskOutcome,
} from '../../../library/src/runs/journal/events.ts'
import {
  isFinished,
  isTerminal,
  type Journal,
  outstanding,
  runLimits,
  type StepSpec,
  stepNamed,
  type Task,
} from '../../../library/src/runs/journal/journal.ts'
import { ticketsOf } from '../../../library/src/runs/journal/lanes.ts'
import { startRun } from '../../../library/src/runs/journal/transitions.ts'
import type { Implementation } from './saga-bugs.ts'

/**
 * `timeout`, `shutdown` and `abandon` delay the request indefinitely. An abandoned call returns once its request has
 * arrived.
 */
export type ServiceFault = 'fail' | 'noResponse' | 'timeout' | 'shutdown' | 'abandon'

export interface Setup {
  readonly steps: readonly StepSpec[]
  /** The second worker runs this code from the start, and the first after it is deployed. */
  readonly deployed?: readonly StepSpec[]
  /** A third process lacks the definition, and claims only as a last resort. */
  readonly hasBareMember?: true
  readonly faults: readonly ServiceFault[]
  readonly maxFaults: number
  /** No result of a call can be stored. */
  readonly isUnstorable?: true
  /** The step whose compensating call always fails. */
  readonly brokenUndo?: string
}

export const storeAddress = address(nodeId('store'), 'store', 'saga')
export const serviceAddress = address(nodeId('service'), 'service', 'saga')
export const price = 10
const cancellation = { type: 'cancel', message: 'cancelled' } as const

/** What a worker knows from the response to its claim. */
interface Grant {
  readonly fence: Fence
  readonly task: Task
  readonly isCall: boolean
  readonly amount: number
  /** Of the idempotency key. */
  readonly generation: number
  /** The changes that it may try to roll back during its call. The journal must reject that unless it is due. */
  readonly rollback: readonly string[]
  readonly incidents: readonly string[]
}

interface Commit {
  readonly type: 'commit'
  readonly grant: Grant
  readonly outcome: TaskOutcome
  readonly isRollback?: true
  readonly isDelayed?: true
}

interface Request {
  readonly type: 'request'
  readonly grant: Grant
  readonly fate: ServiceFault | 'respond' | 'decline'
}

export type Message =
  | Claim
  | Commit
  | Request
  | (Fence & { readonly type: 'renew' })
  | (Fence & { readonly type: 'crashed' })
  | { readonly type: 'returned'; readonly attempt: number; readonly isDelayed: true }
  | { readonly type: 'granted'; readonly grant: Grant }
  | { readonly type: 'response'; readonly outcome: TaskOutcome }

/** What really happened for one step. */
export interface Account {
  charged: number
  refunded: number
  /** The service rejects the key from now on. */
  isClosed?: true
}

export interface Store {
  journal: Journal
  timers: Record<RunTimer, boolean>
  ledger: Record<string, Account>
  /** The worker that was last given a task and has not finished it, whatever the journal says. */
  holder:
    | { attempt: number; task: Task; status: 'live' | 'paused' | 'crashed'; takeovers: number }
    | undefined
  unreported: string[]
  lostReports: number
  /** Code that has an irreversible step has started or claimed the saga. */
  knowsIrreversible: boolean
  /** An operator has cancelled a saga that needed a decision, or has retried its parked compensations. */
  isRefundApproved?: true
  /** A compensation started with `knowsIrreversible`, and without approval. */
  hasAutomaticRefund?: true
  violation?: 'rejectedEvent' | 'overlap' | 'crashLoop'
}

export interface WorkerState {
  restarts: number
  isDeployed: boolean
  grant: Grant | undefined
  outcome: TaskOutcome | undefined
}

export interface Service {
  /** By idempotency key: `charge`, then `charge~1`. */
  accounts: Record<string, Account>
  faults: number
  delayed: Request[]
}

interface Behavior<State> {
  initial(): State
  /** All of its choices, and whether each is enabled. */
  choices(state: State): Record<string, boolean>
  choose(state: State, choice: string, out: Outbox): void
  receive(state: State, message: Message, from: Address, out: Outbox): void
}

function actorOf<State>(type: string, behavior: Behavior<State>): ActorType<State, Message, unknown> {
  const arm = (state: State, out: Outbox): State => {
    for (const [name, isEnabled] of Object.entries(behavior.choices(state))) {
      if (isEnabled) out.setTimer(name, 1)
      else out.cancelTimer(name)
    }
    return state
  }
  return {
    type,
    start: (_start, _rows, out) => arm(behavior.initial(), out),
    receive(state, event, out) {
      if (event.kind === 'timer') behavior.choose(state, event.name, out)
      if (event.kind === 'message') behavior.receive(state, event.message, event.from, out)
      arm(state, out)
    },
    describe: () => null,
  }
}

export function storeActor(
  { steps, deployed }: Setup,
  code: Implementation,
): ActorType<Store, Message, unknown> {
  return actorOf<Store>('store', {
    initial() {
      const timers = { wake: false, deadline: false, wait: false }
      const journal = startRun(
        { args: price, definition: steps, hasOnFailure: true, withinMs: 1 },
        effectsOn(timers),
      )
      return {
        journal,
        timers,
        ledger: {},
        holder: undefined,
        unreported: [],
        lostReports: 0,
        knowsIrreversible: hasIrreversible(steps),
      }
    },
    choices({ journal, timers, holder }) {
      const isRenewed = journal.lease !== null && holder?.status === 'live'
      const mayWake = timers.wake && !journal.isDue
      const commands = {
        repeat: true,
        replay: true,
        cancel: true,
        deployedCancel: true,
        erase: true,
        retry: true,
        skip: true,
      }
      return {
        wake: mayWake && !isRenewed,
        pause: mayWake && isRenewed,
        deadline: timers.deadline,
        admit: ticketsOf(journal).length > 0,
        restart: isFinished(journal),
        ...commands,
      }
    },
    choose(store, choice) {
      if (choice === 'replay') return replay(store, code)
      if (choice === 'admit') return admit(store, code)
      if (choice === 'restart') return void apply(store, code, { type: 'restart' })
      if (choice === 'repeat') {
        for (const args of [price, 5_000])
          store.journal = code.repeatStart(store.journal, args, effectsOn(store.timers))
        return
      }
      if (choice === 'erase') return void apply(store, code, { ...cancellation, isAutomatic: true })
      if (choice === 'deployedCancel')
        return void apply(store, code, { ...cancellation, definition: deployed })
      if (choice === 'pause' && store.holder !== undefined) store.holder.status = 'paused'
      const type = (choice === 'pause' ? 'wake' : choice) as RunTimer | 'cancel' | 'retry' | 'skip'
      if (type === 'wake' || type === 'deadline') store.timers[type] = false
      apply(store, code, type === 'cancel' ? cancellation : { type })
    },
    receive(store, message, from, out) {
      if (message.type === 'commit') onCommit(store, code, message)
      if (message.type === 'returned' || message.type === 'renew') apply(store, code, message)
      if (
        (message.type === 'renew' || message.type === 'crashed') &&
        store.holder?.attempt === message.attempt
      ) {
        store.holder.status = message.type === 'renew' ? 'live' : 'crashed'
      }
      const grant = message.type === 'claim' ? onClaim(store, code, message) : undefined
      if (grant !== undefined) out.send(from, { type: 'granted', grant })
    },
  })
}

/**
 * Delivers every kind of outcome again for every attempt that is over, in the name of the current owner. Unlike a duplicate in
 * flight, this adds no states as long as the journal rejects them.
 */
function replay({ journal, timers, holder }: Store, code: Implementation): void {
  const owner = journal.lease?.owner ?? ''
  const task: Task = journal.lease?.task ?? { type: 'execute', steps: [] }
  for (let attempt = 1; attempt <= journal.attempt; attempt++) {
    if (attempt === holder?.attempt) continue
    for (const outcome of [success(task), rejection, failed(task.steps, 'error')]) {
      code.transition(journal, { ...outcome, owner, attempt }, effectsOn(timers))
    }
  }
}

/** The leader may have read the tickets at any earlier time, so the journal must reject those that are not waiting. */
function admit(store: Store, code: Implementation): void {
  for (const { queuedAt } of store.journal.steps)
    if (queuedAt !== undefined) apply(store, code, { type: 'admit', queuedAt })
}

function effectsOn(timers: Store['timers']): RunEffects {
  return {
    setTimer: name => Object.assign(timers, { [name]: true }),
    cancelTimer: name => Object.assign(timers, { [name]: false }),
    retain() {},
  }
}

function incidentsOf({ failure, steps }: Journal): string[] {
  const parked = steps.filter(step => step.parked !== undefined).map(({ name }) => `parked ${name}`)
  return failure === null ? parked : ['failure', ...parked]
}

function hasIrreversible(definition: readonly StepSpec[]): boolean {
  return definition.some(({ irreversible }) => irreversible)
}

function approvesRefund({ journal, knowsIrreversible }: Store, event: RunEvent): boolean {
  const needsDecision = outstanding(journal).some(
    ({ parked }) => parked !== undefined && parked !== 'definition',
  )
  if (event.type === 'retry') return knowsIrreversible && needsDecision && journal.failure !== null
  if (event.type !== 'cancel' || event.isAutomatic) return false
  return needsDecision && (knowsIrreversible || hasIrreversible(event.definition ?? []))
}

function noteRefund(store: Store): void {
  if (store.knowsIrreversible && !store.isRefundApproved) store.hasAutomaticRefund = true
}

function apply(store: Store, code: Implementation, event: RunEvent): boolean {
  const snapshot = (): string => JSON.stringify([store.journal, store.timers])
  const [before, known] = [snapshot(), incidentsOf(store.journal)]
  const isApproval = approvesRefund(store, event)
  const waivesReport = event.type === 'skip' && isTerminal(store.journal)
  const isAccepted = code.transition(store.journal, event, effectsOn(store.timers))
  if (isAccepted && waivesReport) store.unreported = []
  if (isAccepted && isApproval) store.isRefundApproved = true
  if (!isAccepted && snapshot() !== before) store.violation = 'rejectedEvent'
  store.unreported = incidentsOf(store.journal).filter(
    one => !known.includes(one) || store.unreported.includes(one),
  )
  return isAccepted
}

function onClaim(store: Store, code: Implementation, claim: Claim): Grant | undefined {
  if (!apply(store, code, claim)) return undefined
  store.knowsIrreversible ||= hasIrreversible(claim.definition)
  const { holder, journal } = store
  if (holder?.task.type === 'report') store.lostReports += 1
  else if (holder?.status === 'live') store.violation = 'overlap'
  store.holder = undefined
  if (journal.lease === null) return undefined
  const { attempt, steps } = journal
  const task = structuredClone(journal.lease.task)
  if (task.type === 'compensate') noteRefund(store)
  const isRepeated = task.type !== 'report' && JSON.stringify(holder?.task) === JSON.stringify(task)
  const takeovers = isRepeated ? (holder?.takeovers ?? 0) + 1 : 0
  if (takeovers >= runLimits.maxCrashes) store.violation = 'crashLoop'
  store.holder = { attempt, task, status: 'live', takeovers }
  const step = task.type === 'report' ? undefined : stepNamed(journal, task.steps[0])
  const isCall = (task.type === 'execute' ? step?.kind : step?.undo) === 'call'
  const changes = steps.filter(({ state, undo }) => isCall && state === 'done' && undo === 'change')
  return {
    fence: { owner: claim.owner, attempt },
    task,
    isCall,
    amount: journal.args as number,
    generation: step?.generation ?? 0,
    rollback: changes.map(({ name }) => name),
    incidents: task.type === 'report' && claim.hasOnFailure ? incidentsOf(journal) : [],
  }
}

function onCommit(store: Store, code: Implementation, { grant, outcome, isRollback }: Commit): void {
  const { fence, task, isCall, amount, incidents } = grant
  store.unreported = store.unreported.filter(one => !incidents.includes(one))
  if (!isRollback && store.holder?.attempt === fence.attempt) store.holder = undefined
  const isAccepted = apply(store, code, { ...outcome, ...fence })
  if (isAccepted && isRollback) noteRefund(store)
  if (isCall && !isRollback) return
  // A change commits only with its event. Otherwise its worker records an interruption.
  if (!isAccepted) {
    if (!isRollback && task.type !== 'report')
      apply(store, code, { ...failed(task.steps, 'interrupted'), ...fence })
  } else if (outcome.type === 'succeeded') accountOf(store.ledger, task.steps[0]).charged += amount
  else if (outcome.type === 'compensated') {
    for (const name of outcome.steps) accountOf(store.ledger, name).refunded += amount
  }
}

function accountOf(accounts: Record<string, Account>, name = ''): Account {
  accounts[name] ??= { charged: 0, refunded: 0 }
  return accounts[name]
}

function failed(steps: readonly string[], kind: Failed['kind']): Failed {
  return { type: 'failed', steps, kind, message: 'error', backoffMs: 1 }
}

function success({ type, steps }: Task): TaskOutcome {
  if (type === 'execute') return { type: 'succeeded', result: steps[0] }
  return type === 'report' ? { type: 'reported' } : { type: 'compensated', steps }
}

const rejection: TaskOutcome = { type: 'rejected', message: 'rejected' }

/** Without steps in `setup`, it is a member that lacks the definition. */
export function workerActor(
  setup: Setup,
  name: string,
  isDeployed: boolean,
): ActorType<WorkerState, Message, unknown> {
  const isBare = setup.steps.length === 0
  // Without faults, a last resort follows the claims of all workers. So only the last worker makes one while settling.
  const lastResort = isBare ? 'bareClaim' : isDeployed ? 'lastResort' : 'earlyLastResort'
  return actorOf<WorkerState>('worker', {
    initial: () => ({ restarts: 0, isDeployed, grant: undefined, outcome: undefined }),
    choices({ grant, outcome, isDeployed }) {
      const isBusy = grant !== undefined
      const isCalling = isBusy && grant.isCall && outcome === undefined
      const isChanging = isBusy && !grant.isCall && grant.task.type !== 'report'
      const isForward = grant?.task.type === 'execute'
      return {
        claim: !isBusy && !isBare,
        [lastResort]: !isBusy && (isBare || setup.deployed !== undefined),
        deploy: !isBusy && !isDeployed && setup.deployed !== undefined,
        noCapacity: !isBusy,
        renew: isBusy,
        crash: isBusy,
        respond: isCalling,
        decline: isCalling && isForward,
        ...Object.fromEntries(setup.faults.map(fault => [fault, isCalling])),
        rollback: isBusy && grant.rollback.length > 0,
        commit: isBusy && !isCalling,
        duplicate: isBusy && !isCalling,
        reject: isChanging && isForward,
        throw: isChanging && !isForward,
        interrupt: isChanging,
      }
    },
    choose(worker, choice, out) {
      if (worker.grant !== undefined) perform(worker, worker.grant, choice, out)
      else if (choice === 'deploy') worker.isDeployed = true
      else {
        out.send(storeAddress, {
          type: 'claim',
          owner: `${name}.${worker.restarts}`,
          definition: (worker.isDeployed && setup.deployed) || setup.steps,
          hasOnFailure: !isBare,
          isLastResort: choice === lastResort,
          ...(choice === 'noCapacity' && { only: null }),
        })
      }
    },
    receive(worker, message) {
      if (message.type === 'granted') worker.grant = message.grant
      if (message.type === 'response') worker.outcome = message.outcome
    },
  })
}

function perform(worker: WorkerState, grant: Grant, choice: string, out: Outbox): void {
  const { fence, task } = grant
  const send = (message: Message): void =>
    out.send(message.type === 'request' ? serviceAddress : storeAddress, message)
  const finish = (message: Message): void => {
    send(message)
    Object.assign(worker, { grant: undefined, outcome: undefined })
  }
  const commit: Commit = { type: 'commit', grant, outcome: worker.outcome ?? success(task) }
  if (choice === 'duplicate') send({ ...commit, isDelayed: true })
  if (choice === 'crash') worker.restarts += 1

  if (choice === 'commit' || choice === 'duplicate') finish(commit)
  else if (choice === 'crash') finish({ type: 'crashed', ...fence })
  else if (choice === 'reject') finish({ ...commit, outcome: rejection })
  else if (choice === 'throw') finish({ ...commit, outcome: failed(task.steps.slice(0, 1), 'error') })
  else if (choice === 'interrupt') finish({ ...commit, outcome: failed(task.steps, 'interrupted') })
  else if (choice === 'renew') send({ type: 'renew', ...fence })
  else if (choice === 'rollback') {
    send({ ...commit, outcome: { type: 'compensated', steps: grant.rollback }, isRollback: true })
  } else send({ type: 'request', grant, fate: choice as Request['fate'] })
}

/** It keeps the contract of the SPEC, but refunds blindly unless the step declares `byKey`. */
export function serviceActor(
  setup: Setup,
  { forgetsKeys }: Implementation,
): ActorType<Service, Message, unknown> {
  const execute = (
    { accounts }: Service,
    { grant: { task, amount, generation }, fate }: Request,
  ): TaskOutcome => {
    const [name = ''] = task.steps
    const key = generation === 0 ? name : `${name}~${generation}`
    const account = accountOf(accounts, key)
    if (task.type === 'compensate') {
      if (name === setup.brokenUndo) return failed(task.steps, 'error')
      const byKey = [...setup.steps, ...(setup.deployed ?? [])].some(step => step.name === name && step.byKey)
      Object.assign(account, { refunded: byKey ? account.charged : amount, isClosed: true })
      if (forgetsKeys) delete accounts[key]
      return success(task)
    }
    if (account.charged === 0 && (account.isClosed || fate === 'decline')) {
      account.isClosed = true
      return rejection
    }
    account.charged ||= amount
    return setup.isUnstorable ? { type: 'succeeded', resultError: 'not JSON' } : success(task)
  }
  return actorOf<Service>('service', {
    initial: () => ({ accounts: {}, faults: 0, delayed: [] }),
    choices: ({ delayed }) => ({ oldest: delayed.length > 0, newest: delayed.length > 1 }),
    choose(service, choice, out) {
      const request = (choice === 'oldest' ? service.delayed.shift() : service.delayed.pop()) as Request
      execute(service, request)
      const { task, fence } = request.grant
      if (request.fate === 'abandon' && task.type === 'execute') {
        out.send(storeAddress, { type: 'returned', attempt: fence.attempt, isDelayed: true })
      }
    },
    receive(service, request, from, out) {
      if (request.type !== 'request') return
      const { fate, grant } = request
      if (fate === 'respond' || fate === 'decline') {
        out.send(from, { type: 'response', outcome: execute(service, request) })
      } else if (service.faults < setup.maxFaults) {
        service.faults += 1
        if (fate === 'noResponse') execute(service, request)
        if (fate === 'abandon') service.delayed.push(request)
        // Nobody waits for the response, so the sender does not distinguish states.
        const anonymous = { ...grant, fence: { owner: '', attempt: 0 }, rollback: [] }
        if (fate === 'timeout' || fate === 'shutdown') service.delayed.push({ ...request, grant: anonymous })
        out.send(from, {
          type: 'response',
          outcome: {
            ...failed(grant.task.steps, fate === 'abandon' ? 'abandoned' : 'error'),
            ...(fate === 'shutdown' && { isShutdown: true, backoffMs: 0 }),
          },
        })
      }
    },
  })
}
