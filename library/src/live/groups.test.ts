import { expect, test } from 'vitest'
import { z } from 'zod'
import { keyIn } from '../app.fixture.ts'
import { numbered } from '../data/queries/deployments.fixture.ts'
import { PublicError, query, range } from '../index.ts'
import { Lot, observe, playLive, sleep } from './live.fixture.ts'

const [role, document] = [(id: string) => keyIn(0, id), (id: string) => keyIn(2, id)]

test('[SN2] a revoked reader never receives what was written after the revocation', () => {
  const read = query({
    args: z.string(),
    async run(db, _, id) {
      if ((await db.read(Lot, role(id))).state.category === 'revoked') throw new PublicError('no access')
      return (await db.read(Lot, document(id))).state.category
    },
  })
  return playLive(
    { read },
    async ({ apps, connect }) => {
      const clients = apps.map((_, at) => connect(at)[0])
      for (const id of 'abcdef') {
        await apps[0].get(Lot, document(id)).set({ category: 'public' })
        const pages = clients.map(client => observe(client.read, id))
        await sleep(300)
        await apps[0].get(Lot, role(id)).set({ category: 'revoked' })
        await apps[2].get(Lot, document(id)).set({ category: 'secret' })
        await sleep(500)
        for (const { states, last, stop } of pages) {
          expect(new Set(states.flatMap(({ data }) => data ?? []))).toEqual(new Set(['public']))
          expect(last()?.error?.message).toBe('no access')
          stop()
        }
      }
    },
    { replicas: 3 },
  )
})

test('[LQ1] while two groups keep changing, a query keeps its last consistent result', () => {
  const keys = [role('a'), document('a')]
  const prices = query({
    async run(db) {
      const lots = await Promise.all(keys.map(key => db.read(Lot, key)))
      // Both groups change during this pause, so no pass is consistent.
      await sleep(30)
      return lots.map(({ state }) => state.price)
    },
  })
  return playLive(
    { prices },
    async ({ apps, connect }) => {
      const [client] = connect(2)
      const page = observe(client.prices)
      await sleep(500)
      const raised = [0, 0]
      for (const untilMs = Date.now() + 1_500; Date.now() < untilMs; await sleep(5))
        for (const [at, key] of keys.entries()) raised[at] = await apps[2].get(Lot, key).raise('ann')
      expect(page.data()).toEqual([0, 0])
      await sleep(6_000)
      expect(page.data()).toEqual(raised)
    },
    { replicas: 3 },
  )
})

test('[SN8, LQ3] two large counts keep updating under steady writes to their type, and never go back', () => {
  const counts = query({
    run: db => Promise.all(['new', 'sold'].map(name => db.count(Lot, 'byPrice', range({ prefix: [name] })))),
  })
  return playLive({ counts }, async ({ apps, connect }) => {
    const [writer] = apps
    const keys = numbered('k', 2_200)
    for (let from = 0; from < keys.length; from += 220) {
      const category = from < 1_100 ? 'new' : 'sold'
      await writer.transaction(tx =>
        Promise.all(keys.slice(from, from + 220).map(key => tx.get(Lot, key).set({ category }))),
      )
    }
    let isOver = false
    const writes = numbered('other', 12).map(async key => {
      for (let price = 1; !isOver; price++) await writer.get(Lot, key).set({ price })
    })
    const page = observe(connect(3)[0].counts)
    for (const key of keys.slice(0, 5)) {
      await writer.get(Lot, key).set({ category: 'sold' })
      await sleep(300)
    }
    isOver = true
    expect(page.states.flatMap(({ data }) => (data ? [data.join()] : [])).slice(-4)).toEqual(
      [2, 3, 4, 5].map(sold => `${1_100 - sold},${1_100 + sold}`),
    )
    await Promise.all(writes)
  })
})
