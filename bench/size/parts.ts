/** The measurements of the size benchmark on library processes. */
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { count, type Figure, type Measured } from '../figures/figure.ts'
import { percentile, type Value } from '../figures/value.ts'
import { inRounds, type Side } from '../put.ts'
import { type ClusterOptions, type SizeCluster, secondsOf, secret } from './cluster.ts'
import type { Usage } from './member.ts'

export interface SizeRun {
  readonly actors: number
  readonly transferActors: number
  readonly parts: readonly string[]
  readonly seconds: number
  readonly warmUp: number | undefined
  /** The clusters that parts share, started on first use. */
  large(): Promise<SizeCluster>
  small(): Promise<SizeCluster>
  seed(options: Partial<ClusterOptions>): Promise<SizeCluster>
  readonly against: { readonly commit: string; readonly checkout: string } | undefined
  report(...results: readonly (Value | Figure)[]): void
}

export const smallActors = 100_000
const smallName = `${count(smallActors)} actors`
const hotActors = 10_000
const callers = 64
const goals = { rssMb: 600, delayMs: 20, timesSmall: 2 } as const
/** For the release that is compared, which may keep all actors in its heap. */
const released = { maxActors: 1_000_000, heapMb: 4_096 } as const
/** With 10 million actors, this is a day of keys at 100 per second. */
const keysPerActor = 0.864

export function peakRss(when: string, { peakRssBytes }: Pick<Usage, 'peakRssBytes'>): Value {
  return { what: `peak RSS ${when}`, ours: peakRssBytes / 1e6, unit: 'MB', goal: goals.rssMb }
}

function delays(during: string, { delayP99Ms, delayMaxMs }: Usage): Value[] {
  return [
    { what: `event-loop delay, ${during}, p99`, ours: delayP99Ms, unit: 'ms', goal: goals.delayMs },
    { what: `event-loop delay, ${during}, max`, ours: delayMaxMs, unit: 'ms' },
  ]
}

function comparedWithSmall(what: string, unit: Value['unit'], ours: number, value: number): Value {
  return { what, unit, ours, peer: { name: smallName, value }, goal: Math.round(goals.timesSmall * value) }
}

/** The medians of three interleaved rounds. */
async function onBoth(
  { large, small }: SizeRun,
  measure: (cluster: SizeCluster) => Promise<number>,
): Promise<[large: number, small: number]> {
  const clusters = [await large(), await small()] as const
  const samples: [number[], number[]] = [[], []]
  for (let round = 0; round < 3; round++) {
    for (const at of [0, 1] as const) samples[at].push(await measure(clusters[at]))
  }
  return [percentile(samples[0], 0.5), percentile(samples[1], 0.5)]
}

async function rates({ actors, large, seed, against, seconds, warmUp, report }: SizeRun): Promise<void> {
  const ours = await large()
  // The heap limit affects the cost of garbage collection, so the hot sides have the same one.
  for (const [what, maxAccounts, ratio, heapMb] of [
    [`calls, ${count(hotActors)} hot actors`, hotActors, 0.9, ours.options.heapMb],
    ['calls, uniform', actors, 0.5, released.heapMb],
  ] as const) {
    const stored = Math.min(maxAccounts, released.maxActors)
    const theirs = against && (await seed({ checkout: against.checkout, heapMb, actors: stored }))
    const sides = (theirs ? [ours, theirs] : [ours]).map(cluster => writesOn(cluster, maxAccounts))
    const [measured, peer] = (await inRounds(sides, callers, seconds, warmUp)) as [Measured, Measured?]
    const name = `${against?.commit}, ${count(stored)} actors`
    report({ what, ours: measured, floor: { ratio }, ...(peer && { peer: { ...peer, name } }) })
    await theirs?.remove()
  }
}

function writesOn(cluster: SizeCluster, maxAccounts: number): Side {
  const load = {
    workload: 'write',
    callers,
    accounts: Math.min(maxAccounts, cluster.options.actors),
  } as const
  return {
    async measure({ warmUpSeconds, seconds }) {
      if (warmUpSeconds > 0) await cluster.load({ ...load, seconds: warmUpSeconds })
      return cluster.load({ ...load, seconds })
    },
    stop: async () => undefined,
  }
}

