import { expect, test } from 'vitest'
import { keyIn, next, play, playGroups } from '../../app.fixture.ts'
import { counter } from '../model/actors/counter.ts'
import { actor } from '../model/actors/definition.ts'

const plans = (credit: number, more: object = {}) =>
  actor({
    type: 'plans',
    alwaysStore: true,
    state: () => ({ credit, limits: { daily: credit }, points: counter(credit), ...more }),
    index: { credit: plan => plan.credit },
    timers: {
      bill: plan => void plan.credit--,
      end: (_, { deleteActor }) => deleteActor(),
    },
    on: {
      look: plan => plan,
      clone: plan => structuredClone(plan),
      set: (plan, fields: object) => Object.assign(plan, fields),
      limit(plan, daily: number) {
        plan.limits.daily = daily
      },
      earn: (plan, points: number) => plan.points.add(points),
      arm: (_, name: 'bill' | 'end', { timer }) => timer(name, 1_000),
      close(plan, _, { deleteActor }) {
        deleteActor()
        return plan.points.value
      },
    },
  })
const Plan = plans(100)
const initial = { credit: 100, limits: { daily: 100 }, points: 100 }

test('[AP80] deletion removes the state, timers and counters, in local and remote groups', () =>
  playGroups(
    () => [Plan],
    async ({ apps: [app], environment }) => {
      for (const key of [keyIn(0), keyIn(1)]) {
        const plan = app.get(Plan, key)
        for (const remove of [
          plan.close,
          () => plan.arm('end'),
          () => app.transaction(tx => tx.get(Plan, key).close()),
        ]) {
          await Promise.all([plan.set({ credit: 5 }), plan.earn(7), plan.arm('bill')])
          const updates = app.watch(Plan, key)
          await next(updates, ({ actors }) => actors[0]?.state.credit === 5)
          await remove()
          await next(updates, ({ actors }) => actors[0]?.state.credit === 100)
          await updates.return()
          await environment.sleep(1_100)
          expect(await plan.look()).toEqual(initial)
          expect([...(await app.list(Plan, '')), ...(await app.find(Plan, 'credit', 100))]).toEqual([])
        }
      }
    },
  ))

test('[AP80] one commit can delete and recreate an actor, and no concurrent add is lost', () =>
  play([Plan], async ({ apps }) => {
    const plan = apps[0].get(Plan, 'a')
    const [, , closed] = await Promise.all([plan.earn(1), plan.earn(2), plan.close(), plan.earn(4)])
    expect([closed, (await plan.look()).points]).toEqual([103, 104])
    const read = Promise.withResolvers<void>()
    const added = read.promise.then(() => apps[1].get(Plan, 'a').earn(10))
    const paid = await apps[0].transaction(async tx => {
      const points = await tx.get(Plan, 'a').close()
      read.resolve()
      await added
      return points
    })
    expect(paid).toBe(114)
  }))

test('[AP81] any write stores the whole actor, and a read stores nothing', () => {
  const Later = plans(0, { tier: 'free' })
  return play(
    [Plan],
    async ({ apps: [old, later] }) => {
      expect(await old.get(Plan, 'a').set({ credit: 100 })).toEqual(initial)
      await old.get(Plan, 'b').limit(100)
      await old.get(Plan, 'c').earn(0)
      await old.get(Plan, 'read').clone()
      expect((await old.list(Plan, '')).map(({ key }) => key).sort()).toEqual(['a', 'b', 'c'])
      for (const key of 'abc')
        expect(await later.get(Later, key).look()).toEqual({ ...initial, tier: 'free' })
      expect(await old.get(Plan, 'a').look()).toEqual(initial)
      await later.get(Later, 'a').set({ tier: 'free' })
      expect(await old.get(Plan, 'a').look()).toEqual({ ...initial, tier: 'free' })
    },
    [Later],
  )
})

const jobs = (timers: Record<string, (job: { runs: number }) => void>) =>
  actor({
    type: 'jobs',
    state: () => ({ runs: 0 }),
    timers,
    on: {
      add: job => ++job.runs,
      arm: (_, name: string, { timer }) => timer(name, 100),
      cancel: (_, name: string, { cancelTimer }) => cancelTimer(name),
      remove: (_, __, { deleteActor }) => deleteActor(),
    },
  })

test('[AP83] a throwing timer backs off, and admits only the calls that remove it', () => {
  let attempts = 0
  const broken = () => {
    attempts += 1
    throw new Error('broken')
  }
  const Job = jobs({ broken, later: job => void job.runs++ })
  return play([Job], async ({ apps: [app], environment }) => {
    const job = app.get(Job, 'a')
    await job.arm('broken')
    await job.arm('later')
    await environment.sleep(9_000)
    expect(attempts).toBeLessThanOrEqual(10)
    for (const call of [job.add, () => job.cancel('later'), () => job.arm('broken')])
      await expect(call()).rejects.toThrow('broken')
    await job.cancel('broken')
    expect(await job.add()).toBe(2)
    await job.arm('broken')
    await environment.sleep(200)
    await app.transaction(tx => tx.get(Job, 'a').remove())
    expect(await job.add()).toBe(1)
  })
})

test('[AP84] old code keeps a timer that only new code defines, and fires its own', () => {
  const known = (job: { runs: number }) => void job.runs++
  const [Old, New] = [
    jobs({ known }),
    jobs({ known, added: job => void Object.assign(job, { runs: job.runs + 10 }) }),
  ]
  return playGroups(
    at => [at === 2 ? New : Old],
    async ({ apps, environment }) => {
      const runs = async () => (await apps[0].list(Old, ''))[0]?.state.runs
      await apps[2].get(New, keyIn(0)).arm('added')
      await environment.sleep(4_000)
      await apps[0].get(Old, keyIn(0)).arm('known')
      await environment.sleep(300)
      expect(await runs()).toBe(1)
      await environment.sleep(8_000)
      expect(await runs()).toBe(11)
    },
  )
})
