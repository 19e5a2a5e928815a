import { expect, expectTypeOf, test } from 'vitest'
import { z } from 'zod'
import { keyIn, play, playGroups } from '../../app.fixture.ts'
import type { Application } from '../../application/application.ts'
import type { Process } from '../../hosts/simulation/process.ts'
import { actor } from '../model/actors/definition.ts'
import { Draft } from '../model/actors/draft.ts'
import { NewerState, type StoredActor } from '../model/actors/row.ts'
import { Invalid } from '../model/actors/schema.ts'
import { readEntries } from '../queries/entries.ts'
import type { Store } from '../store/store.ts'
import { Chat, fill, numbers, readAll } from './chat.fixture.ts'
import { type Collection, collection } from './model/collection.ts'

const rowsIn = (app: Application) => app.wiring.groups.all[0].changeStream.snapshot().map(({ row }) => row)

test('[CO1] an append writes two small rows, at 10 entries and at 20,000', () => {
  let kept: StoredActor = { row: undefined, version: 0 }
  const write = (entries: unknown[]) => {
    const draft = new Draft(Chat, 'a', kept, { now: () => ({ earliestMs: 0, latestMs: 0, wallMs: 0 }) })
    draft.run({ name: 'postAll', args: entries })
    kept = draft.storedAs(1)
    return draft.operations()
  }
  write(numbers(10))
  const early = write(['x'])
  for (const _ of numbers(25)) write(numbers(800))
  const late = write(['x'])
  expect(late).toHaveLength(2)
  expect(JSON.stringify(late).length - JSON.stringify(early).length).toBe('20012'.length - '11'.length)
})

test('[CO2] batched and conflicting calls and transactions get one index each; failed ones get none', () =>
  play([Chat], async ({ apps }) => {
    const post = async (entry: number) => {
      const app = apps[entry % 3] as Application
      const failed = expect(app.get(Chat, 'a').fail()).rejects.toThrow('failed')
      const index =
        entry % 2 ? app.get(Chat, 'a').post(entry) : app.transaction(tx => tx.get(Chat, 'a').post(entry))
      await failed
      return index
    }
    const indexes = await Promise.all(numbers(60).map(post))
    const aborted = apps[0].transaction(async tx => {
      await tx.get(Chat, 'a').post('aborted')
      await tx.get(Chat, 'b').fail()
    })
    await expect(aborted).rejects.toThrow('failed')
    const log = await readAll(apps[0], 'a')
    expect(indexes.map(index => log[index])).toEqual(numbers(60))
    expect(log).toHaveLength(60)
  }))

test('[CO2] a timer appends once; a failing timer and the calls that it blocks append nothing', () =>
  play([Chat], async ({ apps: [app], environment }) => {
    const chat = app.get(Chat, 'a')
    await chat.arm('remind')
    await chat.arm('broken')
    await environment.sleep(1_000)
    await app.transaction(async tx => {
      await expect(tx.get(Chat, 'a').post('blocked')).rejects.toThrow('broken timer')
      await tx.get(Chat, 'a').repair()
    })
    await environment.sleep(500)
    expect(await readAll(app, 'a')).toEqual(['reminder'])
    expect(rowsIn(app)).toHaveLength(2)
  }))

test('[CO3] every process reads pages from either end, with any key', () =>
  playGroups(
    () => [Chat],
    async ({ apps }) => {
      const keys = ['a', 'a/', 'a/b', 'a/b/c', 'ab', 'a/chats#log[]', 'k'.repeat(900)]
      for (const [at, key] of keys.entries()) await apps[0].get(Chat, key).postAll(numbers(5, at))
      for (const [at, key] of keys.entries()) {
        const app = apps[at % 5] as Application
        expect(await readAll(app, key, { limit: 2 })).toEqual(numbers(5, at))
        expect(await readAll(app, key, { limit: 2, reverse: true })).toEqual(numbers(5, at).reverse())
      }
      const [app] = apps
      expect(await app.entries(Chat, 'a', 'log', { after: 3, limit: 1 })).toEqual({
        entries: [{ index: 4, value: 4 }],
        length: 5,
      })
      expect(await readAll(app, 'a', { after: 9 })).toEqual([])
      expect(await readAll(app, 'a', { after: 0, reverse: true })).toEqual([])
      expect(await readAll(app, 'a', { after: 9, reverse: true })).toHaveLength(5)
      expect(await app.entries(Chat, 'none', 'log')).toEqual({ entries: [], length: 0 })
      for (const options of [
        { limit: 0 },
        { limit: 1_001 },
        { after: '3' },
        { after: 0.5 },
        { reverse: 1 },
        { before: 1 },
      ]) {
        await expect(app.entries(Chat, 'a', 'log', options as never)).rejects.toThrow(Object.keys(options)[0])
      }
      // @ts-expect-error: not a collection
      await expect(app.entries(Chat, 'a', 'topic')).rejects.toThrow('has no collection')
    },
  ))

