import { expect, test } from 'vitest'
import { playRooms } from './model.fixture.ts'

test.each([1, 2])(
  '[PR1, PR3, PR6, PR8] rooms follow their model under faults, seed %i',
  { timeout: 120_000 },
  async seed => {
    const coverage = await playRooms(seed, 4)
    expect(Object.entries(coverage).filter(([, count]) => count === 0)).toEqual([])
  },
)
