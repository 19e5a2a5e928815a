/**
 * Which test files each suite runs in which stage. The full suite finds its files by pattern, so a new file needs no
 * entry here. Browser tests join the CI suite with the tag `@ci`.
 */
import { globSync } from 'node:fs'
import { unitFiles as unit } from '../../vitest.config.ts'
import type { SeedRange } from './simulation.ts'
import { root } from './stage.ts'

export type SuiteName = 'ci' | 'all'
export type VitestStage = 'unit' | 'contract' | 'processes' | 'releases' | 'packages' | 'operators' | 'chaos'

/** Unit test files that only the full suite runs: searches over many seeds or states, and many cluster starts. */
export const slowUnitFiles: readonly string[] = [
  'actors/examples/replicated-counter.test.ts',
  'actors/src/paxos/paxos.random.test.ts',
  'actors/src/transactions/transactions.random.test.ts',
  'cluster/examples/agent/agent.test.ts',
  'cluster/examples/billing/billing.test.ts',
  'cluster/examples/booking/booking.test.ts',
  'cluster/examples/delivery/delivery.test.ts',
  'cluster/src/app/join/backup.test.ts',
  'cluster/src/app/collections/collections-simulated.test.ts',
  'cluster/src/app/connect/cluster.test.ts',
  'cluster/src/app/join/damaged-folder.test.ts',
  'cluster/src/app/erasure/files.test.ts',
  'cluster/src/app/erasure/large-transactions.test.ts',
  'cluster/src/app/groups/groups-joined.test.ts',
  'cluster/src/app/queries/page-snapshot.test.ts',
  'cluster/src/app/queues/large-search.test.ts',
  'cluster/src/app/workflows/large-search.test.ts',
  'cluster/src/app/workflows/workflows-simulated.test.ts',
  'cluster/src/app/transactions/take-simulated.test.ts',
  'cluster/src/app/sagas/waits-downtime.test.ts',
  'cluster/src/app/sagas/waits-simulated.test.ts',
  'cluster/src/app/timers/dates-simulated.test.ts',
  'cluster/src/app/simulation/step-faults.test.ts',
  'cluster/src/app/join/single-founder.test.ts',
  'cluster/src/app/join/timelines.test.ts',
  'cluster/src/app/transactions/serializable-simulated.test.ts',
  'cluster/src/app/calls/validated-simulated.test.ts',
  'cluster/src/backup/restore-points.test.ts',
  'cluster/src/lab/commit.test.ts',
  'cluster/src/lab/deepening.test.ts',
  'cluster/src/lab/replication.test.ts',
  'cluster/src/lab/synod.test.ts',
  'cluster/src/launcher/dashboard.test.ts',
  'cluster/src/launcher/launcher.test.ts',
  'cluster/src/launcher/port.test.ts',
  'cluster/src/node/socket/large-answers.test.ts',
  'dashboard/server/traces/otlp/batch-decoder.test.ts',
  'dashboard/web/timeline/simulated.test.ts',
  'runtime/src/node/escalation.test.ts',
  'runtime/src/state-files/sqlite/process.test.ts',
  'runtime/src/storage/sqlite/compaction.test.ts',
  'runtime/src/storage/journal/corrupt-entry.test.ts',
  'runtime/src/storage/wal/rewrite.test.ts',
  'runtime/src/storage/sqlite/mixture.test.ts',
  'runtime/src/storage/sqlite/names.test.ts',
  'runtime/src/storage/sqlite/process.test.ts',
  'test/conformance/lab.test.ts',
  'test/conformance/search.test.ts',
  'test/conformance/simulated-recording.test.ts',
  'test/conformance/simulated-traces.test.ts',
  'test/conformance/simulation.test.ts',
  'test/conformance/trace-truth.test.ts',
  'test/conformance/waits.test.ts',
  // Needs a C compiler.
  'test/runner/slowdown.test.ts',
]

export function filesOf(suite: SuiteName): Readonly<Record<VitestStage, readonly string[]>> {
  if (suite === 'ci') {
    return {
      unit: unit.filter(file => !slowUnitFiles.includes(file)),
      contract: named('contract/runs', ['pairwise']),
      // One stage, so that the others run while the lifecycle test waits for its cluster.
      processes: named('processes', [
        'lifecycle',
        'operators-fixed',
        'built-packages',
        'access',
        'host-process',
      ]),
      releases: named('releases', ['exports', 'folders', 'backups', 'rolling']),
      packages: [],
      operators: [],
      chaos: [],
    }
  }
  const packages = named('processes', [
    'built-packages',
    'packages',
    'from-git',
    'opentelemetry',
    'nextjs',
    'jest',
  ])
  const chaos = named('processes', ['chaos', 'stories', 'bytes'])
  const operators = find(['test/processes/operators-*.test.ts'])
  const processes = find(['test/processes/**/*.test.ts'], [...packages, ...operators, ...chaos])
  const contract = find(['test/contract/runs/*.test.ts'])
  return {
    unit,
    contract,
    processes,
    releases: find(['test/releases/**/*.test.ts']),
    packages,
    operators,
    chaos,
  }
}

const freshSeeds = 100

/** The seeds of each simulation suite. The fresh ranges of two test seeds do not overlap. */
export function seedRangesOf(suite: SuiteName, seed: number): readonly SeedRange[] {
  if (suite === 'ci') return [{ from: 1, seeds: 10 }]
  return [
    { from: 1, seeds: 300 },
    { from: seed * freshSeeds, seeds: freshSeeds },
  ]
}

function named(folder: string, names: readonly string[]): string[] {
  return names.map(name => `test/${folder}/${name}.test.ts`)
}

function find(include: readonly string[], exclude: readonly string[] = []): string[] {
  return globSync([...include], { cwd: root, exclude }).sort()
}