test('[CO3] a read starts again if its generation is deleted meanwhile, and reports missing entries', async () => {
  const read = (generations: string[]) => {
    const store = {
      readRows: async () => [
        {
          version: 1,
          value: { state: {}, collections: { log: { generation: generations.shift(), length: 1 } } },
        },
      ],
      read: async ([row]: { key: string }[]) => [
        { value: row?.key.includes('new') ? { entries: [null] } : null },
      ],
    }
    return readEntries(store as unknown as Store, { actor: Chat, key: 'a', field: 'log' }, {}, { dueAt: 0 })
  }
  expect((await read(['old', 'new'])).entries).toEqual([{ index: 0, value: null }])
  await expect(read(['old', 'old'])).rejects.toThrow('are missing')
})

test.each(['clear', 'remove'] as const)('[CO4] after %s, only the new generation remains', method =>
  play([Chat], async ({ apps: [app], environment }) => {
    await fill(app, 'a', 300)
    await fill(app, 'a/b', 1)
    const { next: after } = await app.entries(Chat, 'a', 'log')
    await app.get(Chat, 'a')[method]()
    expect(await app.get(Chat, 'a').post('second')).toBe(0)
    await app.transaction(async tx => {
      await tx.get(Chat, 'a').post('dropped')
      await tx.get(Chat, 'a')[method]()
      await tx.get(Chat, 'a').post('third')
    })
    await expect(readAll(app, 'a', { after })).rejects.toThrow(RangeError)
    await environment.sleep(2_000)
    expect([await readAll(app, 'a'), await readAll(app, 'a/b')]).toEqual([['third'], [0]])
    expect(rowsIn(app)).toHaveLength(4)
  }),
)

test('[CO5] a new leader resumes garbage collection, without the definition', () =>
  playGroups(
    at => (at === 4 ? [Chat] : []),
    async ({ sim, apps, processes, environment }) => {
      await fill(apps[4], keyIn(0), 1_500)
      const leader = processes.find(({ replicas }) => replicas[0]?.leads) as Process
      const follower = apps.find(app => app !== leader.application) as Application
      await apps[4].get(Chat, keyIn(0)).remove()
      for (let ms = 0; ms < 2_000 && rowsIn(leader.application).length >= 1_500; ms++)
        await environment.sleep(1)
      expect(rowsIn(leader.application).length).toBe(1_251)
      sim.crash(leader.node)
      await leader.application.wiring.end()
      await environment.sleep(5_000)
      expect(rowsIn(follower).length).toBe(0)
    },
  ))

const ArrayChat = actor({
  type: 'chats',
  state: () => ({ log: null as unknown }),
  on: { set: (chat, log: unknown) => void Object.assign(chat, { log }) },
})

test('[CO6] an array of 10,001 entries becomes a collection with its next change', () =>
  play(
    [ArrayChat],
    async ({ apps: [old, app], environment }) => {
      await old.get(ArrayChat, 'a').set(numbers(10_001))
      const chat = app.get(Chat, 'a')
      expect((await chat.show()).log).toBe(10_001)
      expect((await app.read(Chat, 'a')).state.log).toBe(10_001)
      const { entries, next: after } = await app.entries(Chat, 'a', 'log', { limit: 1 })
      expect(entries).toEqual([{ index: 0, value: 0 }])
      await environment.sleep(500)
      expect(rowsIn(app)).toHaveLength(1)
      expect(await chat.post(10_001)).toBe(10_001)
      expect(await readAll(app, 'a', { after })).toEqual(numbers(10_001, 1))
      expect(await readAll(app, 'a', { reverse: true })).toEqual(numbers(10_002).reverse())
      await expect(old.get(ArrayChat, 'a').set([])).rejects.toThrow(NewerState)
      await chat.remove()
      await environment.sleep(2_000)
      expect(rowsIn(app)).toEqual([])
      await old.get(ArrayChat, 'a').set('text')
      await expect(chat.post(1)).rejects.toThrow('not an array')
    },
    [Chat],
  ))

test('[CO6] migrate fills a collection, and keeps those that it omits', () => {
  const Next = actor({
    type: 'chats',
    version: 2,
    state: () => ({ log: collection(), topics: collection<string>() }),
    migrations: { 2: { from: ['topic'], to: ['topics'], run: ({ topic }) => ({ topics: [topic] }) } },
    on: { rename: (chat, topic: string) => [chat.log.length, chat.topics.append(topic)] },
  })
  return play(
    [Chat],
    async ({ apps: [old, app] }) => {
      await fill(old, 'a', 3)
      expect(await app.get(Next, 'a').rename('x')).toEqual([3, 1])
      expect((await app.entries(Next, 'a', 'topics')).entries.map(({ value }) => value)).toEqual(['', 'x'])
    },
    [Next],
  )
})

