import { expect, test } from 'vitest'
import { playSeries } from './series.fixture.ts'

const seeds = Number(process.env.SYNOD_SERIES_SEEDS || 40)
const firstSeed = seeds * Number(process.env.SYNOD_TEST_SEED || 1)

test.each([undefined, 3])(
  '[FI7, MT1, MG2, UQ2] many series of releases agree with their model, with replicas: %s',
  { timeout: 900_000 },
  async replicas => {
    const events = new Set<string>()
    for (let seed = firstSeed; seed < firstSeed + seeds; seed++)
      for (const event of await playSeries(seed, replicas)) events.add(event)
    expect([...events].sort()).toEqual([
      'a complete result beside newer rows',
      'a migrated row',
      'a refused start',
      'a rejected duplicate',
      'a replaced step',
      'a restore',
      'an incomplete result',
      'check fails',
      'check passes',
      'code without an enforced constraint',
    ])
  },
)
