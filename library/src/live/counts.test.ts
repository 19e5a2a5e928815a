import { describe, expect, test } from 'vitest'
import { previousRowLimits } from '../data/replica/previous-rows.ts'
import { actor, each, query, range } from '../index.ts'
import { overrideLimits } from '../runs/workflows/workflows.fixture.ts'
import { Lot, observe, playLive, sleep } from './live.fixture.ts'

const Issue = actor({
  type: 'issues',
  state: () => ({ org: '', rank: 0, title: '', orgs: [] as string[] }),
  index: { fields: ['org', 'rank'], computed: issue => [issue.org, issue.rank], shared: each('orgs') },
})
const own = range({ prefix: ['own'] })
const fieldsIn = (org: string) => ({ org, orgs: [org, 'all'] })

/** Resolves to the number of runs that the writes of another tenant, and an edit of a title, have caused. */
async function needlessRuns(at: number, replicas: number | undefined): Promise<number> {
  let [runs, needless] = [0, 0]
  const board = query({
    async run(db) {
      runs += 1
      const page = { offset: 2, limit: 1 }
      const results = await Promise.all([
        db.count(Issue, 'fields', own),
        db.count(Issue, 'computed', own),
        db.count(Issue, 'shared', 'own'),
        db.count(Issue, 'own/'),
        db.find(Issue, 'fields', own, page).then(([first]) => first?.key),
        db.find(Issue, 'computed', own, page).then(([first]) => first?.key),
      ])
      return results.join()
    },
  })
  await playLive(
    { board },
    async ({ apps: [app], connect }) => {
      for (const org of ['own', 'other'])
        for (const rank of [0, 1, 2, 3, 4, 5])
          await app.get(Issue, `${org}/${rank}`).create({ ...fieldsIn(org), rank })
      const seen = observe(connect(at)[0].board)
      const after = async (write?: Promise<unknown>) => {
        await write
        await sleep(1_500)
        return seen.data()
      }
      expect(await after()).toBe('6,6,6,6,own/2,own/2')
      const before = runs
      await app.get(Issue, 'other/0').update({ title: 'edited' })
      await app.get(Issue, 'other/1').update(fieldsIn('third'))
      await app.transaction(tx => tx.get(Issue, 'other/2').delete())
      await after(app.get(Issue, 'other/6').create(fieldsIn('other')))
      needless = runs - before
      // These rows have the keys of the other tenant, so only their index entries concern the query.
      const guest = app.get(Issue, 'other/3')
      expect(await after(guest.update({ ...fieldsIn('own'), rank: -1 }))).toBe('7,7,7,6,own/1,own/1')
      const beforeEdit = runs
      await after(guest.update({ title: 'edited' }))
      // An offset across groups reads the rows before its page.
      if (replicas === undefined) needless += runs - beforeEdit
      expect(await after(guest.update({ rank: 9 }))).toBe('7,7,7,6,own/2,own/2')
      expect(await after(guest.update(fieldsIn('other')))).toBe('6,6,6,6,own/2,own/2')
      expect(await after(guest.update({ ...fieldsIn('own'), rank: -1 }))).toBe('7,7,7,6,own/1,own/1')
      expect(await after(guest.delete())).toBe('6,6,6,6,own/2,own/2')
    },
    { replicas, actors: [Lot, Issue] },
  )
  return needless
}

describe.each([
  ['a member', 1, undefined],
  ['a client', 3, undefined],
  ['a member with five groups', 1, 3],
  ['a client with five groups', 5, 3],
])('a query on %s', (_, at, replicas) => {
  test('[LQ2] [SN8] counts and offsets run again only for the entries of their ranges', async () => {
    expect(await needlessRuns(at, replicas)).toBe(0)
  })

  test('[SN8] counts and offsets stay correct when the previous rows exceed their limit', async () => {
    overrideLimits(previousRowLimits, { maxBytes: 0 })
    expect(await needlessRuns(at, replicas)).toBeGreaterThan(0)
  })
})
