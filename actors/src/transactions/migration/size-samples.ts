/** [TX39] Samples how a group's bytes are distributed, for splitting and moving shards. Messages call the samples `marks`. */

import type { ReadonlyStore } from '../../replicated/state-machine.ts'
import { indexOf } from '../../replicated/store/index-reader.ts'
import type { IndexDefinition } from '../../replicated/store/indexes.ts'
import { dataOf } from '../../replicated/store/store.ts'
import { placement } from '../../sharding/shard-map.ts'
import { sizeOf } from '../limits.ts'
import type { Mark, Measured } from '../messages.ts'
import { type Stored, table } from '../rows.ts'
import { maxRowBytes } from './moved-rows.ts'

const maxPerTurn = { rows: 2_000, bytes: 4 << 20 } as const
/** Approximate. */
const samplesPerGroup = 4_096

/** [TX42] A smaller group is quick to scan, and its writes need not maintain counters. */
export const minCountedRows = 250_000
const bucketWidth = 2 ** 20
/** A larger bucket hides where a shard can be divided. */
const maxBucket = { bytes: 32e6, share: 1 / 32 } as const
const maxCounters = 8 * 4_096

/** Counts the bytes of each bucket of placements, and the values that are too large to move. */
export const sizeIndex: IndexDefinition = {
  name: 'sizes',
  table: 'v',
  fingerprint: '1',
  pure: true,
  tally(item, row) {
    const [keyspace, at, bytes] = sampleOf(item, item.length + sizeOf((row as Stored).value, maxRowBytes))
    const bucket = [`${keyspace}/${Math.floor(at / bucketWidth)}`, bytes] as const
    return bytes > maxRowBytes ? [bucket, ['tooLarge', 1]] : [bucket]
  },
}

/** A group keeps its counters until it has shrunk to half the threshold. */
export function needsSizeIndex(store: ReadonlyStore): boolean {
  const { size } = table.values(store)
  const exists = dataOf(store)?.indexes?.all.some(({ definition }) => definition.name === sizeIndex.name)
  return size >= (exists ? minCountedRows / 2 : minCountedRows)
}

/** Undefined if the counters are missing, or too coarse for this data. */
function countedSamples(store: ReadonlyStore): Mark[] | undefined {
  const index = indexOf(store, sizeIndex.name)
  if (index?.isReady !== true || index.count('tooLarge') > 0) return undefined
  const marks: Mark[] = []
  let [total, peak] = [0, 0]
  for (const [counter, bytes] of index.counters()) {
    const [keyspace = '', bucket] = counter.split('/')
    if (marks.push([keyspace, Number(bucket) * bucketWidth, bytes]) > maxCounters) return undefined
    total += bytes
    peak = Math.max(peak, bytes)
  }
  return peak <= Math.min(maxBucket.bytes, maxBucket.share * total) ? marks : undefined
}

/** Measures the next values after this item, or the first ones. */
export function measure(store: ReadonlyStore, after: string | null): Measured {
  const marks = after === null ? countedSamples(store) : undefined
  if (marks !== undefined) return { type: 'measured', marks, tooLarge: [], last: null }
  const values = table.values(store)
  const rows: (readonly [item: string, bytes: number])[] = []
  let bytes = 0
  let last: string | null = null
  for (const [item, { value }] of values.scan(after === null ? '' : `${after}\u0000`)) {
    const own = item.length + sizeOf(value, maxRowBytes)
    rows.push([item, own])
    bytes += own
    if (rows.length < maxPerTurn.rows && bytes < maxPerTurn.bytes) continue
    last = item
    break
  }
  const step = bytes / Math.ceil((samplesPerGroup * rows.length) / values.size)
  const tooLarge = rows.filter(([, own]) => own > maxRowBytes).map(([item, own]) => sampleOf(item, own))
  const index = indexOf(store, sizeIndex.name)
  const counting = index?.isReady === false && { values: values.size, progress: index.progress }
  return { type: 'measured', marks: downsample(rows, step), tooLarge, last, ...(counting && { counting }) }
}

/** Emits a sample whenever `step` bytes have accumulated, so a large row always has its own. */
function downsample(rows: readonly (readonly [item: string, bytes: number])[], step: number): Mark[] {
  const marks: Mark[] = []
  let sum = 0
  for (const [at, [item, bytes]] of rows.entries()) {
    sum += bytes
    const isFollowed = rows[at + 1]?.[0].startsWith(item.slice(0, item.indexOf('/') + 1)) === true
    if (sum < step && isFollowed) continue
    marks.push(sampleOf(item, sum))
    sum = 0
  }
  return marks
}

function sampleOf(item: string, bytes: number): Mark {
  const slash = item.indexOf('/')
  return [item.slice(0, slash), placement(item.slice(slash + 1)), bytes]
}
