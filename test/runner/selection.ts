/**
 * Which test files each suite runs in which stage. The full suite finds its files by pattern, so a new file needs no
 * entry here. Browser tests join the CI suite with the tag `@ci`, and the quick suite with `@quick`.
 */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { unitFiles as unit } from '../../vitest.config.ts'
import type { SeedRange } from './simulation.ts'
import { root } from './stage.ts'

/** `rest` is the CI suite without the quick suite. */
export const suiteNames = ['quick', 'rest', 'ci', 'all'] as const
export type SuiteName = (typeof suiteNames)[number]
export type VitestStage =
  | 'unit'
  | 'contract'
  | 'processes'
  | 'releases'
  | 'packages'
  | 'operators'
  | 'chaos'
  | 'soak'

/** Unit test files that only the full suite runs: searches over many seeds or states, and many cluster starts. */
export const slowUnitFiles: readonly string[] = [
  'actors/src/paxos/paxos.random.test.ts',
  'actors/src/relay/cut-links.test.ts',
  'actors/src/replicated/slow-leader.test.ts',
  'actors/src/replicated/store/sequence-ring.test.ts',
  'actors/src/transactions/transactions.random.test.ts',
  'actors/src/wrong-clocks.test.ts',
  // These two need PostgreSQL.
  'bench/aggregate/postgres.test.ts',
  'bench/feeds/warehouse.test.ts',
  'cluster/examples/agent/agent.test.ts',
  'cluster/examples/auction/auction.test.ts',
  'cluster/examples/billing/billing.test.ts',
  'cluster/examples/booking/booking.test.ts',
  'cluster/examples/conduit/data.test.ts',
  'cluster/examples/delivery/delivery.test.ts',
  'cluster/src/app/better-auth/adapter.test.ts',
  'cluster/src/app/better-auth/plugins.random.test.ts',
  'cluster/src/app/better-auth/plugins.test.ts',
  'cluster/src/app/better-auth/suites.test.ts',
  'cluster/src/app/budget/application-budget.test.ts',
  'cluster/src/app/calls/call-path.test.ts',
  'cluster/src/app/calls/releases-random.test.ts',
  'cluster/src/app/calls/time-slices.test.ts',
  'cluster/src/app/calls/validated-simulated.test.ts',
  'cluster/src/app/collections/collections-simulated.test.ts',
  'cluster/src/app/connect/cluster.test.ts',
  'cluster/src/app/erasure/files.test.ts',
  'cluster/src/app/erasure/large-transactions.test.ts',
  'cluster/src/app/feeds/failures.test.ts',
  'cluster/src/app/feeds/many-seeds.test.ts',
  'cluster/src/app/groups/groups-joined.test.ts',
  'cluster/src/app/groups/groups-simulated.test.ts',
  'cluster/src/app/inspection/find.test.ts',
  'cluster/src/app/jobs/chunks-random.test.ts',
  'cluster/src/app/jobs/chunks.test.ts',
  'cluster/src/app/jobs/deletion.test.ts',
  'cluster/src/app/jobs/random.test.ts',
  'cluster/src/app/jobs/schedules.test.ts',
  'cluster/src/app/jobs/succession-simulated.test.ts',
  'cluster/src/app/jobs/succession.test.ts',
  'cluster/src/app/join/backup.test.ts',
  'cluster/src/app/join/damaged-folder.test.ts',
  'cluster/src/app/join/drill.test.ts',
  'cluster/src/app/join/founding.test.ts',
  'cluster/src/app/join/fence.test.ts',
  'cluster/src/app/join/full-storage.test.ts',
  'cluster/src/app/join/refusal.test.ts',
  'cluster/src/app/join/run-search.test.ts',
  'cluster/src/app/join/single-founder.test.ts',
  'cluster/src/app/join/timelines.test.ts',
  'cluster/src/app/join/tls.test.ts',
  'cluster/src/app/live/credentials.test.ts',
  'cluster/src/app/live/groups.test.ts',
  'cluster/src/app/live/limits.test.ts',
  'cluster/src/app/live/misbehaving.test.ts',
  'cluster/src/app/live/mutations.test.ts',
  'cluster/src/app/live/offset.test.ts',
  'cluster/src/app/live/order.test.ts',
  'cluster/src/app/live/random.test.ts',
  'cluster/src/app/live/sessions.test.ts',
  'cluster/src/app/live/sign-in.test.ts',
  'cluster/src/app/live/view.test.ts',
  'cluster/src/app/migration/random.test.ts',
  'cluster/src/app/migration/series-search.test.ts',
  'cluster/src/app/queries/count-offset.test.ts',
  'cluster/src/app/queries/linearizable.test.ts',
  'cluster/src/app/queries/page-snapshot.test.ts',
  'cluster/src/app/queues/deployments.test.ts',
  'cluster/src/app/queues/large-search.test.ts',
  'cluster/src/app/queues/mixed-code.test.ts',
  'cluster/src/app/queues/retries.test.ts',
  'cluster/src/app/queues/undo.test.ts',
  'cluster/src/app/replica/record-index.test.ts',
  'cluster/src/app/sagas/isolation.test.ts',
  'cluster/src/app/queries/aggregate-random.test.ts',
  'cluster/src/app/sagas/orders-simulated.test.ts',
  'cluster/src/app/sagas/waits-downtime.test.ts',
  'cluster/src/app/sagas/waits-simulated.test.ts',
  'cluster/src/app/simulation/background-errors.test.ts',
  'cluster/src/app/simulation/queued-work.test.ts',
  'cluster/src/app/simulation/step-faults.test.ts',
  'cluster/src/app/timers/dates-simulated.test.ts',
  'cluster/src/app/timers/messages-random.test.ts',
  'cluster/src/app/timers/outbox.test.ts',
  'cluster/src/app/transactions/queries-simulated.test.ts',
  'cluster/src/app/transactions/serializable-simulated.test.ts',
  'cluster/src/app/transactions/take-simulated.test.ts',
  'cluster/src/app/watch/freshness.test.ts',
  'cluster/src/app/watch/random.test.ts',
  'cluster/src/app/watch/recovery.test.ts',
  'cluster/src/app/workflows/children.test.ts',
  'cluster/src/app/workflows/large-args.test.ts',
  'cluster/src/app/workflows/endless-loop.test.ts',
  'cluster/src/app/workflows/large-search.test.ts',
  'cluster/src/app/workflows/loops.test.ts',
  'cluster/src/app/workflows/random-programs.test.ts',
  'cluster/src/app/workflows/restart.test.ts',
  'cluster/src/app/workflows/workflows-simulated.test.ts',
  'cluster/src/backup/head/idle.test.ts',
  'cluster/src/backup/head/model.test.ts',
  'cluster/src/backup/head/platform-model.test.ts',
  'cluster/src/backup/head/prefix.test.ts',
  'cluster/src/backup/restore-points.test.ts',
  'cluster/src/backup/salvage/salvage.test.ts',
  'cluster/src/cli/app-find.test.ts',
  'cluster/src/cli/backup.test.ts',
  'cluster/src/cli/feeds.test.ts',
  'cluster/src/cli/import.test.ts',
  'cluster/src/cli/migration.test.ts',
  'cluster/src/cli/sql.test.ts',
  'cluster/src/cli/values.test.ts',
  'cluster/src/client/resend.test.ts',
  'cluster/src/export/sqlite/dates-model.test.ts',
  'cluster/src/import/round-trip.test.ts',
  'cluster/src/lab/commit.test.ts',
  'cluster/src/lab/deepening.test.ts',
  'cluster/src/lab/replication.test.ts',
  'cluster/src/lab/synod.test.ts',
  'cluster/src/launcher/dashboard.test.ts',
  'cluster/src/launcher/launcher.test.ts',
  'cluster/src/launcher/port.test.ts',
  'cluster/src/node/logging/standard-error.test.ts',
  'cluster/src/node/socket/large-answers.test.ts',
  'dashboard/server/traces/otlp/batch-decoder.test.ts',
  'dashboard/web/timeline/simulated.test.ts',
  'runtime/src/node/escalation.test.ts',
  'runtime/src/node/node.test.ts',
  'runtime/src/state-files/sqlite/process.test.ts',
  'runtime/src/state-files/sqlite/purge.test.ts',
  'runtime/src/storage/journal/corrupt-entry.test.ts',
  'runtime/src/storage/journal/journal.test.ts',
  'runtime/src/storage/sqlite/compaction.test.ts',
  'runtime/src/storage/sqlite/file.test.ts',
  'runtime/src/storage/sqlite/mixture.test.ts',
  'runtime/src/storage/sqlite/names.test.ts',
  'runtime/src/storage/sqlite/process.test.ts',
  'runtime/src/storage/sqlite/sqlite.test.ts',
  'runtime/src/storage/threaded.test.ts',
  'runtime/src/storage/wal/recovery.test.ts',
  'runtime/src/storage/wal/rewrite.test.ts',
  'test/conformance/lab.test.ts',
  'test/conformance/pnpm.test.ts',
  'test/conformance/saga-search.test.ts',
  'test/conformance/search.test.ts',
  'test/conformance/simulated-recording.test.ts',
  'test/conformance/simulated-traces.test.ts',
  'test/conformance/simulation.test.ts',
  'test/conformance/trace-truth.test.ts',
  'test/conformance/waits.test.ts',
  'test/runner/pipeline.test.ts',
  // Needs a C compiler.
  'test/runner/slowdown.test.ts',
]

