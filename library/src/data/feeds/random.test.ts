import { test } from 'vitest'
import { playDeployments, playReleases } from './random.fixture.ts'

test.each([1, 2])('[CF1] the destination equals the model after rolling deployments, seed %i', seed =>
  playDeployments(seed, 25),
)

test('[CF14, CF15] the destination has one unit after releases in any order', () => playReleases(2, 24))
