/** Where tests find the product's programs: in the test build that `SYNOD_TEST_BUILD` names, or else in the sources. */
import { join } from 'node:path'

const root = join(import.meta.dirname, '..', '..')

/** The entry points of the test build, relative to the project's root. */
export const entryPoints = {
  cli: 'cli/src/main.ts',
  launcher: 'cluster/src/launcher/main.ts',
  node: 'cluster/src/node/main.ts',
  dashboard: 'dashboard/server/main.ts',
  library: 'library/src/index.ts',
  client: 'cluster/src/client/index.ts',
  simulation: 'test/simulation/runner/worker.ts',
} as const

export type EntryPoint = keyof typeof entryPoints

export function sourceProgram(name: EntryPoint): string {
  return join(root, entryPoints[name])
}

export function builtProgram(
  name: EntryPoint,
  build: string | undefined = process.env.SYNOD_TEST_BUILD,
): string {
  return build ? join(build, entryPoints[name].replace(/\.ts$/, '.js')) : sourceProgram(name)
}

/**
 * Makes V8 optimize only very hot code. A node in production optimizes early, which takes 40% of the CPU time of its first
 * minute. Most processes of a test end before that pays off.
 */
export const lateOptimizationFlags: readonly string[] = [
  '--invocation-count-for-maglev=1000',
  '--invocation-count-for-turbofan=30000',
]

/** Node.js flags for an application. It then imports the library and the client from the test build. */
export const applicationFlags: readonly string[] = [
  `--import=${new URL('preload.ts', import.meta.url)}`,
  ...lateOptimizationFlags,
]

/** Node.js flags for a node of a release. With a given heap setting, it does not restart itself with its own flags. */
export const releasedNodeFlags: readonly string[] = ['--max-semi-space-size=32', ...applicationFlags]