/** Unit test files of the CI suite that the quick suite leaves out, because each takes several seconds. */
export const ciUnitFiles: readonly string[] = [
  'actors/src/sessions/sessions.random.test.ts',
  'actors/src/transactions/ranges.random.test.ts',
  'cluster/src/app/application/values.test.ts',
  'cluster/src/app/calls/cancelling.test.ts',
  'cluster/src/app/calls/overtaking.test.ts',
  'cluster/src/app/calls/timer-backlog.test.ts',
  'cluster/src/app/calls/validated-reads.test.ts',
  'cluster/src/app/collections/collections.test.ts',
  'cluster/src/app/connect/client.test.ts',
  'cluster/src/app/connect/connect.test.ts',
  'cluster/src/app/erasure/erase.test.ts',
  'cluster/src/app/erasure/resumption.test.ts',
  'cluster/src/app/feeds/feeds.test.ts',
  'cluster/src/app/groups/groups.test.ts',
  'cluster/src/app/groups/round-trips.test.ts',
  'cluster/src/app/join/join.test.ts',
  'cluster/src/app/join/reload.test.ts',
  'cluster/src/app/model/sagas/waits.test.ts',
  'cluster/src/app/queries/ordered.test.ts',
  'cluster/src/app/queries/row-cost.test.ts',
  'cluster/src/app/queues/queues.test.ts',
  'cluster/src/app/search/random.test.ts',
  'cluster/src/app/sagas/deferred-writes.test.ts',
  'cluster/src/app/sagas/engine.test.ts',
  'cluster/src/app/simulation/simulate.test.ts',
  'cluster/src/app/snapshots/snapshots.test.ts',
  'cluster/src/app/transactions/queries-random.test.ts',
  'cluster/src/app/transactions/queries.test.ts',
  'cluster/src/app/transactions/transaction.test.ts',
  'cluster/src/app/workflows/cancellation.test.ts',
  'cluster/src/app/workflows/ending.test.ts',
  'cluster/src/app/workflows/promises.test.ts',
  'cluster/src/app/workflows/replay.test.ts',
  'cluster/src/app/workflows/unawaited.test.ts',
  'cluster/src/backup/scheduled/scheduler.test.ts',
  'cluster/src/backup/snapshot-reader.test.ts',
  'cluster/src/backup/tail.test.ts',
  'cluster/src/cli/app.test.ts',
  'cluster/src/cli/run-states.test.ts',
  'cluster/src/cli/saga-runs.test.ts',
  'cluster/src/client/in-flight.test.ts',
  'cluster/src/import/loader.test.ts',
  'cluster/src/launcher/data/restore.test.ts',
  'cluster/src/node/gateway/admission.test.ts',
  'cluster/src/node/orphaned-state.test.ts',
  'runtime/src/simulation/nemesis/nemesis.test.ts',
  'runtime/src/state-files/sqlite/damage.test.ts',
  'runtime/src/state-files/sqlite/state-files.test.ts',
  'runtime/src/storage/sqlite/crash.test.ts',
  'test/formats/coverage.test.ts',
  'test/formats/inventory.test.ts',
]

