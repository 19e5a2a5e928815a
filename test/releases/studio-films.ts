/** The workflows that are left open in studio.ts. A batch has each case once, under keys that start with its name. */
import assert from 'node:assert/strict'
import type { Emitted, HistoryPage, SagaState, SagaStatus } from '@synod/library'
import { until } from '../processes/cluster.fixture.ts'
import { pastDate } from './club-data.ts'
import type { Offices } from './offices.ts'
import type { ExternalCall, Faults, Provider } from './provider.ts'
import type { FilmPlan, RunName } from './studio.ts'

export interface Studio {
  readonly app: Offices
  readonly provider: Provider
}

export type FilmCommand =
  | 'approve'
  | 'cancel'
  | 'restart'
  | 'retry'
  | 'retry-child'
  | 'skip'
  | 'await-parking'

export interface FilmCase {
  readonly plan?: FilmPlan
  /** The faults of a first execution, which fails and is restarted. */
  readonly failsFirst?: Faults[string]
  readonly faults?: Faults[string]
  /** Whether the writer sends it a signal. */
  readonly isSignalled?: true
  /** The state in which it is left, and a part of its `waitingFor`. */
  readonly left: readonly [state: SagaState, waitingFor?: string]
  /** The commands that continue it. Without this field, it continues automatically. */
  readonly resume?: readonly FilmCommand[]
  readonly end: 'completed' | 'compensated'
  /** The external calls that remain, each with the end of its idempotency key. */
  readonly calls: readonly string[]
  /** The transactions of its whole life. */
  readonly ledger: readonly string[]
  /** The signals in its result. */
  readonly approvals?: readonly string[]
}
export type FilmCases = Readonly<Record<string, FilmCase>>

const undone = ['reserved', 'released'] as const
const ships = { end: 'completed', calls: ['ship ship#1'], ledger: ['reserved', 'finished'] } as const
const refunds = { end: 'compensated', calls: ['refund charge#1'], ledger: undone } as const
const shipsAfterRestart = { ...ships, ledger: [...undone, ...ships.ledger] } as const
const awaitsSignal = { plan: { approvals: 1 }, left: ['waiting', 'approved'] } as const
const approved = { ...awaitsSignal, resume: ['approve'], approvals: ['reader'] } as const
const refundParks = { faults: { ship: 'decline', refund: 'decline' }, left: ['parked'] } as const
const childRetries = {
  plan: { scenes: ['a', 'b'] },
  faults: { 'shoot-b': 'fail' },
  left: ['waiting', 'child'],
} as const
const failed = {
  faults: { ship: 'decline' },
  left: ['compensated'],
  resume: ['restart'],
  ...shipsAfterRestart,
  calls: ['charge charge#1~1', 'ship ship#1~1'],
} as const

/** These do not change until they get a command. */
export const idleFilms: FilmCases = {
  completed: { left: ['completed'], resume: [], ...ships, calls: [] },
  sleeping: {
    plan: { sleep: { at: Date.UTC(2999, 0) } },
    left: ['waiting', 'until'],
    resume: ['cancel'],
    ...refunds,
  },
  signalled: { ...approved, ...ships },
  'signalled-twice': {
    ...approved,
    ...ships,
    plan: { approvals: 2 },
    isSignalled: true,
    approvals: ['writer', 'reader'],
  },
  'retrying-with-signal': {
    plan: { approvals: 1 },
    faults: { charge: 'fail' },
    isSignalled: true,
    left: ['running', '503'],
    resume: ['retry'],
    ...ships,
    calls: ['charge charge#1', 'ship ship#1'],
    approvals: ['writer'],
  },
  streaming: { faults: { ship: 'fail' }, left: ['running', '503'], resume: ['retry'], ...ships },
  continued: {
    ...approved,
    ...ships,
    plan: { continues: true, approvals: 1 },
    calls: ['ship ship#1@1'],
    ledger: ['pilot', ...ships.ledger],
  },
  'parked-undo': { ...refundParks, resume: ['retry'], ...refunds },
  'skipped-undo': { ...refundParks, resume: ['skip'], ...refunds, calls: [] },
  parent: { ...childRetries, resume: ['retry-child'], ...ships, calls: ['shoot-b shoot#1', 'ship ship#1'] },
  'cancelled-parent': {
    ...childRetries,
    resume: ['cancel'],
    ...refunds,
    calls: ['return-b rent#1', 'refund charge#1'],
  },
  failed,
  'failed-after-catch': { ...failed, faults: { sponsor: 'decline', ship: 'decline' } },
  'failed-after-signal': { ...failed, plan: { approvals: 1 }, isSignalled: true, approvals: ['writer'] },
  'failed-dependent': { ...failed, plan: { announces: true }, resume: ['restart', 'await-parking', 'skip'] },
  'failed-parent': {
    ...failed,
    plan: childRetries.plan,
    faults: { 'shoot-b': 'decline' },
    calls: ['charge charge#1~1', 'rent-b rent#1~1', 'shoot-b shoot#1~1', 'ship ship#1'],
  },
  restarted: { failsFirst: { charge: 'decline' }, ...approved, ...shipsAfterRestart },
  'restarted-cancelled': {
    failsFirst: { charge: 'decline' },
    ...awaitsSignal,
    resume: ['cancel'],
    end: 'compensated',
    calls: ['refund charge#1~1'],
    ledger: [...undone, ...undone],
  },
  'restarted-retrying': {
    ...failed,
    failsFirst: failed.faults,
    faults: { charge: 'fail' },
    left: ['running', '503'],
    resume: ['retry'],
  },
  'restarted-parked': {
    ...failed,
    plan: { announces: true },
    failsFirst: failed.faults,
    faults: {},
    left: ['parked'],
    resume: ['skip'],
  },
  'restarted-failed': {
    ...failed,
    failsFirst: failed.faults,
    calls: ['charge charge#1~2', 'ship ship#1~2'],
    ledger: [...undone, ...failed.ledger],
  },
}

