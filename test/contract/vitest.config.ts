import { defineConfig } from 'vitest/config'
import { longTestTimeoutMs, stageTimeoutMs } from '../timeouts.ts'

export default defineConfig({
  test: {
    include: ['test/contract/runs/*.test.ts'],
    experimental: { viteModuleRunner: false, nodeLoader: false },
    setupFiles: ['test/setup.ts'],
    // `Deployment` detects hangs, and `describeContract` limits the concurrency. A hook waits for earlier deployments.
    testTimeout: longTestTimeoutMs,
    hookTimeout: stageTimeoutMs,
    maxConcurrency: 1_000,
    maxWorkers: 1,
    slowTestThreshold: 30_000,
  },
})