type Files = Readonly<Record<VitestStage, readonly string[]>>

const noFiles: Files = {
  unit: [],
  contract: [],
  processes: [],
  releases: [],
  packages: [],
  operators: [],
  chaos: [],
  soak: [],
}

const quickFiles: Files = {
  ...noFiles,
  unit: unit.filter(file => !slowUnitFiles.includes(file) && !ciUnitFiles.includes(file)),
  contract: named('contract/runs', ['web']),
  processes: named('processes', ['failover']),
}

const restFiles: Files = {
  ...noFiles,
  unit: ciUnitFiles,
  contract: named('contract/runs', ['pairwise']),
  // One stage, so that the others run while the lifecycle test waits for its cluster.
  processes: named('processes', ['lifecycle', 'built-packages', 'access', 'host-process']),
  releases: named('releases', ['folders', 'backups', 'rolling']),
}

const fullFiles: Files = findAllFiles()

export function filesOf(suite: SuiteName): Files {
  if (suite === 'quick') return quickFiles
  if (suite === 'rest') return restFiles
  if (suite === 'all') return fullFiles
  const files = { ...noFiles }
  for (const stage of Object.keys(files) as VitestStage[])
    files[stage] = [...quickFiles[stage], ...restFiles[stage]]
  return files
}

/** The stages of the full suite that would take more than 40 minutes as a whole, and their number of parts. */
const partCounts: Partial<Record<VitestStage, number>> = { processes: 3, operators: 3, releases: 4 }

