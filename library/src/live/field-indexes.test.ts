import { expect, test } from 'vitest'
import { start } from '../data/calls/profiles.fixture.ts'
import { define, keysOf, type LooseState, record } from '../data/queries/loose-types.fixture.ts'
import { isNull, query } from '../index.ts'
import { Lot, observe, playLive, sleep } from './live.fixture.ts'

const issues = { state: () => ({ owner: null, credit: 0 }), index: { owner: 'owner', credit: 'credit' } }
const run = ({ credit }: LooseState) => ({ credit: 100 * Number(credit) })

test.each([
  ['a member', 0],
  ['a client', 3],
])('[FI7] a live query on %s is incomplete only while a newer row can matter', (_, at) => {
  const Old = define(issues)
  const found = (index: string, value: unknown) =>
    query({
      async run(db) {
        const page = await db.find(Old, index, value as never, { allowIncomplete: true })
        return page.unreadable.length > 0 ? 'incomplete' : keysOf(page).join()
      },
    })
  return playLive(
    { unassigned: found('owner', isNull), poor: found('credit', 1) },
    async ({ apps: [old, current], connect }) => {
      await record(old)
      const [client] = connect(at)
      const seen = [observe(client.unassigned), observe(client.poor)]
      const after = async (write: Promise<unknown>) => {
        await write
        await sleep(3_000)
        return seen.map(({ data }) => data())
      }
      expect(await after(old.get(Old, 'a').create({ credit: 1 }))).toEqual(['a', 'a'])
      const New = define({ ...issues, migrations: { 2: { from: ['credit'], to: ['credit'], run } } })
      current.wiring.define([New])
      const newer = current.get(New, 'b')
      expect(await after(newer.create({ owner: 'bob', credit: 100 }))).toEqual(['incomplete', 'incomplete'])
      expect(await after(start(current, New))).toEqual(['a', 'incomplete'])
      expect(await after(newer.delete())).toEqual(['a', 'a'])
    },
    { actors: [Lot, Old] },
  )
})
