import { type ReplicaData, replicaAddress, replicaData } from '@synod/actors'
import type { NodeId } from '@synod/runtime/protocol'
import { describe, expect, test } from 'vitest'
import { play } from '../../app.fixture.ts'
import { environment } from '../../application/releasable-timers.ts'
import { actor } from '../model/actors/definition.ts'
import { Courier } from '../queries/courier.fixture.ts'
import { ChangeStream } from './change-stream.ts'
import { Indexes } from './indexes.ts'
import { ReadPacer } from './read-pacer.ts'

const Thing = actor({
  type: 'things',
  state: () => ({ value: null as unknown }),
  index: {
    value({ value }) {
      if (value === 'throw') throw new Error('no idea')
      return (value === 'NaN' ? Number.NaN : (value ?? undefined)) as string | number | boolean | undefined
    },
  },
  on: {
    set(thing, { value }: { value: unknown }) {
      thing.value = value
    },
    look: thing => thing.value,
  },
})

describe('an index', () => {
  const keysOf = (listed: readonly { readonly key: string }[]) => listed.map(({ key }) => key)

  test('[AP50] has every change that was confirmed before, in whichever process', () =>
    play([Courier], async ({ apps }) => {
      const [one, other, third] = apps
      for (const app of apps) expect(await app.find(Courier, 'free', 'north')).toEqual([])
      for (const [at, app] of apps.entries()) {
        await app.get(Courier, `c/${at}`).start({ zone: 'north' })
        for (const asked of apps) expect(await asked.find(Courier, 'free', 'north')).toHaveLength(at + 1)
      }
      await other.get(Courier, 'c/1').assign({ order: 'x' })
      await third.get(Courier, 'c/2').start({ zone: 'south' })
      expect(await one.find(Courier, 'free', 'north')).toEqual([
        { key: 'c/0', state: { isFree: true, zone: 'north', order: '' } },
      ])
      expect(keysOf(await one.find(Courier, 'free', 'south'))).toEqual(['c/2'])
      expect(keysOf(await one.find(Courier, 'order', 'x'))).toEqual(['c/1'])
    }))

  test('[AP50] gives pages in the order of lists, and refuses what a list refuses', () =>
    play([Courier], async ({ apps: [app] }) => {
      const all = Array.from({ length: 600 }, (_, at) => `a/${1_000 + at}`)
      await Promise.all(all.map(key => app.get(Courier, key).start({ zone: 'north' })))
      expect(keysOf(await app.find(Courier, 'free', 'north'))).toEqual(all)
      const page = await app.find(Courier, 'free', 'north', { after: 'a/1498', limit: 3 })
      expect(keysOf(page)).toEqual(all.slice(499, 502))
      await expect(app.find(Courier, 'free', 'north', { limit: 0 })).rejects.toThrow('from 1 to 10000')
    }))

  test('[AP38] [AP50] follows the replica to other contents, before any change is reported', async () => {
    const replicas: ReplicaData[] = []
    for (const key of ['ann', 'bob']) {
      await play([Courier], async ({ apps, sim }) => {
        await apps[0].get(Courier, key).start({ zone: 'north' })
        replicas.push(replicaData(sim.state(replicaAddress('n1' as NodeId, 'app.0'))))
      })
    }
    let at = 0
    const changeStream = new ChangeStream(() => replicas[at])
    const indexes = new Indexes(changeStream, environment, new ReadPacer(environment))
    const found = () => [...indexes.ofType('couriers')]
    expect(found()).toMatchObject([{ row: 'ann/couriers' }])
    at = 1
    expect(found()).toMatchObject([{ row: 'bob/couriers' }])
  })

  test('[AP54] may be another one in newer code, which works beside the older', () => {
    const definition = { ...Courier.definition, index: { zone: ({ zone }: { zone: string }) => zone } }
    const Newer = actor(definition as never) as unknown as typeof Courier
    return play(
      [Courier],
      async ({ apps: [older, newer] }) => {
        await older.get(Courier, 'ann').start({ zone: 'north' })
        await newer.get(Newer, 'bob').start({ zone: 'north' })
        await newer.get(Newer, 'bob').assign({ order: 'x' })
        expect(keysOf(await older.find(Courier, 'free', 'north'))).toEqual(['ann'])
        expect(keysOf(await newer.find(Newer, 'zone' as 'free', 'north'))).toEqual(['ann', 'bob'])
        await expect(newer.find(Newer, 'free', 'north')).rejects.toThrow(
          'couriers has no index free (defined indexes: zone)',
        )
      },
      [Newer],
    )
  })

  test.each([
    ['throw', 'no idea'],
    [
      'NaN',
      'it returns NaN instead of a string, a finite number, a Date, a bigint, true, false or undefined',
    ],
    [
      {},
      'it returns a value of type object instead of a string, a finite number, a Date, a bigint, true, false or undefined',
    ],
    ['x'.repeat(901), 'it returns 901 characters, but the limit is 900'],
  ])('[AP55] whose function fails with %j lets the call fail, and nothing happens', (value, reason) =>
    play([Thing], async ({ apps: [app] }) => {
      await app.get(Thing, 'a').set({ value: 1 })
      const failing = app.get(Thing, 'a').set({ value })
      await expect(failing).rejects.toThrow(`the index value of things fails for a: ${reason}`)
      expect(await app.get(Thing, 'a').look()).toBe(1)
      expect(keysOf(await app.find(Thing, 'value', 1))).toEqual(['a'])
    }),
  )

  test('[AP55] names actors whose values it cannot tell, and they can be repaired', () => {
    const { index: _, ...rest } = Thing.definition
    const Older = actor(rest as never) as unknown as typeof Thing
    return play(
      [Thing],
      async ({ apps: [app, older] }) => {
        for (const [key, value] of Object.entries({ a: true, b: 'throw', c: true }))
          await older.get(Older, key).set({ value })
        const found = await app.find(Thing, 'value', true, { allowIncomplete: true })
        expect(keysOf(found)).toEqual(['a', 'c'])
        expect(found.unreadable).toEqual([
          { key: 'b', reason: 'the index value of things fails for b: no idea' },
        ])
        expect(await app.get(Thing, 'b').look()).toBe('throw')
        await app.get(Thing, 'b').set({ value: true })
        expect(await app.find(Thing, 'value', true)).toHaveLength(3)
      },
      [Older],
    )
  })
})
