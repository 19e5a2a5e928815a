/** Runs before each test file that starts real clusters: after a failed test, their data folders are kept. */
import { beforeEach } from 'vitest'
import { RealCluster } from './cluster.fixture.ts'

beforeEach(({ onTestFailed }) => {
  onTestFailed(() => {
    RealCluster.keepData = true
  })
})