async function memory({ actors, large, seconds, report }: SizeRun): Promise<void> {
  const cluster = await large()
  const load = { workload: 'write', accounts: actors, seconds } as const
  await cluster.load({ ...load, callers })
  const usage = await cluster.usage()
  report(peakRss('after uniform writes', usage), {
    what: 'live heap',
    ours: usage.heapBytes / 1e6,
    unit: 'MB',
  })
  // With few callers, the delay comes from checkpoints and not from queued calls.
  await cluster.load({ ...load, callers: 4 })
  report(...delays('checkpoints', await cluster.usage()))
}

async function start(sizeRun: SizeRun): Promise<void> {
  const times = await onBoth(sizeRun, async cluster => {
    await cluster.load({ workload: 'write', accounts: cluster.options.actors, callers, seconds: 2 })
    await cluster.kill()
    return 1_000 * (await secondsOf(() => cluster.start().then(() => cluster.until('write'))))
  })
  sizeRun.report(comparedWithSmall('start of all members after a kill', 'ms', ...times))
}

async function verify({ large, report }: SizeRun): Promise<void> {
  const cluster = await large()
  const secretFile = join(cluster.folder, 'secret')
  writeFileSync(secretFile, secret, { mode: 0o600 })
  const ours = await secondsOf(() =>
    cluster.cli('verify', '--url', cluster.url('n1'), '--secret-file', secretFile),
  )
  report({ what: 'verify of the cluster', ours, unit: 's' }, peakRss('after verify', await cluster.usage()))
}

async function exportBackup({ large, report }: SizeRun): Promise<void> {
  const cluster = await large()
  const [backup, output] = [join(cluster.folder, 'export.synod'), join(cluster.folder, 'export')]
  await cluster.call('n1', 'backup', backup)
  const timeOf = (format: string): Promise<number> =>
    secondsOf(() => cluster.cli('export', backup, '--format', format, '--output', output))
  const peer = { name: 'NDJSON', value: await timeOf('ndjson') }
  const goal = Number((2 * peer.value).toFixed(2))
  report({ what: 'export to SQLite', ours: await timeOf('sqlite'), unit: 's', peer, goal })
  for (const file of [backup, output]) rmSync(file)
}

async function queries(sizeRun: SizeRun): Promise<void> {
  const { large, small, seconds, report } = sizeRun
  const deployIndex = async (cluster: SizeCluster): Promise<number> => {
    await cluster.kill()
    await cluster.start({ isIndexed: true })
    return secondsOf(() => cluster.until('find'))
  }
  const cluster = await large()
  report({ what: 'index build', ours: await deployIndex(cluster), unit: 's' })
  const usage = await cluster.usage()
  report(...delays('index build', usage), peakRss('after the index build', usage))
  await deployIndex(await small())
  for (const workload of ['list', 'find'] as const) {
    const times = await onBoth(sizeRun, async one => {
      const load = { workload, accounts: one.options.actors, callers: 1, seconds: seconds / 6 }
      const { p50Ms = Number.NaN, rejected } = await one.call('n1', 'load', load)
      if (rejected !== 0) throw new Error(`${rejected} pages of ${workload} were rejected`)
      return 1_000 * p50Ms
    })
    report(comparedWithSmall(`a page of ${workload}, p50`, 'µs', ...times))
  }
}

async function keys({ actors, seed, seconds, report }: SizeRun): Promise<void> {
  const heapMbWith = async (stored: number): Promise<number> => {
    const cluster = await seed({ actors: hotActors, keys: stored })
    await cluster.until('once')
    const ours = await cluster.load({ workload: 'once', accounts: hotActors, callers: 16, seconds })
    report({ what: `once, with ${count(stored)} stored keys`, ours, floor: { rate: 100 } })
    const { heapBytes } = await cluster.usage()
    await cluster.remove()
    return heapBytes / 1e6
  }
  const stored = Math.round(keysPerActor * actors)
  const peer = { name: 'no stored keys', value: await heapMbWith(0) }
  report({
    what: `live heap with ${count(stored)} keys`,
    ours: await heapMbWith(stored),
    unit: 'MB',
    peer,
    goal: Math.round(1.5 * peer.value),
  })
}

/** In the order in which they run: `queries` adds an index, which would slow the others. */
export const libraryParts: Readonly<Record<string, (sizeRun: SizeRun) => Promise<void>>> = {
  rates,
  memory,
  start,
  verify,
  export: exportBackup,
  queries,
  keys,
}
