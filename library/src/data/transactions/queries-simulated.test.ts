/** Random transactions with queries, under faults and beside other code. `queries-random.test.ts` runs one seed in the CI suite. */
import { afterEach, expect, test, vi } from 'vitest'
import { EntryChanges } from '../model/indexes/entry-changes.ts'
import { through } from '../replica/seek.ts'
import { OwnWrites } from './own-writes.ts'
import { runQueries, type Scenario } from './query-workload.fixture.ts'
import { RangeReader } from './range-reader.ts'
import { TransactionReader } from './reader.ts'

const seeds = 2
const firstSeed = seeds * Number(process.env.SYNOD_TEST_SEED || 1)

afterEach(() => void vi.restoreAllMocks())

const scenarios = [{}, { replicas: 3 }].flatMap(layout =>
  [false, true].flatMap(isMixed =>
    [false, true].map((hasFaults): Scenario => ({ ...layout, isMixed, hasFaults, rounds: 10 })),
  ),
)

test.each(scenarios)(
  '[TQ1] [TQ2] [TQ4] [UQ1] [VD3] every history has a strict serial order with %j',
  async scenario => {
    const outcomes = new Set<string>()
    for (let seed = firstSeed; seed < firstSeed + seeds; seed++)
      for (const { outcome } of await runQueries(seed, scenario)) outcomes.add(outcome)
    expect([...outcomes]).toEqual(expect.arrayContaining(['committed', 'declined', 'duplicate']))
  },
)

const bugs: Record<string, () => unknown> = {
  'labels omit the removed entries'() {
    const { to } = EntryChanges.prototype
    vi.spyOn(EntryChanges.prototype, 'to').mockImplementation(function (this: EntryChanges, row) {
      return to.call(this, row).map(change => ({ ...change, removed: [] }))
    })
  },
  'the versions of returned rows are not checked': () =>
    vi.spyOn(TransactionReader.prototype, 'rowChecks', 'get').mockReturnValue([]),
  'a short page ends its range at its last entry'() {
    const { page } = RangeReader.prototype
    vi.spyOn(RangeReader.prototype, 'page').mockImplementation(async function (
      this: RangeReader,
      query,
      ...rest
    ) {
      // The reader keeps this object as the range of a short page.
      const interval = { ...query.interval }
      const result = await page.call(this, { ...query, interval }, ...rest)
      const last = result.items.at(-1)
      if (last !== undefined) Object.assign(interval, through(interval, last.position))
      return result
    })
  },
  'queries do not see the writes of their transaction': () =>
    vi.spyOn(OwnWrites.prototype, 'within').mockReturnValue([]),
  'ranges are not checked': () => vi.spyOn(RangeReader.prototype, 'checks', 'get').mockReturnValue([]),
}

test.each(Object.keys(bugs))('[TQ1] some history has no serial order if %s', async bug => {
  bugs[bug]?.()
  const search = async (): Promise<void> => {
    for (let seed = 1; seed <= 30; seed++) await runQueries(seed, { rounds: 10 })
  }
  await expect(search()).rejects.toThrow(/no serial order|unique values/)
})
