/** A partitioned application whose members change their release under load. */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { until } from '../processes/cluster.fixture.ts'
import {
  type Club,
  expectClusterVersion,
  expectPartitioned,
  expectSagasFinish,
  expectWallets,
  finalize,
  startClub,
} from './club.fixture.ts'
import { sagaCases, writeSagas, writeWallets } from './club-data.ts'
import { clubToday, type Offices, officeOf } from './offices.ts'
import { previousSources } from './previous.fixture.ts'
import { previous } from './released.ts'

test('[LV1, LV2] an application survives a rolling upgrade, a rollback, and finalization', async () => {
  const source = await previousSources()
  const released = officeOf(source, clubToday)
  const data = join(source, 'data')
  let program = released
  const club = await startClub(data, {}, () => program)
  const { app } = club
  const runs = () => app.call(0, '/runs', { key: 'ticks' }) as Promise<number[]>
  await app.call(0, '/schedule', { key: 'ticks', schedule: { cron: '* * * * * *', missed: 'all' } })

  for (const [phase, next] of Object.entries({
    upgrade: clubToday,
    rollback: released,
    again: clubToday,
  })) {
    program = next
    for (const names of [app.names.slice(0, 2), app.names.slice(2)]) {
      await expectSurvives(club, `${phase}-${names[0]}`, async () => {
        for (const name of names) {
          await app.stop('SIGKILL', name)
          await app.start(name)
        }
      })
    }
    await expectClusterVersion(app, previous.clusterVersion)
  }
  await expectSurvives(club, 'finalized', () => finalize(app))

  await expect.poll(async () => (await runs()).at(-1)).toBeGreaterThan(Date.now())
  const [first = 0, ...later] = await runs()
  expect(later, 'each run fired once').toEqual(later.map((_, at) => first + 1_000 * (at + 1)))
  // `verify` needs an idle cluster, and can take longer than the second between two runs.
  await app.call(0, '/schedule', { key: 'ticks', schedule: { at: Date.now() + 86_400_000 } })
  await expectPartitioned(app, data)
  await app.verified()
})

/** Writes a batch, runs `change` under load, and then finishes the batch. */
async function expectSurvives(club: Club, batch: string, change: () => Promise<void>): Promise<void> {
  const { app, provider } = club
  await writeWallets(app, batch)
  await writeSagas(app, provider, batch, sagaCases)
  let isRunning = true
  const clients = app.names.map(name => depositWhile(app, `${batch}-load-${name}`, () => isRunning))
  const stop = (): void => {
    isRunning = false
  }
  await Promise.all([change().finally(stop), ...clients])
  provider.faults = {}
  await expectSagasFinish(club, batch, sagaCases, provider.calls.splice(0))
  await expectWallets(app, batch)
}

/** Caps the rate, so that a client's deposits fit in one page. */
const minDepositMs = 400

/** Repeats each deposit on the next member until it is acknowledged. Each must be stored exactly once. */
async function depositWhile(app: Offices, key: string, isRunning: () => boolean): Promise<void> {
  const acknowledged: number[] = []
  let member = 0
  while (isRunning()) {
    const cents = acknowledged.length + 1
    const call = () => app.call(member++, '/deposit', { key, id: `${key} ${cents}`, team: 'load', cents })
    await Promise.all([until(`${key} deposits ${cents}`, () => call().then(() => true)), sleep(minDepositMs)])
    acknowledged.push(cents)
  }
  expect(await app.call(member, '/payments', { key })).toEqual(acknowledged)
}
