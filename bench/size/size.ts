/** `pnpm bench size`: the cost of more data than memory. */
import { join } from 'node:path'
import { removeFolder } from '../../cluster/src/launcher/temp-resources.ts'
import { checkOut } from '../../test/releases/released.ts'
import { type BenchReport, count, type Figure } from '../figures/figure.ts'
import { sized, type Value } from '../figures/value.ts'
import { atExit } from '../harness/cleanup.ts'
import type { BenchOptions } from '../harness/options.ts'
import { type ClusterOptions, SizeCluster } from './cluster.ts'
import { benchMove } from './move.ts'
import { libraryParts, peakRss, type SizeRun, smallActors } from './parts.ts'
import { recovery, recoveryParts } from './recovery.ts'
import { benchShopSize, folderBytes } from './shop.ts'

export const sizeParts: readonly string[] = ['shop', ...recoveryParts, ...Object.keys(libraryParts), 'move']
export const defaultActors = 1_000_000
export const sizeSeconds = 20
const heapMb = 256

export async function benchSize(options: BenchOptions): Promise<BenchReport> {
  const {
    actors = defaultActors,
    transferActors = actors,
    parts = sizeParts,
    seconds,
    warmUp,
    progress,
  } = options
  const against = ['rates', ...recoveryParts].some(name => parts.includes(name))
    ? await releaseOf(options)
    : undefined
  const shop = parts.includes('shop') ? await benchShopSize(options) : undefined
  const figures: Figure[] = []
  const values: Value[] = [...(shop?.values ?? [])]
  const report: SizeRun['report'] = (...results) => {
    for (const result of results) {
      if ('unit' in result) values.push(result)
      else figures.push(result)
      // A run can take an hour, so a late failure must not lose the earlier results.
      process.stderr.write(`${progressLine(result)}\n`)
    }
  }
  const clusters: SizeCluster[] = []
  const create = (changes: Partial<ClusterOptions>): SizeCluster => {
    const cluster = new SizeCluster({ actors, keys: 0, heapMb, ...changes })
    clusters.push(cluster)
    return cluster
  }
  const seed: SizeRun['seed'] = async changes => {
    const cluster = create(changes)
    await cluster.seed()
    return cluster
  }
  const small = lazy(() => seed({ actors: smallActors }))
  const large = lazy(async () => {
    const cluster = create({})
    report(
      { what: 'loading the generated rows', ours: await cluster.seed(), unit: 's' },
      peakRss('after loading', await cluster.usage()),
      { what: 'data folder of a member', ours: folderBytes(join(cluster.folder, 'n1')) / 1e6, unit: 'MB' },
    )
    return cluster
  })
  const run = { actors, transferActors, parts, seconds, warmUp, against, large, small, seed, report }
  try {
    await recovery(run)
    for (const [name, measure] of Object.entries(libraryParts)) {
      if (!parts.includes(name)) continue
      progress(`size: ${name}`)
      await measure(run)
    }
  } finally {
    for (const cluster of clusters) await cluster.remove()
  }
  if (parts.includes('move')) report(...(await benchMove(actors, heapMb)))
  const title = `${count(actors)} actors of 500 bytes on 3 library processes with a ${heapMb} MB heap`
  const notes = [
    'RSS, heap and delays: the maximum of the three processes; a peak counts from the start of its process',
    ...(shop === undefined ? [] : [shop.title, ...shop.notes].map(note => `shop: ${note}`)),
  ]
  return { bench: 'size', title, figures, values, notes }
}

function progressLine(result: Value | Figure): string {
  const [ours, peer] =
    'unit' in result
      ? [sized(result.ours, result.unit), result.peer && sized(result.peer.value, result.unit)]
      : [`${count(result.ours.rate)}/s`, result.peer && `${count(result.peer.rate)}/s`]
  return `${result.what}: ${ours}${result.peer ? ` (${result.peer.name}: ${peer})` : ''}`
}

async function releaseOf({ against: commit }: BenchOptions): Promise<SizeRun['against']> {
  if (commit === undefined) return undefined
  const checkout = await checkOut(commit)
  atExit(() => removeFolder(checkout))
  return { commit, checkout }
}

function lazy<Result>(create: () => Promise<Result>): () => Promise<Result> {
  let result: Promise<Result> | undefined
  return () => {
    result ??= create()
    return result
  }
}
