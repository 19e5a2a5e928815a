/** Runs before each test file that starts real clusters: after a failed test, their data folders are kept. */
import { afterEach } from 'vitest'
import { RealCluster } from './cluster.fixture.ts'

// `onTestFailed` would run after `onTestFinished`, in which tests destroy their clusters.
afterEach(({ task }) => {
  if (task.result?.state === 'fail') RealCluster.keepData = true
})