export interface Part {
  readonly name: string
  readonly files: readonly string[]
}

/** Assigns the files of a stage to its parts round-robin, because files with similar names take similarly long. */
export function partsOf(suite: SuiteName, stage: VitestStage): readonly Part[] {
  const files = filesOf(suite)[stage]
  const length = Math.min(files.length, suite === 'all' ? (partCounts[stage] ?? 1) : 1)
  return Array.from({ length }, (_, part) => ({
    name: length === 1 ? stage : `${stage}-${part + 1}`,
    files: files.filter((_, index) => index % length === part),
  }))
}

const browserTags = { quick: /@quick\b/, rest: /@ci\b/, ci: /@(quick|ci)\b/ } as const

/** Playwright's arguments. They name the tagged files, because compiling the others takes longer than the tests. */
export function browserArguments(suite: SuiteName): readonly string[] {
  if (suite === 'all') return []
  const tag = browserTags[suite]
  const files = find(['test/e2e/*.test.ts']).filter(file => tag.test(readFileSync(join(root, file), 'utf8')))
  return [`--grep=${tag.source}`, '--workers=1', ...files]
}

function findAllFiles(): Files {
  const packages = named('processes', [
    'built-packages',
    'packages',
    'installed-dependencies',
    'from-git',
    'opentelemetry',
    'nextjs',
    'jest',
    'playwright',
  ])
  const chaos = named('processes', ['chaos', 'stories', 'bytes'])
  const soak = named('processes', ['soak/application'])
  const operators = find(['test/processes/operators-*.test.ts'])
  const processes = find(['test/processes/**/*.test.ts'], [...packages, ...operators, ...chaos, ...soak])
  const contract = find(['test/contract/runs/*.test.ts'])
  return {
    unit,
    contract,
    processes,
    releases: find(['test/releases/**/*.test.ts']),
    packages,
    operators,
    chaos,
    soak,
  }
}

const quickSeeds = 2
const ciSeeds = 10
const freshSeeds = 100

/** The seeds of each simulation suite. The fresh ranges of two test seeds do not overlap. */
export function seedRangesOf(suite: SuiteName, seed: number): readonly SeedRange[] {
  if (suite === 'quick') return [{ from: 1, seeds: quickSeeds, planted: false }]
  if (suite === 'rest') return [{ from: 1, seeds: ciSeeds, skip: quickSeeds }]
  if (suite === 'ci') return [{ from: 1, seeds: ciSeeds }]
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
