/**
 * Durable replicated puts: three of our nodes beside three etcd nodes on the same disk. Each side is loaded by its
 * own client with the same callers, keys and values, for the same time. Each line gets fresh clusters. Both are
 * warmed up and then take turns, so that other load on the machine affects both.
 */
import { quorums } from '@synod/actors'
import { removeFolder } from '../cluster/src/launcher/temp-resources.ts'
import { cpuSeconds } from './figures/cpu.ts'
import type { BenchReport, Figure, Measured } from './figures/figure.ts'
import { keepScript } from './harness/children.ts'
import { scratchFolder } from './harness/cleanup.ts'
import type { BenchOptions } from './harness/options.ts'
import { type SynodCluster, type SynodOptions, startSynod } from './harness/synod-cluster.ts'
import type { PutLoad, PutResult } from './loads/put-load.ts'
import { buildEtcdLoad, etcdVersion, loadEtcd, missingForEtcd, startEtcd } from './peers/etcd.ts'
import { benchQuorums, benchTls, benchVr } from './put-variants.ts'

const callerCounts = [1, 64, 512, 2_048]
/** The floor for these is etcd's own rate. */
const heldToFloor = new Set([64, 512])

/** How many turns each side gets. */
const rounds = 4
/**
 * Before anything counts. A request costs up to twice as much until a node has compiled its code, and has been through its
 * files once.
 */
export const warmUpSeconds = 30
/** The sides warm up in turns, because V8 drops the compiled code of a process that has been idle for some time. */
const warmUpTurnSeconds = 5
/** Again, in each turn. */
const turnWarmUpSeconds = 1

type Load = Omit<PutLoad, 'urls' | 'keyspace'>
/** A running cluster, or a keyspace of one. */
export interface Side {
  measure(load: Load): Promise<Measured>
  stop(): Promise<void>
}

export async function benchPut(options: BenchOptions): Promise<BenchReport> {
  if (options.replication === quorums) return benchQuorums(options)
  if (options.replication === 'vr') return benchVr(options)
  if (options.tls) return benchTls(options)
  const missing = missingForEtcd()
  const tools = scratchFolder('tools')
  try {
    const program = missing.length === 0 ? await buildEtcdLoad(tools) : undefined
    const name = `etcd ${program === undefined ? '' : await etcdVersion()}`
    const figures: Figure[] = []
    for (const callers of options.callers ?? callerCounts) {
      options.progress(`put: ${callers} callers`)
      const [ours, peer] = await underLoad(callers, options, program)
      const floor = heldToFloor.has(callers) ? { floor: { ratio: 1 } } : {}
      const beside = peer === undefined ? {} : { peer: { name, ...peer } }
      figures.push({ what: `${callers} callers`, ours, ...beside, ...floor })
    }
    return { bench: 'put', title: '100 B values, 3 nodes, every put synced', figures, notes: notes(missing) }
  } finally {
    removeFolder(tools)
  }
}

/** Returns our result, and the peer's if its load program exists. */
async function underLoad(
  callers: number,
  { seconds, warmUp }: BenchOptions,
  program: string | undefined,
): Promise<[ours: Measured, peer?: Measured]> {
  const sides: Side[] = []
  try {
    sides.push(await synodSide())
    if (program !== undefined) sides.push(await etcdSide(program))
    return (await inRounds(sides, callers, seconds, warmUp)) as [Measured, Measured?]
  } finally {
    for (const side of sides) await side.stop()
  }
}

/** The sides take turns under the same load. */
export async function inRounds(
  sides: readonly Side[],
  callers: number,
  seconds: number,
  warmUp = warmUpSeconds,
): Promise<Measured[]> {
  const load = { callers, keys: 10_000, valueBytes: 100 }
  const warmUps: Measured[][] = sides.map(() => [])
  for (let warm = 0; warm < warmUp; warm += warmUpTurnSeconds) {
    const turn = { ...load, warmUpSeconds: 0, seconds: warmUpTurnSeconds }
    for (const [at, side] of sides.entries()) warmUps[at]?.push(await side.measure(turn))
  }
  const turns: Measured[][] = sides.map(() => [])
  for (let round = 0; round < rounds; round++) {
    for (const [at, side] of sides.entries()) {
      const turn = { ...load, warmUpSeconds: turnWarmUpSeconds, seconds: seconds / rounds }
      turns[at]?.push(await side.measure(turn))
    }
  }
  return turns.map((measured, at) => ({
    ...meanOf(measured),
    rejectedInWarmUp: rejectedIn(warmUps[at] ?? []),
  }))
}

function rejectedIn(turns: readonly Measured[]): number {
  return turns.reduce((sum, { rejected = 0 }) => sum + rejected, 0)
}

/**
 * Combines turns of equal length by their mean. For percentiles this is an approximation: the exact value cannot be
 * computed from those of the turns.
 */
export function meanOf(turns: readonly Measured[]): Measured {
  const mean = (of: (turn: Measured) => number | undefined) =>
    turns.reduce((sum, turn) => sum + (of(turn) ?? Number.NaN), 0) / turns.length
  const known = (value: number) => (Number.isNaN(value) ? undefined : value)
  return {
    rate: mean(turn => turn.rate),
    p50Ms: mean(turn => turn.p50Ms),
    p99Ms: mean(turn => turn.p99Ms),
    serverCpuUs: known(mean(turn => turn.serverCpuUs)),
    loadCpuUs: known(mean(turn => turn.loadCpuUs)),
    rejected: rejectedIn(turns),
  }
}

function notes(missing: readonly string[]): string[] {
  if (missing.length === 0) return []
  return [`etcd was not measured: install the missing parts with apt-get install ${missing.join(' ')}`]
}

export async function synodSide(options?: SynodOptions): Promise<Side> {
  const cluster = await startSynod(options)
  const side = keyspaceSide(cluster)
  return {
    measure: side.measure,
    async stop() {
      await side.stop()
      await cluster.stop()
    },
  }
}

/** Its own load generator for a keyspace of a cluster that others use, too. */
export function keyspaceSide(cluster: SynodCluster, keyspace = 'kv'): Side {
  const urls = cluster.nodes.map(node => node.url)
  const pids = cluster.nodes.map(node => node.pid)
  const generator = keepScript<PutResult>('./loads/put-load.ts')
  return {
    measure(load) {
      const timeoutMs = (load.warmUpSeconds + load.seconds + 30) * 1_000
      return measuredPuts(pids, () => generator.ask({ ...load, urls, keyspace, ca: cluster.ca }, timeoutMs))
    },
    stop: () => generator.stop(),
  }
}

async function etcdSide(program: string): Promise<Side> {
  const cluster = await startEtcd()
  return {
    measure: load => measuredPuts(cluster.pids, () => loadEtcd(program, cluster, load)),
    stop: () => cluster.stop(),
  }
}

/** Adds the cost of each put. Overload rejections are a result; any other failure throws. */
export async function measuredPuts(
  pids: readonly number[],
  load: () => Promise<PutResult>,
): Promise<Measured> {
  const before = cpuSeconds(pids)
  const { failed, firstFailure, done, cpuSeconds: loadSeconds, ...figures } = await load()
  const after = cpuSeconds(pids)
  if (failed > 0) throw new Error(`${failed} puts failed, the first with: ${firstFailure}`)
  const each = (seconds: number) => (seconds * 1e6) / done
  return {
    ...figures,
    serverCpuUs: before === undefined || after === undefined ? undefined : each(after - before),
    loadCpuUs: each(loadSeconds),
  }
}
