import { test } from 'vitest'
import { playDeployments } from './random.fixture.ts'

test.each([1, 2])('[CF1] the destination equals the model after rolling deployments, seed %i', seed =>
  playDeployments(seed, 25),
)
