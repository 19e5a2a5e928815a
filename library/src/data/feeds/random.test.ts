import { test } from 'vitest'
import { playDeployments, playPoison, playReleases } from './random.fixture.ts'

test.each([1, 2])('[CF1] the destination equals the model after rolling deployments, seed %i', seed =>
  playDeployments(seed, 25),
)

test('[CF7, CF19] healthy actors make progress beside poison and constant writers', () => playPoison(1, 12))

test('[CF14, CF15] the destination has one unit after releases in any order', () => playReleases(2, 24))
