import { expect, test } from 'vitest'
import type { ClusterTime } from '../model/environment.ts'
import { ClusterClock } from './cluster-clock.ts'

test('[AP14] calls that wait for the time of the cluster go on in the same moment', async () => {
  let told: ClusterTime | undefined
  const sleeps: (() => void)[] = []
  const sleep = () => new Promise<void>(done => sleeps.push(done))
  const environment = { nowMs: () => 0, sleep, schedule: () => () => {}, random: () => 0, unique: () => '' }
  const clock = new ClusterClock(environment, () => told)
  const calls = [clock.known(1_000), clock.known(1_000)]
  told = { earliestMs: 5, latestMs: 6, wallMs: 7 }
  expect(sleeps).toHaveLength(1)
  sleeps[0]?.()
  await Promise.all(calls)
})
