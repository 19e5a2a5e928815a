import { globSync, readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { defineConfig } from 'vitest/config'
import { LongestFirst } from './test/longest-first.ts'
import { pollTimeoutMs, testTimeoutMs } from './test/timeouts.ts'

const root = import.meta.dirname
const include = ['{runtime,actors,cluster,library,cli,dashboard,bench,test}/**/*.test.ts']
const exclude = [
  '**/node_modules/**',
  'test/{processes,releases}/**',
  'test/contract/runs/**',
  'test/e2e/**',
  'test/simulation/**',
  'library/examples/new-app/**',
]
export const unitFiles: readonly string[] = globSync(include, { cwd: root, exclude }).sort()

/** Mocks of modules and of their exports need Vite's module runner. They would leak into other files of a process. */
const mocksModules =
  /vi\.(mock|doMock|resetModules)\(|spyOn\(await import\(|^import \* as (\w+) .*spyOn\(\2,/ms

function projectOf(file: string): keyof typeof projects {
  const source = readFileSync(join(root, file), 'utf8')
  if (mocksModules.test(source)) return 'mocking'
  // Node.js cannot load JSX.
  if (file.startsWith('dashboard/web/')) return 'web'
  // A warning is printed once per process.
  return source.includes("spyOn(console, 'warn'") ? 'isolated' : 'shared'
}

/** Vite's module runner turns each use of an import into a getter call, which slows simulations. */
const nativeLoader = { viteModuleRunner: false, nodeLoader: false }

/** A process per file takes as long as the tests themselves, so most tests share processes and undo their changes. */
const projects = {
  shared: { isolate: false, experimental: nativeLoader },
  isolated: { experimental: nativeLoader },
  web: { isolate: false },
  mocking: {},
}
const filesByProject = Map.groupBy<string, string>(unitFiles, projectOf)

export default defineConfig({
  test: {
    // What programs print is compared with texts, whatever who runs the tests prefers.
    env: { FORCE_COLOR: '0' },
    projects: Object.entries(projects).map(([name, options]) => ({
      extends: true,
      test: {
        name,
        ...options,
        // With a pattern, watch mode also finds new files.
        ...(name === 'shared'
          ? {
              include,
              exclude: [...exclude, ...unitFiles.filter(file => !filesByProject.get(name)?.includes(file))],
            }
          : { include: filesByProject.get(name) ?? [] }),
      },
    })),
    // By default, a missing snapshot or golden trace is written and its test passes. `-u` overrides this.
    update: 'none',
    setupFiles: ['test/setup.ts', 'test/unit-setup.ts'],
    testTimeout: testTimeoutMs,
    hookTimeout: testTimeoutMs,
    expect: { poll: { timeout: pollTimeoutMs } },
    // An extra worker uses the time in which others wait for a disk. Each worker needs one of the four port lanes.
    maxWorkers: Math.min(availableParallelism() + 1, 4),
    sequence: { sequencer: LongestFirst },
  },
})
