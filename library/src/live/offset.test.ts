import { describe, expect, test } from 'vitest'
import { query, range } from '../index.ts'
import { Lot, observe, playLive, sleep } from './live.fixture.ts'

const keysOf = (listed: readonly { key: string }[]): string => listed.map(({ key }) => key).join()

describe.each([
  ['a member', 1, undefined],
  ['a client', 3, undefined],
  ['a member with five groups', 1, 3],
])('a query on %s', (_, at, replicas) => {
  test('[LQ2] [OQ24] a change before a page with an offset moves that page', () => {
    const options = { offset: 2, limit: 1 }
    const found = query({
      run: async db => keysOf(await db.find(Lot, 'byPrice', range({ prefix: ['art'] }), options)),
    })
    const listed = query({ run: async db => keysOf(await db.list(Lot, '', options)) })
    return playLive(
      { found, listed },
      async ({ apps: [app], connect }) => {
        const set = (key: string, category: string, price: number) =>
          app.get(Lot, key).set({ category, price })
        await Promise.all([...'bcdef'].map((key, price) => set(key, 'art', price + 1)))
        const [client] = connect(at)
        const seen = [observe(client.found), observe(client.listed)]
        const after = async (write?: Promise<unknown>) => {
          await write
          await sleep(500)
          return seen.map(({ data }) => data()).join()
        }
        expect(await after()).toBe('d,d')
        expect(await after(set('a', 'art', 0))).toBe('c,c')
        expect(await after(set('a', 'cars', 0))).toBe('d,c')
        expect(await after(app.get(Lot, 'b').remove())).toBe('e,d')
      },
      { replicas },
    )
  })
})

test.each([1, 3])('[LQ1] a page with an offset stays consistent while the rows before it change (%i)', at => {
  const both = query({
    async run(db) {
      const { state } = await db.read(Lot, 'first')
      await sleep(40)
      const [third] = await db.find(Lot, 'byPrice', range({ prefix: ['art'] }), { offset: 2, limit: 1 })
      return (third?.state.price ?? 0) - state.price
    },
  })
  return playLive({ both }, async ({ apps: [app], connect }) => {
    for (const price of [0, 1, 2]) await app.get(Lot, `b${price}`).set({ category: 'art', price })
    const seen = observe(connect(at)[0].both)
    for (let price = 1; price <= 60; price++) {
      await app.transaction(async tx => {
        await tx.get(Lot, 'first').set({ price })
        await tx.get(Lot, `b${price - 1}`).remove()
        await tx.get(Lot, `b${price + 2}`).set({ category: 'art', price: price + 2 })
      })
      await sleep(5)
    }
    expect(seen.states.map(({ data, isStale }) => [data, isStale])).toEqual([[2, false]])
  })
})

test('[OQ25] a live query rejects an invalid offset', () => {
  const invalid = query({ run: db => db.list(Lot, '', { offset: '1' as never }).then(keysOf, String) })
  return playLive({ invalid }, async ({ connect }) => {
    const seen = observe(connect()[0].invalid)
    await sleep(300)
    expect(seen.data()).toMatch(/TypeError.*offset is '1' \(a string\): use an integer of at least 0/)
  })
})

test.each([1, 3])('[OQ24] `until` ends a list, with and without an offset (%i)', at => {
  const pages = query({
    run: async db => [
      keysOf(await db.list(Lot, '', { until: 'p/b' })),
      keysOf(await db.list(Lot, 'p/', { until: 'p/b' })),
      keysOf(await db.list(Lot, 'p/', { until: 'p/b', offset: 1 })),
    ],
  })
  return playLive({ pages }, async ({ apps: [app], connect }) => {
    for (const key of ['a', 'p/a', 'p/b', 'p/b/x', 'p/c']) await app.get(Lot, key).set({ price: 1 })
    const seen = observe(connect(at)[0].pages)
    await sleep(500)
    expect(seen.data()).toEqual(['a,p/a,p/b', 'p/a,p/b', 'p/b'])
  })
})
