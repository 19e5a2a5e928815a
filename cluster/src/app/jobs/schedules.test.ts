import { expect, test } from 'vitest'
import { job } from '../model/jobs/definition.ts'
import { type Cluster, range, withCluster } from '../workflows/workflows.fixture.ts'

const Job = job({ type: 'jobs', run: (_: { note?: string }) => undefined })
const yearly = '0 0 1 6 *'
const feedOf = (cluster: Cluster) => cluster.app.wiring.groups.all[0].feed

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
    expect(JSON.stringify(feedOf(cluster).snapshot())).not.toContain('private')
    expect((await app.schedules.list()).schedules.map(({ name }) => name)).toEqual(['other/often', 'acme'])
    for (const name of ['/a', 'a/', 'a/b/c', 'synod.schedule/a', `${'a'.repeat(880)}/b`])
      await expect(app.schedules.set(Job, { name, cron: yearly })).rejects.toThrow('the name of a schedule')
  }))

test('[JB12] pages return each schedule once', () =>
  withCluster(async cluster => {
    cluster.deploy(Job)
    const names = range(3).map(at => `tenant${at}/report`)
    for (const name of names) await cluster.app.schedules.set(Job, { name, cron: yearly })
    for (const { schedules } of [cluster.app, cluster.connect({ sagas: [] })]) {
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
      const dueMs = feedOf(cluster).snapshot('synod.schedule/')[0]?.kept?.timers?.retry
      if (dueMs !== undefined) timers.add(dueMs)
      return runs === 2
    })
    expect([...timers].map(ms => Math.round((ms - Math.min(...timers)) / 1_000))).toEqual([0, 2, 6])
  }))
