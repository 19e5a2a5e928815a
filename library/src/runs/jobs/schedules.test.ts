import { expect, test } from 'vitest'
import type { Application } from '../../application/application.ts'
import { applicationMetrics } from '../../hosts/join/metrics.ts'
import { hang } from '../worker/sagas.fixture.ts'
import { type Cluster, range, withCluster } from '../workflows/workflows.fixture.ts'
import { job } from './model/definition.ts'
import { blockageOf } from './model/rows.ts'

const Job = job({ type: 'jobs', run: (_: { note?: string }) => undefined })
const yearly = '0 0 1 6 *'
const changeStreamOf = (cluster: Cluster) => cluster.app.wiring.groups.all[0].changeStream

test('[JB11] erase removes the schedules of a tenant with their arguments and runs, and no others', () =>
  withCluster(async cluster => {
    cluster.deploy(Job)
    const { app } = cluster
    await app.schedules.set(Job, { name: 'acme/often', cron: '* * * * * *', args: { note: 'private' } })
    for (const name of ['acme', 'other/often']) await app.schedules.set(Job, { name, cron: yearly })
    await cluster.sleep(1_500)
    expect((await app.sagas.list()).runs[0]?.key).toMatch(/^acme\/often-\d/)
    await app.erase('acme/', { cancelSagas: true })
    await cluster.sleep(1_500)
    expect(JSON.stringify(changeStreamOf(cluster).snapshot())).not.toContain('private')
    expect((await app.schedules.list()).schedules.map(({ name }) => name)).toEqual(['other/often', 'acme'])
    for (const name of ['/a', 'a/', 'a/b/c', 'synod.schedule/a', `${'a'.repeat(880)}/b`])
      await expect(app.schedules.set(Job, { name, cron: yearly })).rejects.toThrow('the name of a schedule')
  }))

test.each([
  ['the same', 'scheduled', 0],
  ['other', 'manual', 1],
])('[JB60] a date whose key was used with %s arguments starts no run', (_, note, parkedRuns) =>
  withCluster(async cluster => {
    cluster.deploy(Job)
    const { app } = cluster
    await app.schedules.set(Job, { cron: '20 * * * * *', args: { note: 'scheduled' } })
    const key = `schedule-${new Date((await app.schedules.status(Job))?.nextAt ?? 0).toISOString()}`
    await app.run(Job, key, { note })
    await cluster.until(async () => (await app.schedules.status(Job))?.lastKey === key)
    const states = (await app.sagas.list()).runs.map(({ state }) => state)
    expect(states.toSorted()).toEqual(['completed', ...range(parkedRuns).map(() => 'parked')])
  }),
)

test('[JB12] pages return each schedule once', () =>
  withCluster(async cluster => {
    cluster.deploy(Job)
    const names = range(3).map(at => `tenant${at}/report`)
    for (const name of names) await cluster.app.schedules.set(Job, { name, cron: yearly })
    for (const { schedules } of [cluster.app, cluster.connect({ runs: [] })]) {
      const first = await schedules.list({ limit: 2 })
      const last = await schedules.list({ limit: 1_000, after: first.next })
      expect([...first.schedules, ...last.schedules].map(({ name }) => name)).toEqual(names)
      expect(last).toMatchObject({ schedules: { length: 1 }, next: undefined })
      await expect(schedules.list({ limit: 1_001 })).rejects.toThrow(RangeError)
    }
  }))

test('[JB8] a waiting date backs off, and starts after the previous run', () =>
  withCluster(async cluster => {
    let runs = 0
    const Slow = job({ type: 'slow', run: () => ++runs === 1 && cluster.sleep(6_000) })
    cluster.deploy(Slow)
    const set = (cron: string) => cluster.app.schedules.set(Slow, { cron, overlap: 'wait' })
    await set('* * * * * *')
    await cluster.until(() => runs === 1)
    await cluster.sleep(1_300)
    await set(yearly)
    const timers = new Set<number>()
    await cluster.until(() => {
      const dueMs = changeStreamOf(cluster).snapshot('synod.schedule/')[0]?.kept?.timers?.retry
      if (dueMs !== undefined) timers.add(dueMs)
      return runs === 2
    })
    expect([...timers].map(ms => Math.round((ms - Math.min(...timers)) / 1_000))).toEqual([0, 2, 6])
  }))

