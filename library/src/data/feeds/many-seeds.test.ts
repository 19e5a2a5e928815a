import { test } from 'vitest'
import { range } from '../../runs/workflows/workflows.fixture.ts'
import { playDeployments, playFaults, playPoison, playReleases } from './random.fixture.ts'

const seeds = range(10).map(at => at + 3)

test.each(seeds)('[CF1] the destination equals the model after rolling deployments, seed %i', seed =>
  playDeployments(seed, 60),
)

test.each(seeds)('[CF1] the destination equals the model after faults of the nodes, seed %i', seed =>
  playFaults(seed),
)

test.each(seeds)(
  '[CF7, CF19] healthy actors make progress beside poison and constant writers, seed %i',
  seed => playPoison(seed, 24),
)

test.each(seeds)('[CF14, CF15] the destination has one unit after releases in any order, seed %i', seed =>
  playReleases(seed, 48),
)
