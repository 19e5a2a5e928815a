import { globSync, readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { defineConfig } from 'vitest/config'
import { LongestFirst } from './test/longest-first.ts'
import { pollTimeoutMs, testTimeoutMs } from './test/timeouts.ts'

const root = import.meta.dirname
const include = ['{runtime,actors,cluster,dashboard,bench,test}/**/*.test.ts']
const exclude = [
  '**/node_modules/**',
  'test/{processes,releases}/**',
  'test/contract/runs/**',
  'test/e2e/**',
  'test/simulation/**',
  'cluster/examples/new-app/**',
]
export const unitFiles: readonly string[] = globSync(include, { cwd: root, exclude }).sort()
/** Mocked and reloaded modules would leak into the other files of a shared process, and a warning is printed once per process. */
const isolated = unitFiles.filter(file =>
  /vi\.(mock|doMock|resetModules)\(|spyOn\(console, 'warn'/.test(readFileSync(join(root, file), 'utf8')),
)

export default defineConfig({
  test: {
    // What programs print is compared with texts, whatever who runs the tests prefers.
    env: { FORCE_COLOR: '0' },
    projects: [
      // A process per file takes as long as the tests themselves, so tests share processes and undo their changes.
      {
        extends: true,
        test: { name: 'shared', include, exclude: [...exclude, ...isolated], isolate: false },
      },
      { extends: true, test: { name: 'isolated', include: isolated } },
    ],
    // By default, a missing snapshot or golden trace is written and its test passes. `-u` overrides this.
    update: 'none',
    setupFiles: ['test/setup.ts', 'test/unit-setup.ts'],
    testTimeout: testTimeoutMs,
    hookTimeout: testTimeoutMs,
    expect: { poll: { timeout: pollTimeoutMs } },
    // The default leaves one core free, which is half of a small machine. Each worker needs one of the four port lanes.
    maxWorkers: Math.min(availableParallelism(), 4),
    sequence: { sequencer: LongestFirst },
  },
})