function scheduleMetrics({ wiring }: Application): Record<string, number> {
  const metrics = applicationMetrics(wiring).filter(({ name }) => name.startsWith('synod_app_schedule'))
  const entries = metrics.flatMap(({ name, samples }) =>
    samples.map(({ labels, value }) => [`${name.split('_')[3]} ${labels?.cause}`, value] as const),
  )
  return Object.fromEntries(entries.filter(([, value]) => value !== 0))
}

test.each(['skip', 'wait'] as const)(
  '[JB40, JB41] with the overlap %s, the status and every member report a failing run until it ends',
  overlap =>
    withCluster(async cluster => {
      const run = () => Promise.reject(new Error('refused '.repeat(100)))
      const Failing = job({ type: 'failing', backoff: { initialMs: 60_000, maxMs: 60_000 }, run })
      cluster.deploy()
      const client = cluster.connect({ runs: [Failing] })
      const status = () => client.schedules.status(Failing)
      expect(await status()).toBeUndefined()
      await client.schedules.set(Failing, { cron: '* * * * * *', overlap })
      await cluster.until(async () => ((await status())?.blocked?.skippedDates ?? 0) >= 1)
      await client.schedules.set(Failing, { cron: yearly, overlap })
      cluster.restart()
      await cluster.sleep(1_200)

      const { lastKey = '', blocked } = (await status()) ?? {}
      const since = Date.parse(lastKey.slice('schedule-'.length)) + 1_000
      expect(blocked).toEqual({
        runKey: lastKey,
        error: 'refused '.repeat(100).slice(0, 500),
        since,
        skippedDates: 1,
        heldDate: overlap === 'wait' ? since + 1_000 : undefined,
      })
      expect((await cluster.app.schedules.list()).schedules).toMatchObject([{ blocked }])
      for (const member of cluster.members)
        expect(scheduleMetrics(member)).toEqual({
          'blocked failing_run': 1,
          'delay failing_run': expect.toSatisfy(seconds => seconds > 1 && seconds < 5),
        })

      // No further date comes, so only the check of the run can end the report.
      await client.sagas.cancel(Failing, lastKey)
      await cluster.until(async () => (await status())?.blocked === undefined)
      expect((await status())?.lastKey === lastKey).toBe(overlap === 'skip')
      expect(scheduleMetrics(cluster.app)).toEqual({})
    }),
)

test('[JB41] the metrics distinguish a long run from a date that no process can start', () =>
  withCluster(async cluster => {
    const Slow = job({ type: 'slow', run: hang })
    cluster.deploy(Slow)
    await cluster.app.schedules.set(Slow, { cron: '* * * * * *' })
    await cluster.connect({ runs: [Job], worker: false }).schedules.set(Job, { cron: '* * * * * *' })
    await cluster.sleep(3_200)
    expect(scheduleMetrics(cluster.follower)).toEqual({
      'blocked unfinished_run': 1,
      'delay unfinished_run': expect.toSatisfy(seconds => seconds > 1),
      'delay not_started': expect.toSatisfy(seconds => seconds > 2),
    })
  }))

test('[JB40] the record of a run before the last one is ignored', () => {
  const state = { schedule: null, dueAtMs: null, retryMs: 0, blockage: { runKey: 'a', sinceMs: 1, dates: 1 } }
  expect(['a', 'b'].map(lastKey => blockageOf({ ...state, lastKey }))).toEqual([state.blockage, undefined])
})
