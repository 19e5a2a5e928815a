import { expect, test } from 'vitest'
import { z } from 'zod'
import { keyIn } from '../app.fixture.ts'
import { query } from '../index.ts'
import { board, renders } from './board.fixture.ts'
import { Lot, observe, playLive, sleep } from './live.fixture.ts'

const columns = ['todo', 'done']

test.each([
  ['a member', 0, {}],
  ['a client', 3, {}],
  ['a member with some of the groups', 0, { replicas: 3 }],
])('[LQ19] on %s, a card that moves is always in one column', (_, to, layout) =>
  playLive(
    board,
    async ({ connect }) => {
      const [client] = connect(to)
      await client.move(['a', 'done'])
      const seen = renders(client, 'column', columns)
      await sleep(3_000)
      for (let count = 0; count < 10; count++) await client.move(['a', String(columns[count % 2])])
      expect(seen.length).toBeGreaterThan(10)
      expect(new Set(seen.map(states => states.flatMap(({ data = [] }) => data).length))).toEqual(
        new Set([1]),
      )
      expect(seen.flat().filter(({ isStale }) => isStale)).toEqual([])
    },
    layout,
  ),
)

test('[LQ19] queries of different groups change together, also if one group is busy', () =>
  playLive(
    board,
    async ({ sim, apps: [app], connect }) => {
      const keys = [keyIn(0), keyIn(3)]
      const [client] = connect()
      const seen = renders(client, 'price', keys)
      await sleep(3_000)
      for (const node of sim.nodes) sim.slowDisk(node, 20)
      for (let count = 0; count < 5; count++) {
        await app.transaction(tx => Promise.all(keys.map(key => tx.get(Lot, key).raise('u'))))
        await sleep(300)
      }
      expect([...new Set(seen.map(states => states.map(({ data }) => data).join()))]).toEqual([
        '0,0',
        '1,1',
        '2,2',
        '3,3',
        '4,4',
        '5,5',
      ])
      for (const node of sim.nodes) sim.slowDisk(node, 0)
      for (const endMs = Date.now() + 1_200; Date.now() < endMs; ) await app.get(Lot, keyIn(0)).raise('u')
      expect(seen.at(-1)?.[0]?.data).toBeGreaterThan(20)
      expect(seen.flat().filter(({ isStale }) => isStale)).toEqual([])
    },
    { replicas: 3 },
  ))

test.each([0, 3])(
  '[LQ20] under steady writes, runs of different lengths reach a common snapshot on process %i',
  to => {
    const price = query({
      args: z.string(),
      run: (db, _, key) =>
        db.read(Lot, key).then(({ state }) => sleep(key === 'a' ? 29 : 71).then(() => state.price)),
    })
    return playLive({ ...board, price }, async ({ apps: [app], connect }) => {
      const seen = renders(connect(to)[0], 'price', ['a', 'b'])
      await sleep(500)
      for (const endMs = Date.now() + 3_000; Date.now() < endMs; )
        await app.transaction(tx => Promise.all(['a', 'b'].map(key => tx.get(Lot, key).raise('u'))))
      expect(new Set(seen.map(([a]) => a?.data)).size).toBeGreaterThan(8)
      expect(seen.filter(([a, b]) => a?.data !== b?.data || a?.isStale || b?.isStale)).toEqual([])
    })
  },
)

test('[LQ19] a query that lags is marked stale, and the others continue', () => {
  const slow = query({
    run: db => db.read(Lot, 'a').then(({ state }) => sleep(state.price && 3_000).then(() => state.price)),
  })
  return playLive({ ...board, slow }, async ({ apps: [app], connect }) => {
    const [client] = connect()
    const seen = [observe(client.price, 'a'), observe(client.slow)]
    const after = (ms: number) =>
      sleep(ms).then(() => seen.map(({ last, data }) => (last()?.isStale ? 'stale' : data())))
    await sleep(300)
    await app.get(Lot, 'a').raise('u')
    expect([await after(300), await after(300)]).toEqual([
      [0, 0],
      [1, 'stale'],
    ])
    await app.get(Lot, 'a').raise('u')
    expect([await after(50), await after(7_000)]).toEqual([
      [2, 'stale'],
      [2, 2],
    ])
  })
})

test('[LQ19] after a reconnection, the results arrive together', () =>
  playLive(board, async ({ apps: [app], connect, endpoint }) => {
    const [client, network] = connect()
    await client.move(['a', 'done'])
    const seen = renders(client, 'column', columns)
    await sleep(300)
    network.carry = () => sleep(50).then(() => true)
    endpoint(0).disconnectAll()
    await app.get(Lot, 'a').set({ category: 'todo' })
    await sleep(3_000)
    expect([...new Set(seen.map(states => states.map(({ data }) => data?.length).join()))]).toEqual([
      '0,1',
      '1,0',
    ])
  }))

test('[LQ14, LQ19] a batch that exceeds the window is paced, and shown whole', () => {
  const price = query({
    args: z.string(),
    run: async db => `${(await db.read(Lot, 'a')).state.price}`.repeat(100_000),
  })
  return playLive({ ...board, price }, async ({ apps: [app], connect }) => {
    const [client, network] = connect()
    const seen = renders(client as never, 'price', [...'abcde'])
    network.carry = () => sleep(10).then(() => true)
    await sleep(1_000)
    for (let count = 0; count < 8; count++) await sleep(30).then(() => app.get(Lot, 'a').raise('u'))
    await client.raise('a')
    const digits = seen.map(states => states.map(({ data }) => String(data)[0]).join(''))
    expect([digits.filter(one => !/^(.)\1+$/.test(one)), digits.at(-1)]).toEqual([[], '99999'])
    expect(new Set(digits).size).toBeLessThan(10)
  })
})

test('[LQ21] one changed row of 500 sends under 1% of the list, and the others keep their identity', () =>
  playLive(board, async ({ apps: [app], connect }) => {
    for (const from of [0, 250])
      await app.transaction(async tx => {
        for (let price = from; price < from + 250; price++)
          await tx.get(Lot, `card${price}`).set({ category: 'todo', price })
      })
    const [client, { received }] = connect()
    const list = observe(client.column, 'todo')
    await sleep(500)
    const [before, fullBytes] = [new Set(list.data()), received.splice(0).join().length]
    await app.get(Lot, 'card7').set({ price: 490 })
    await sleep(100)
    expect(received.join().length).toBeLessThan(fullBytes / 100)
    expect(list.data()?.filter(row => !before.has(row))).toMatchObject([{ key: 'card7' }])
    expect(list.data()).toEqual(await client.column.read('todo'))
  }))
