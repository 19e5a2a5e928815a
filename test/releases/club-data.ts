/** The data that is written to club.ts. A batch has each kind of data once, under keys that start with its name. */
import assert from 'node:assert/strict'
import { until } from '../processes/cluster.fixture.ts'
import type { Schedule } from './club.ts'
import type { Offices } from './offices.ts'
import type { Faults, Provider } from './provider.ts'

/** More members than replicas, so that each has only some groups. */
export const clubSize = 5

/** The writer's wall clock starts here. So `pastDate` is due in every test, and was not when it was stored. */
export const writtenAt = Date.UTC(2020, 5, 1)
export const pastDate = Date.UTC(2021, 2, 1)
const futureDate = Date.UTC(2999, 0, 1)

export interface SagaCase {
  /** The arguments and options of its start. */
  readonly start?: object
  readonly faults?: Faults[string]
  /** Whether it gets no signal before it starts. */
  readonly isUnapproved?: true
  /** The state in which it is left, and a part of its `waitingFor`. */
  readonly left: readonly [state: string, waitingFor?: string]
  /** The route that continues it. Without one, it continues automatically. */
  readonly resume?: string
  readonly end: 'completed' | 'compensated'
  /** The external calls that remain. */
  readonly actions: readonly string[]
}
export type SagaCases = Readonly<Record<string, SagaCase>>

const ships = { end: 'completed', actions: ['ship'] } as const
const refunds = { end: 'compensated', actions: ['refund'] } as const
const waits = { isUnapproved: true, left: ['waiting', 'approved'] } as const
const refundParks = { faults: { ship: 'decline', refund: 'decline' }, left: ['parked'] } as const

export const sagaCases: SagaCases = {
  completed: { left: ['completed'], end: 'completed', actions: [] },
  compensated: { faults: { ship: 'decline' }, left: ['compensated'], end: 'compensated', actions: [] },
  signalled: { ...waits, resume: '/approve', ...ships },
  cancelled: { ...waits, resume: '/cancel', ...refunds },
  rescheduled: {
    start: { trialEndsAt: futureDate },
    left: ['waiting', 'trial'],
    resume: '/end-trial',
    ...ships,
  },
  'parked-step': { faults: { ship: 'fail' }, left: ['parked'], resume: '/retry', ...ships },
  'parked-undo': { ...refundParks, resume: '/retry', ...refunds },
  skipped: { ...refundParks, resume: '/skip', end: 'compensated', actions: [] },
  compensating: { faults: { ship: 'decline', refund: 'fail' }, left: ['compensating', '503'], ...refunds },
}

/** These wait only while the wall clock is before `pastDate`. */
export const datedSagaCases: SagaCases = {
  'trial-ends': { start: { trialEndsAt: pastDate }, left: ['waiting', 'trial'], ...ships },
  'starts-later': {
    start: { at: pastDate },
    left: ['waiting'],
    end: 'completed',
    actions: ['charge', 'ship'],
  },
}

export interface Status {
  readonly state: string
  readonly waitingFor?: string
}

export async function writeSagas(
  app: Offices,
  provider: Provider,
  batch: string,
  cases: SagaCases,
): Promise<void> {
  const writes = Object.entries(cases).map(async ([name, { start, faults = {}, isUnapproved, left }], at) => {
    const key = `${batch}-${name}`
    const [state, waitingFor = ''] = left
    provider.setFaults(key, faults)
    if (!isUnapproved) await app.call(at, '/approve', { key })
    await app.call(at, '/start', { key, ...start })
    await until(`${key} is ${state}`, async () => {
      const status = (await app.call(at, '/status', { key })) as Status
      assert.equal(status.state, state)
      return (status.waitingFor ?? '').includes(waitingFor)
    })
  })
  await Promise.all(writes)
  assert.equal(await app.call(0, '/approve', { key: `${batch}-unstarted` }), 'buffered')
}

/** Returns the balance. Repeating a deposit has no effect. */
export function deposit(app: Offices, batch: string, owner: string, cents: number): Promise<unknown> {
  const key = `${batch}-${owner}`
  return app.call(cents, '/deposit', { key, id: `${key} ${cents}`, team: batch, cents })
}

export async function writeWallets(app: Offices, batch: string): Promise<void> {
  for (const cents of [101, 202, 303]) await deposit(app, batch, 'ann', cents)
  await deposit(app, batch, 'bob', 40)
  await app.call(0, '/clear', { key: `${batch}-bob` })
  await deposit(app, batch, 'bob', 54)
  await deposit(app, batch, 'cem', 7)
}

export async function writeSchedules(app: Offices, batch: string): Promise<void> {
  const yearly = { cron: '0 9 1 1 *', timeZone: 'Asia/Tokyo' }
  const schedules: Readonly<Record<string, Schedule>> = {
    past: { at: pastDate },
    future: { at: futureDate },
    'all-runs': { ...yearly, missed: 'all' },
    'latest-run': yearly,
  }
  for (const [at, [name, schedule]] of Object.entries(schedules).entries())
    await app.call(at, '/schedule', { key: `${batch}-${name}`, schedule })
}
