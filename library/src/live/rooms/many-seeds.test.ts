import { expect, test } from 'vitest'
import { playRooms } from './model.fixture.ts'

const from = Number(process.env.SEED ?? 3)
const seeds = Array.from({ length: Number(process.env.SEEDS ?? 20) }, (_, at) => from + at)

test.each(seeds)(
  '[PR1, PR3, PR6, PR8] rooms follow their model under faults, seed %i',
  { timeout: 300_000 },
  async seed => {
    expect((await playRooms(seed, 8)).events).toBeGreaterThan(0)
  },
)
