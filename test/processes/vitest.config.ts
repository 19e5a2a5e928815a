import { defineConfig } from 'vitest/config'
import { LongestFirst } from '../longest-first.ts'
import { longTestTimeoutMs, pollTimeoutMs } from '../timeouts.ts'

export default defineConfig({
  test: {
    // Tests compare the output of programs with texts, so colours are off, whatever the user's settings.
    env: { FORCE_COLOR: '0' },
    include: ['test/processes/**/*.test.ts'],
    globalSetup: ['test/build/build.ts'],
    experimental: { viteModuleRunner: false, nodeLoader: false },
    setupFiles: ['test/setup.ts', 'test/processes/setup.ts'],
    testTimeout: longTestTimeoutMs,
    hookTimeout: longTestTimeoutMs,
    expect: { poll: { timeout: pollTimeoutMs } },
    // Real clusters mostly wait for disks and elections. So two run at a time, however many processors there are.
    maxWorkers: 2,
    maxConcurrency: 2,
    sequence: { sequencer: LongestFirst },
  },
})
