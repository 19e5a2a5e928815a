/** Scenarios of the `slow-links` simulation suite that the first ten seeds, which CI runs, do not reach. */
import { expect, test } from 'vitest'
import { Run } from '../simulation/suite.ts'
import { seedOf, slowLinks } from '../simulation/suites/slow-links.ts'

function overheadOf(...combination: Parameters<typeof seedOf>): unknown {
  const run = new Run(seedOf(...combination))
  slowLinks.run(run)
  return run.setup.overhead
}

test('[PX50] [PX51] [EX40] at 1 Mbit/s, a large transaction crosses each link once, without an election', () => {
  expect(overheadOf('local leader', 'paxos', 125)).toBeCloseTo(1, 1)
})

test('[VR20] [PX52] a backup fetches what it has missed once, although the other members have restarted', () => {
  expect(overheadOf('outage', 'vr', 2_000)).toBeCloseTo(1, 1)
})
