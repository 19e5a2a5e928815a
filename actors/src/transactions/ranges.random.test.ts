import { expect, test } from 'vitest'
import { RangeModel, type Reached, rangeBugs } from './range-model.fixture.ts'

const seeds = 50
const steps = 300
const firstSeed = seeds * Number(process.env.SYNOD_TEST_SEED || 1)

test('[TX55] [TX56] [TX57] [TX58] [TX59] [CC10] a committed query has the result of the true state', () => {
  const reached = new Set<Reached>()
  let commits = 0
  for (let seed = firstSeed; seed < firstSeed + seeds; seed++) {
    const model = new RangeModel(seed).run(steps)
    expect(model.violation, `seed ${seed}`).toBeUndefined()
    for (const one of model.reached) reached.add(one)
    commits += model.commits
  }
  expect([...reached].sort().join(' ')).toBe('decide eviction execute lagging locked move oldCode shared')
  expect(commits).toBeGreaterThan((seeds * steps) / 10)
})

test.each(rangeBugs)('[TX55] the model finds a wrong result with the planted bug %s', bug => {
  let violation: string | undefined
  for (let seed = 1; seed <= seeds && violation === undefined; seed++)
    violation = new RangeModel(seed, bug).run(steps).violation
  expect(violation).toMatch(/read .* instead of/)
})
