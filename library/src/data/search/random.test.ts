import { expect, test } from 'vitest'
import { actor } from '../../index.ts'
import { query } from '../../live/definition.ts'
import { Lot, observe, playLive, sleep } from '../../live/live.fixture.ts'
import { overrideLimits } from '../../runs/workflows/workflows.fixture.ts'
import { keyspace, rowKey } from '../model/actors/keys.ts'
import { searchLimits } from './cache.ts'
import { scan, Ticket } from './tickets.fixture.ts'

const words = ['jam', 'jammed', 'Jäger', 'print', 'printer', 'paper', '東京', '京都', 'x', 'x-jam', 'x++']
const prefixes = ['a/', 'b/', 'a/1/', '']
const migrations = {
  2: { from: ['body'], to: ['body'], run: ({ body }: { body: string }) => ({ body: `${body} jam` }) },
}
const Migrated = actor({ ...Ticket.definition, migrations } as never) as unknown as typeof Ticket
const api = {
  found: query({
    run: db => db.search(Ticket, 'voted', 'a/', 'ja', { where: { votes: [0, 1] }, limit: 100 }),
  }),
}
const seeds = Array.from({ length: Number(process.env.SEEDS ?? 6) }, (_, at) => at + 1)

test.each(seeds)('a search equals a scan during writes, imports, a migration and erasure: seed %i', seed => {
  overrideLimits(searchLimits, { pageRows: 3 })
  return playLive(
    api,
    async ({ apps, connect }) => {
      const pick = <Item>(items: readonly Item[]): Item =>
        items[Math.floor(Math.random() * items.length)] as Item
      const text = (): string => Array.from({ length: pick([1, 2, 5]) }, () => pick(words)).join(' ')
      const key = (): string => `${pick(['a', 'a', 'b'])}/${pick([1, 2, 3])}/${pick([1, 2, 3, 4])}`
      const importRow = (): Promise<unknown> => {
        const { calls, store } = pick(apps).wiring
        const value = { state: { subject: text(), body: text(), votes: 0 } }
        const put = { op: 'put', keyspace, key: rowKey('tickets', key()), value } as const
        return calls.unrecorded(caller => store.commitAlone([put], caller, false))
      }
      const writes = [
        () => pick(apps).get(Ticket, key()).set({ subject: text() }),
        () => pick(apps).get(Ticket, key()).set({ body: text() }),
        () =>
          pick(apps)
            .get(Ticket, key())
            .set({ votes: pick([0, 1, 2]) }),
        () => pick(apps).get(Ticket, key()).remove(),
        importRow,
      ]
      const someWrites = async (): Promise<void> => {
        for (let count = 0; count < 5; count++) await pick(writes)()
      }
      let hitCount = 0
      const compare = async (
        app = pick(apps),
        prefix = pick(prefixes),
        limit = pick([2, 100]),
      ): Promise<void> => {
        const wanted = `${pick(['', pick(words)])} ${pick(words).slice(0, pick([1, 3, 9]))}`
        const [votes, offset] = [pick([undefined, [0], [0, 2], [1, 2]]), pick([0, 0, 1])]
        const hits = await (votes === undefined
          ? app.search(Ticket, 'text', prefix, wanted, { limit, offset })
          : app.search(Ticket, 'voted', prefix, wanted, { where: { votes }, limit, offset }))
        const passing = (await app.list(Ticket, prefix)).filter(
          ({ state }) => votes?.includes(state.votes) ?? true,
        )
        const scores = scan(passing, wanted)
        const best = [...scores.values()].sort((a, b) => b - a).slice(offset, offset + limit)
        expect(hits.total).toBe(scores.size)
        expect(hits.map(({ score }) => score)).toEqual(best.map(score => expect.closeTo(score, 9)))
        for (const { key, score } of hits) expect(score).toBeCloseTo(scores.get(key) ?? 0, 9)
        hitCount += hits.total
      }
      const live = observe(connect(apps.length - 1)[0].found)
      for (let round = 0; round < 16; round++) {
        const [app, prefix] = [pick(apps), pick(prefixes)]
        // The table may be built while the writes happen.
        await Promise.all([
          someWrites(),
          someWrites(),
          app.search(Ticket, pick(['text', 'voted'] as const), prefix, 'p'),
        ])
        if (round === 6) await pick(apps).erase('b/')
        if (round === 9) for (const { wiring } of apps) wiring.define([Migrated])
        if (round === 12) await apps[0].migrate()
        await compare(app, prefix, 100)
        await compare()
      }
      await someWrites()
      await sleep(2_000)
      const expected = [
        ...scan(
          (await apps[0].list(Ticket, 'a/')).filter(({ state }) => state.votes < 2),
          'ja',
        ).keys(),
      ]
      expect(
        live
          .data()
          ?.map(({ key }) => key)
          .sort(),
      ).toEqual(expected)
      expect(hitCount).toBeGreaterThan(10)
    },
    { seed, actors: [Lot, Ticket], ...(seed % 3 === 0 && { replicas: 3 }) },
  )
})