test('[CO7] code without the field preserves the collection, and deletes it with the actor', () => {
  const Old = actor({
    type: 'chats',
    state: () => ({ topic: '' }),
    on: {
      rename: (chat, topic: string) => Object.assign(chat, { topic }),
      remove: (_chat, _args, { deleteActor }) => deleteActor(),
    },
  })
  return play(
    [Chat],
    async ({ apps: [app, old], environment }) => {
      await fill(app, 'a', 3)
      for (const topic of ['x', '']) expect(await old.get(Old, 'a').rename(topic)).toEqual({ topic })
      expect(await readAll(app, 'a')).toEqual([0, 1, 2])
      await old.get(Old, 'a').remove()
      await environment.sleep(2_000)
      expect(rowsIn(app)).toEqual([])
    },
    [Old],
  )
})

test('[CO8] results, reads, queries and subscriptions have the length; entries are copies', () =>
  play([Chat], async ({ apps }) => {
    const [app] = apps
    const entry = { state: {}, timers: { remind: 0 } }
    await app.get(Chat, 'a').post(entry)
    const state = await app.get(Chat, 'a').show()
    expectTypeOf(state).toEqualTypeOf<{ topic: string; log: number }>()
    expect(state).toEqual({ topic: '', log: 1 })
    expect((await app.read(Chat, 'a')).state).toEqual(state)
    expect([...(await app.list(Chat, ''))]).toEqual([{ key: 'a', state }])
    expect([...(await app.find(Chat, 'size', 1))]).toEqual([{ key: 'a', state }])
    expect(JSON.stringify(await app.watch(Chat, 'a').next())).toContain('"log":1')
    for (const one of apps) Object.assign((await readAll(one, 'a'))[0] as object, { state: 1 })
    expect(await readAll(app, 'a')).toEqual([entry])
    for (const invalid of [undefined, new Map(), { n: Number.NaN }]) {
      await expect(app.get(Chat, 'a').post(invalid)).rejects.toThrow('an entry of chats.log')
    }
  }))

test('[CO8] schemas validate entries, and a collection cannot be replaced or changed late', () => {
  let leaked: Collection<number> | undefined
  const Wallet = actor({
    type: 'wallets',
    alwaysStore: true,
    state: () => ({ ledger: collection<number>() }),
    schema: { state: z.strictObject({}), entries: { ledger: z.int() } },
    on: {
      add(wallet, cents: number) {
        leaked = wallet.ledger
        wallet.ledger.append(cents)
        return [JSON.stringify(wallet), { ...wallet }]
      },
      replace: wallet => void Object.assign(wallet, { ledger: collection() }),
    },
  })
  return play([Wallet], async ({ apps: [app] }) => {
    const wallet = app.get(Wallet, 'a')
    await expect(wallet.add(0.5)).rejects.toThrow(Invalid)
    expect(await wallet.add(1)).toEqual(['{"ledger":1}', { ledger: 1 }])
    expect(() => leaked?.append(2)).toThrow('after its method has returned')
    await expect(wallet.replace()).rejects.toThrow('cannot be replaced')
    const { entries } = await app.entries(Wallet, 'a', 'ledger')
    expectTypeOf(entries.map(({ value }) => value)).toEqualTypeOf<number[]>()
  })
})

test('[CO9] limits reject single calls, and split batches and pages', () =>
  play([Chat], async ({ apps: [app] }) => {
    const [chat, large] = [app.get(Chat, 'a'), 'x'.repeat(900_000)]
    for (const entries of [[large + large], [large, large, large], numbers(901)]) {
      await expect(chat.postAll(entries)).rejects.toThrow(RangeError)
    }
    const tooMany = app.transaction(async tx => {
      for (const key of ['a', 'b']) await tx.get(Chat, key).postAll(numbers(500))
    })
    await expect(tooMany).rejects.toThrow('Use several transactions')
    await Promise.all(numbers(5).map(() => chat.post(large)))
    expect((await app.entries(Chat, 'a', 'log')).entries.length).toBeLessThan(5)
    expect((await readAll(app, 'a', { reverse: true })).length).toBe(5)
    await Promise.all(numbers(4).map(at => app.get(Chat, 'b').postAll(numbers(400, at * 400))))
    expect(await readAll(app, 'b')).toEqual(numbers(1_600))
    await Promise.all(numbers(5).map(() => app.transaction(tx => tx.get(Chat, 'c').postAll(numbers(400)))))
    expect((await app.entries(Chat, 'c', 'log')).length).toBe(2_000)
  }))

test('[CO9] timers that are too large together fire in separate commits', () => {
  const flush = ({ log }: { log: Collection<number> }) => {
    for (const entry of numbers(501)) log.append(entry)
  }
  const Meter = actor({
    type: 'meters',
    state: () => ({ log: collection<number>() }),
    timers: { daily: flush, monthly: flush },
    on: {
      arm(_meter, _, { timer }) {
        timer('daily', 50)
        timer('monthly', 50)
      },
    },
  })
  return play([Meter], async ({ apps: [app], environment }) => {
    await app.get(Meter, 'a').arm()
    await environment.sleep(3_000)
    expect((await app.entries(Meter, 'a', 'log')).length).toBe(1_002)
  })
})