/** These continue when all processes are replaced by deployment 2. */
export const blockedFilms: FilmCases = {
  'parked-bug': { plan: { hasBug: true }, left: ['parked', 'a bug'], ...ships },
}

/** These are in a call that never returns, and continue after a crash. Repeated crashes would park them. */
export const hangingFilms: FilmCases = {
  'in-step': {
    faults: { charge: 'hang' },
    left: ['running', 'charge'],
    ...ships,
    calls: ['charge charge#1', 'ship ship#1'],
  },
  'in-undo': { faults: { ship: 'decline', refund: 'hang' }, left: ['compensating', 'charge'], ...refunds },
}

/** These wait only while the wall clock is that of the writer. */
export const datedFilms: FilmCases = {
  'sleeping-a-day': { plan: { sleep: 86_400_000 }, left: ['waiting', 'until'], ...ships },
  'sleeping-until': { plan: { sleep: { at: pastDate } }, left: ['waiting', 'until'], ...ships },
  'timing-out': {
    ...awaitsSignal,
    plan: { approvals: 1, approveBy: pastDate },
    ...ships,
    approvals: ['timeout'],
  },
}

export const allFilms: FilmCases = { ...idleFilms, ...blockedFilms, ...hangingFilms, ...datedFilms }

/** What the public API reports about a run. */
export interface FilmView {
  readonly status: SagaStatus
  readonly history: HistoryPage
  /** The values that the step `script` has emitted. */
  readonly stream: readonly Emitted[]
}

export interface WrittenFilm {
  readonly name: string
  readonly view: FilmView
  readonly calls: readonly ExternalCall[]
}

export function statusOf(app: Offices, run: RunName, member = 0): Promise<SagaStatus> {
  return app.call(member, '/status', run) as Promise<SagaStatus>
}

export function untilState(app: Offices, run: RunName, state: SagaState, waitingFor = ''): Promise<void> {
  return until(`${run.key} is ${state}`, async () => {
    const status = await statusOf(app, run)
    assert.ok(
      status.state === state && (status.waitingFor ?? '').includes(waitingFor),
      JSON.stringify(status),
    )
    return true
  })
}

/** Omits messages, which any release may reword, and two fields that the oldest fixtures lack. */
export async function viewOf(app: Offices, run: RunName, member: number): Promise<FilmView> {
  const view = {
    status: await statusOf(app, run, member),
    history: await app.call(member, '/history', run),
    stream: await app.call(member, '/stream', { ...run, limit: 2 }),
  }
  const omitted = ['waitingFor', 'error', 'message', 'stack', 'needsConfirmation', 'isCleaningUp', 'phase']
  return JSON.parse(JSON.stringify(view, (name, value) => (omitted.includes(name) ? undefined : value)))
}

export function childrenOf({ status, history }: FilmView): RunName[] {
  return [...history.steps, ...status.steps].flatMap(({ child }) => (child as RunName | undefined) ?? [])
}

export function writeFilms(studio: Studio, batch: string, cases: FilmCases): Promise<WrittenFilm[]> {
  const writes = Object.entries(cases).map(async ([name, film], member) => {
    const run = { type: 'films', key: `${batch}-${name}` } as const
    await writeFilm(studio, run, film, member)
    return { name, view: await viewOf(studio.app, run, member), calls: studio.provider.takeCalls(run.key) }
  })
  return Promise.all(writes)
}

async function writeFilm(
  { app, provider }: Studio,
  run: RunName,
  film: FilmCase,
  member: number,
): Promise<void> {
  const { plan = {}, failsFirst, faults = {}, left } = film
  provider.setFaults(run.key, failsFirst ?? faults)
  await app.call(member, '/start', { ...run, args: plan })
  if (film.isSignalled) await app.call(member, '/approve', { ...run, by: 'writer' })
  if (failsFirst !== undefined) {
    await untilState(app, run, 'compensated')
    provider.setFaults(run.key, faults)
    // A restart is rejected until the failure has been reported.
    await until(`${run.key} restarts`, () => app.call(member, '/restart', run).then(() => true))
  }
  for (const action of Object.keys(faults))
    await until(`${run.key} calls ${action}`, () => provider.actionsOf(run.key).includes(action))
  if (left === childRetries.left) {
    await until(`only the second child of ${run.key} is open`, async () => {
      const [child, other] = (await statusOf(app, run)).steps.flatMap(step => step.child ?? [])
      return other === undefined && /503/.test((await statusOf(app, child as RunName)).waitingFor ?? '')
    })
  }
  await untilState(app, run, ...left)
}
