import { availableParallelism } from 'node:os'
import { defineConfig } from 'vitest/config'
import { LongestFirst } from './test/longest-first.ts'
import { pollTimeoutMs, testTimeoutMs } from './test/timeouts.ts'

export default defineConfig({
  test: {
    // What programs print is compared with texts, whatever who runs the tests prefers.
    env: { FORCE_COLOR: '0' },
    include: ['{runtime,actors,cluster,dashboard,bench,test}/**/*.test.ts'],
    exclude: [
      '**/node_modules/**',
      'test/{processes,releases}/**',
      'test/e2e/**',
      'test/simulation/**',
      'cluster/examples/new-app/**',
    ],
    setupFiles: ['test/setup.ts'],
    testTimeout: testTimeoutMs,
    hookTimeout: testTimeoutMs,
    expect: { poll: { timeout: pollTimeoutMs } },
    // A process for each of the 200 files took as long as the tests. What a test changes, it puts back.
    isolate: false,
    // The default leaves one core free, which is half of a small machine. Each worker needs one of the four port lanes.
    maxWorkers: Math.min(availableParallelism(), 4),
    sequence: { sequencer: LongestFirst },
  },
})
