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
  'library/examples/agent/agent.test.ts',
  'library/examples/auction/auction.test.ts',
  'library/examples/billing/billing.test.ts',
  'library/examples/booking/booking.test.ts',
  'library/examples/chat/chat.test.ts',
  'library/examples/conduit/data.test.ts',
  'library/examples/delivery/delivery.test.ts',
  'library/src/better-auth/adapter.test.ts',
  'library/src/better-auth/plugins.random.test.ts',
  'library/src/better-auth/plugins.test.ts',
  'library/src/better-auth/suites.test.ts',
  'library/src/data/budget/application-budget.test.ts',
  'library/src/data/calls/call-path.test.ts',
  'library/src/data/calls/releases-random.test.ts',
  'library/src/data/calls/time-slices.test.ts',
  'test/integration/validated-simulated.test.ts',
  'library/src/data/collections/collections-simulated.test.ts',
  'library/src/hosts/connect/cluster.test.ts',
  'test/integration/erasure-files.test.ts',
  'test/integration/viewer-access.test.ts',
  'library/src/data/erasure/large-transactions.test.ts',
  'library/src/data/feeds/failures.test.ts',
  'library/src/data/feeds/many-seeds.test.ts',
  'library/src/live/rooms/many-seeds.test.ts',
  'library/src/data/files/many-seeds.test.ts',
  'library/src/data/files/members.test.ts',
  'cli/src/program/files.test.ts',
  'library/src/runs/queues/rate-limit.test.ts',
  'library/src/data/feeds/set-aside.test.ts',
  'library/src/data/feeds/versions.test.ts',
  'library/src/data/groups/groups-joined.test.ts',
  'library/src/data/groups/groups-simulated.test.ts',
  'library/src/data/groups/remote/index-comparisons.test.ts',
  'library/src/data/inspection/find.test.ts',
  'library/src/runs/jobs/chunks-random.test.ts',
  'library/src/runs/jobs/chunks.test.ts',
  'library/src/runs/jobs/deletion.test.ts',
  'library/src/runs/jobs/random.test.ts',
  'library/src/runs/jobs/schedules.test.ts',
  'library/src/runs/jobs/succession-simulated.test.ts',
  'library/src/runs/jobs/succession.test.ts',
  'library/src/hosts/join/backup.test.ts',
  'library/src/hosts/join/damaged-folder.test.ts',
  'test/integration/restore-drill.test.ts',
  'library/src/hosts/join/founding.test.ts',
  'library/src/hosts/join/fence.test.ts',
  'library/src/hosts/join/full-storage.test.ts',
  'library/src/hosts/join/refusal.test.ts',
  'library/src/hosts/join/run-search.test.ts',
  'library/src/hosts/join/single-founder.test.ts',
  'library/src/hosts/join/timelines.test.ts',
  'library/src/hosts/join/tls.test.ts',
  'library/src/live/constant-writers.test.ts',
  'library/src/live/credentials.test.ts',
  'library/src/live/groups.test.ts',
  'library/src/live/limits.test.ts',
  'library/src/live/misbehaving.test.ts',
  'library/src/live/mutations.test.ts',
  'library/src/live/offset.test.ts',
  'library/src/live/order.test.ts',
  'library/src/live/random.test.ts',
  'library/src/live/sessions.test.ts',
  'library/src/live/sign-in.test.ts',
  'library/src/live/view.test.ts',
  'library/src/data/migration/random.test.ts',
  'library/src/data/migration/series-search.test.ts',
  'library/src/data/queries/count-offset.test.ts',
  'library/src/data/queries/linearizable.test.ts',
  'library/src/data/queries/page-snapshot.test.ts',
  'library/src/data/queries/single-reads.test.ts',
  'library/src/data/queries/large-rows.test.ts',
  'library/src/runs/queues/deployments.test.ts',
  'library/src/runs/queues/large-search.test.ts',
  'library/src/runs/queues/mixed-code.test.ts',
  'library/src/runs/queues/retries.test.ts',
  'library/src/runs/queues/start-order-random.test.ts',
  'library/src/data/transactions/constraints-random.test.ts',
  'library/src/data/replica/earlier-pages.test.ts',
  'library/src/runs/queues/undo.test.ts',
  'library/src/data/replica/record-index.test.ts',
  'library/src/runs/worker/isolation.test.ts',
  'library/src/data/queries/aggregate-random.test.ts',
  'library/src/runs/worker/orders-simulated.test.ts',
  'library/src/runs/worker/waits-downtime.test.ts',
  'library/src/runs/worker/waits-simulated.test.ts',
  'library/src/hosts/simulation/background-errors.test.ts',
  'library/src/hosts/simulation/queued-work.test.ts',
  'library/src/hosts/simulation/step-faults.test.ts',
  'library/src/data/timers/dates-simulated.test.ts',
  'library/src/data/timers/messages-random.test.ts',
  'library/src/data/timers/outbox.test.ts',
  'library/src/data/transactions/queries-simulated.test.ts',
  'test/integration/serializable-simulated.test.ts',
  'library/src/data/transactions/take-simulated.test.ts',
  'library/src/data/watch/freshness.test.ts',
  'library/src/data/watch/random.test.ts',
  'library/src/data/watch/recovery.test.ts',
  'library/src/runs/workflows/children.test.ts',
  'library/src/runs/workflows/for-each-random.test.ts',
  'library/src/runs/workflows/large-args.test.ts',
  'library/src/runs/workflows/endless-loop.test.ts',
  'library/src/runs/workflows/large-search.test.ts',
  'library/src/runs/workflows/loops.test.ts',
  'library/src/runs/workflows/random-programs.test.ts',
  'library/src/runs/workflows/restart.test.ts',
  'library/src/runs/workflows/workflows-simulated.test.ts',
  'cluster/src/backup/head/idle.test.ts',
  'cluster/src/backup/head/model.test.ts',
  'cluster/src/backup/head/platform-model.test.ts',
  'cluster/src/backup/head/prefix.test.ts',
  'cluster/src/backup/restore-points.test.ts',
  'library/src/hosts/join/salvage-folder.test.ts',
  'cli/src/program/app-find.test.ts',
  'cli/src/program/backup.test.ts',
  'cli/src/program/feeds.test.ts',
  'cli/src/program/import.test.ts',
  'cli/src/program/migration.test.ts',
  'cli/src/program/sql.test.ts',
  'cli/src/program/values.test.ts',
  'cluster/src/client/resend.test.ts',
  'cli/src/export/sqlite/dates-model.test.ts',
  'cli/src/import/round-trip.test.ts',
  'cli/src/lab/commit.test.ts',
  'cli/src/lab/deepening.test.ts',
  'cli/src/lab/replication.test.ts',
  'cli/src/lab/synod.test.ts',
  'cluster/src/launcher/dashboard.test.ts',
  'cluster/src/launcher/launcher.test.ts',
  'cluster/src/launcher/port.test.ts',
  'test/integration/standard-error.test.ts',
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
  'library/src/application/values.test.ts',
  'library/src/data/calls/cancelling.test.ts',
  'library/src/data/calls/backlog-order.test.ts',
  'library/src/data/calls/timer-backlog.test.ts',
  'library/src/data/calls/validated-reads.test.ts',
  'library/src/data/collections/collections.test.ts',
  'library/src/hosts/connect/client.test.ts',
  'library/src/hosts/connect/connect.test.ts',
  'library/src/data/erasure/erase.test.ts',
  'library/src/data/erasure/resumption.test.ts',
  'library/src/data/feeds/feeds.test.ts',
  'library/src/data/groups/groups.test.ts',
  'library/src/data/groups/round-trips.test.ts',
  'library/src/hosts/join/join.test.ts',
  'library/src/hosts/join/reload.test.ts',
  'library/src/runs/journal/waits.test.ts',
  'library/src/data/queries/ordered.test.ts',
  'library/src/data/queries/row-cost.test.ts',
  'library/src/runs/queues/queues.test.ts',
  'library/src/data/search/random.test.ts',
  'library/src/runs/worker/deferred-writes.test.ts',
  'library/src/runs/worker/engine.test.ts',
  'library/src/hosts/simulation/simulate.test.ts',
  'library/src/data/snapshots/snapshots.test.ts',
  'library/src/data/transactions/queries-random.test.ts',
  'library/src/data/transactions/queries.test.ts',
  'library/src/data/transactions/transaction.test.ts',
  'library/src/runs/workflows/cancellation.test.ts',
  'library/src/runs/workflows/ending.test.ts',
  'library/src/runs/workflows/promises.test.ts',
  'library/src/runs/workflows/replay.test.ts',
  'library/src/runs/workflows/unawaited.test.ts',
  'cluster/src/backup/scheduled/scheduler.test.ts',
  'cluster/src/backup/snapshot-reader.test.ts',
  'cluster/src/backup/tail.test.ts',
  'cli/src/program/app.test.ts',
  'cli/src/program/run-states.test.ts',
  'cli/src/program/saga-runs.test.ts',
  'cluster/src/client/in-flight.test.ts',
  'cli/src/import/loader.test.ts',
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
