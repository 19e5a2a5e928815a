import { describe, expect, test } from 'vitest'
import { type Cluster, play } from '../../app.fixture.ts'
import type { Application } from '../../application/application.ts'
import { actor } from '../model/actors/definition.ts'
import { Courier } from '../queries/courier.fixture.ts'

const keysTo = (count: number) => Array.from({ length: count }, (_, at) => `c${at}`)

/** As many free couriers, of whom all processes know. */
async function withFree({ apps, environment }: Cluster, count: number) {
  await Promise.all(keysTo(count).map(key => apps[0].get(Courier, key).start({ zone: 'north' })))
  await environment.sleep(1_000)
}

/** Takes a courier for an order, and returns who it is. */
const send = (app: Application, order: string, began = () => {}) =>
  app.transaction(async tx => {
    began()
    const courier = await tx.take(Courier, 'free', 'north')
    await courier?.assign({ order })
    return courier?.key
  })

describe('a transaction that takes an actor', () => {
  test.each([[[1, 1, 1]], [[1, 0, 0]], [[0, 2, 1]], [[5, 5, 0]], [[1, 6, 3]], [[10, 1, 1]]])(
    '[AP52] gets another one than 49 others, if the processes have callers like %j',
    shares =>
      play([Courier], async cluster => {
        const { apps } = cluster
        await withFree(cluster, 50)
        const turns = apps.flatMap((app, at) => Array.from({ length: shares[at] ?? 0 }, () => app))
        let attempts = 0
        const calls = keysTo(50).map((order, at) => {
          return send(turns[at % turns.length] as Application, order, () => attempts++)
        })
        expect((await Promise.all(calls)).sort()).toEqual(keysTo(50).sort())
        expect(attempts).toBeLessThanOrEqual(55)
        expect(await Promise.all(apps.map(app => send(app, 'late')))).toEqual([
          undefined,
          undefined,
          undefined,
        ])
      }),
  )

  test('[AP53] gets the last one that nobody else keeps, although others wanted it before', () =>
    play([Courier], async cluster => {
      const { apps, environment } = cluster
      await withFree(cluster, 1)
      const giveUp = (app: Application) =>
        app.transaction(async tx => {
          const courier = await tx.take(Courier, 'free', 'north')
          await environment.sleep(200)
          await courier?.assign({ order: 'none' })
          throw new Error('changed my mind')
        })
      const losers = Promise.allSettled(apps.map(giveUp))
      await environment.sleep(10)
      expect(await Promise.all(apps.map(app => send(app, 'x'))).then(all => all.filter(Boolean))).toEqual([
        'c0',
      ])
      await losers
    }))

  test('[AP53] finds one that another process has just freed', () =>
    play([Courier], async cluster => {
      const { apps } = cluster
      await withFree(cluster, 3)
      for (let round = 0; round < 30; round++) {
        const [one, other] = [apps[(round % 3) as 0], apps[((round + 1) % 3) as 0]]
        const key = (await send(one, `${round}`)) ?? expect.unreachable('nobody is free')
        await Promise.all(
          keysTo(3)
            .filter(free => free !== key)
            .map(free => other.get(Courier, free).assign({ order: 'x' })),
        )
        await other.get(Courier, key).finish({ order: `${round}` })
        expect(await send(one, `${round}`)).toBe(key)
        const finish = (free: string) =>
          other.get(Courier, free).finish({ order: free === key ? `${round}` : 'x' })
        await Promise.all(keysTo(3).map(finish))
      }
    }))

  test('[AP51] sees its own changes, and takes each actor once', () =>
    play([Courier], async cluster => {
      const {
        apps: [app],
      } = cluster
      await withFree(cluster, 2)
      await app.get(Courier, 'c2').start({ zone: 'south' })
      const taken = await app.transaction(async tx => {
        await tx.get(Courier, 'c0').assign({ order: 'x' })
        await tx.get(Courier, 'c2').start({ zone: 'north' })
        const both = await Promise.all([1, 2].map(() => tx.take(Courier, 'free', 'north')))
        return [...both, await tx.take(Courier, 'free', 'north')].map(courier => courier?.key)
      })
      expect(taken.sort()).toEqual(['c1', 'c2', undefined])
    }))

  test('[AP51] does not get one that a timer has just changed', () =>
    play([Courier], async cluster => {
      const {
        apps: [app],
        environment,
      } = cluster
      await withFree(cluster, 1)
      await app.get(Courier, 'c0').stopIn({ ms: 500 })
      const until = environment.nowMs() + 600
      while (environment.nowMs() < until) {
        await app.transaction(async tx => {
          const courier = await tx.take(Courier, 'free', 'north')
          if (courier !== undefined) expect((await courier.look()).isFree).toBe(true)
        })
      }
      expect(await send(app, 'x')).toBe(undefined)
    }))

  test('[AP55] is told if it looks for what no index can have', () =>
    play([Courier], async ({ apps: [app] }) => {
      const reason =
        'couriers, index free: the value must be a string, a finite number, a Date, a bigint, true or false, not undefined'
      const zone = undefined as unknown as string
      await expect(app.transaction(tx => tx.take(Courier, 'free', zone))).rejects.toThrow(reason)
      await expect(app.find(Courier, 'free', zone)).rejects.toThrow(reason)
    }))

  test('[AP55] gets the reason if nobody can tell whether there is one', () => {
    const Newer = actor({ ...Courier.definition, version: 2 } as never) as unknown as typeof Courier
    return play(
      [Courier],
      async ({ apps: [older, newer] }) => {
        await newer.get(Newer, 'ann').start({ zone: 'north' })
        await expect(send(older, 'x')).rejects.toThrow('the state has version 2')
        await older.get(Courier, 'bob').start({ zone: 'north' })
        expect(await send(older, 'x')).toBe('bob')
      },
      [Newer],
    )
  })
})
