/**
 * Durable replicated puts: three of our nodes beside three etcd nodes on the same disk. Each side is loaded by its
 * own client with the same callers, keys and values, for the same time. Each line gets fresh clusters. Both are
 * warmed up and then take turns, so that other load on the machine affects both.
 */
import { quorums } from '@synod/actors'
import { removeFolder } from '../cluster/src/launcher/temp-resources.ts'
import { cpuSeconds } from './figures/cpu.ts'
import type { BenchReport, Figure, Measured } from './figures/figure.ts'
import { meanOf, rejectedIn } from './figures/mean.ts'
import { keepScript } from './harness/children.ts'
import { scratchFolder } from './harness/cleanup.ts'
import type { BenchOptions } from './harness/options.ts'
import { type SynodCluster, type SynodOptions, startSynod } from './harness/synod-cluster.ts'
import { warmUp } from './harness/warm-up.ts'
import type { PutLoad, PutResult } from './loads/put-load.ts'
import { buildEtcdLoad, etcdVersion, loadEtcd, missingForEtcd, startEtcd } from './peers/etcd.ts'
import { benchQuorums, benchTls, benchVr } from './put-variants.ts'

const callerCounts = [1, 64, 512, 2_048]
/** The floor for these is etcd's own rate. */
const heldToFloor = new Set([64, 512])

/** How many turns each side gets. */
const rounds = 4
/** A short warm-up at the start of each turn. */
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
  options: BenchOptions,
  program: string | undefined,
): Promise<[ours: Measured, peer?: Measured]> {
  const sides: Side[] = []
  try {
    sides.push(await synodSide())
    if (program !== undefined) sides.push(await etcdSide(program))
    return (await inRounds(sides, callers, options.seconds, options.warmUp)) as [Measured, Measured?]
  } finally {
    for (const side of sides) await side.stop()
  }
}

/** The sides take turns under the same load. Without `fixedWarmUpSeconds`, they warm up until they are steady. */
export async function inRounds(
  sides: readonly Side[],
  callers: number,
  seconds: number,
  fixedWarmUpSeconds?: number,
): Promise<Measured[]> {
  const load = { callers, keys: 10_000, valueBytes: 100 }
  const results = sides.map(side => ({ side, warmUps: [] as Measured[], turns: [] as Measured[] }))
  const unsteady = await warmUp(results, fixedWarmUpSeconds, async ({ side, warmUps }, turnSeconds) => {
    const measured = await side.measure({ ...load, warmUpSeconds: 0, seconds: turnSeconds })
    warmUps.push(measured)
    return measured.rate
  })
  for (let round = 0; round < rounds; round++) {
    for (const { side, turns } of results) {
      const turn = { ...load, warmUpSeconds: turnWarmUpSeconds, seconds: seconds / rounds }
      turns.push(await side.measure(turn))
    }
  }
  return results.map(result => ({
    ...meanOf(result.turns),
    roundRates: result.turns.map(({ rate }) => rate),
    isUnsteady: unsteady.has(result),
    rejectedInWarmUp: rejectedIn(result.warmUps),
  }))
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
