/** Runs the slowest test files first, because everybody waits for the last one that starts. */
import { basename } from 'node:path'
import { BaseSequencer, type TestSpecification } from 'vitest/node'

/** In the order of their times, from minutes to half a minute. A machine that has never run them knows only their sizes. */
const longest = [
  ...[
    'delivery',
    'chaos',
    'stories',
    'programs-759e6106',
    'programs-6908c58a',
    'programs-6d6827d0',
    'programs-686c67cb',
    'programs-d7cd9f5c',
    'programs-f3f364cc',
    'programs-cdf0ece',
    'collector',
    'own-service',
    'launcher',
    'lifecycle',
    'operators-fixed',
  ],
  ...[
    'mixed',
    'mixed-studio',
    'mixed-depot',
    'mixed-club',
    'mixed-sagas',
    'folders',
    'folders-rest',
    'operations',
    'packages',
    'booking',
    'story',
    'upgrade',
    'starts',
    'launched-app-start',
    'launched-app-faults',
    'backup',
    'nodes',
  ],
  ...['corruption', 'consistency', 'application', 'node-faults', 'fullness', 'damaged', 'simulated', 'bytes'],
  ...['waits', 'lab', 'transactions.random', 'simulation', 'port', 'search'],
].map(name => `${name}.test.ts`)

function rank({ moduleId }: TestSpecification): number {
  const at = longest.indexOf(basename(moduleId))
  return at < 0 ? longest.length : at
}

export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    return (await super.sort(files)).toSorted((one, other) => rank(one) - rank(other))
  }
}
