/**
 * [TX41] Indexes the values and records of a shard that is about to leave its group, so that each piece reads only its own
 * rows. Rows are grouped into buckets of placements, and are in key order within a bucket.
 */

import type { ReadonlyStore } from '../../replicated/state-machine.ts'
import { type IndexReader, indexOf } from '../../replicated/store/index-reader.ts'
import type { IndexDefinition } from '../../replicated/store/indexes.ts'
import { type OutgoingShard, placement } from '../../sharding/shard-map.ts'
import type { Mark, OutgoingStatus } from '../messages.ts'
import { afterPrefix, assignmentOf, type RecordRow } from '../rows.ts'

type Kind = 'r' | 'v'
type Range = Omit<OutgoingShard, 'shard'>

const kinds = ['r', 'v'] as const
const buckets = 256
const labelLength = 3
/** Of records that do not state their placement. They go with every piece. */
const unplaced = 'any'

export function placementIndexes(shard: Range): IndexDefinition[] {
  const prefix = `${shard.keyspace}/`
  return kinds.map((kind): IndexDefinition => {
    const labelFor = (name: string, row: unknown): string | undefined => {
      const at = kind === 'v' ? placement(name.slice(prefix.length)) : (row as RecordRow).at
      if (at === undefined) return unplaced
      return at >= shard.from && at < shard.to ? labelOf(bucketOf(shard, at)) : undefined
    }
    return {
      name: indexName(shard, kind),
      table: kind,
      fingerprint: '1',
      pure: true,
      ...(kind === 'v' && { isUnchanged: () => true, covers: (name: string) => name.startsWith(prefix) }),
      position: (name, row) => labelFor(name, row)?.concat(name),
      tally(name, row) {
        const label = labelFor(name, row)
        return label === undefined || label === unplaced ? undefined : [[label, 1]]
      },
    }
  })
}

export function outgoingStatus(store: ReadonlyStore): OutgoingStatus {
  const { epoch = 0, outgoing } = assignmentOf(store) ?? {}
  if (outgoing === undefined) return { epoch }
  const { shard, keyspace, from } = outgoing
  const rows: Mark[] = []
  for (const kind of kinds) {
    const index = readyIndex(store, outgoing, kind)
    if (index === undefined) return { epoch, shard }
    for (const [label, count] of index.counters())
      rows.push([keyspace, from + Number(label) * widthOf(outgoing), count])
  }
  return { epoch, shard, rows }
}

/** In key order from `from`: the names in the piece, and some beside it. Undefined unless a ready index covers the piece. */
export function indexedNames(
  store: ReadonlyStore,
  piece: Range,
  kind: Kind,
  from: string,
): Iterable<string> | undefined {
  const shard = assignmentOf(store)?.outgoing
  if (shard?.keyspace !== piece.keyspace || piece.from < shard.from || piece.to > shard.to) return undefined
  const index = readyIndex(store, shard, kind)
  if (index === undefined) return undefined
  const labels = [unplaced]
  for (let bucket = bucketOf(shard, piece.from); bucket <= bucketOf(shard, piece.to - 1); bucket++) {
    if (index.count(labelOf(bucket)) > 0) labels.push(labelOf(bucket))
  }
  return mergeNames(labels.map(label => index.scan({ from: label + from, to: afterPrefix(label) })))
}

function* mergeNames(scans: readonly Iterable<string>[]): Generator<string> {
  /** In descending order. */
  const heads: { readonly name: string; readonly rest: Iterator<string> }[] = []
  const pull = (rest: Iterator<string>): void => {
    const next = rest.next()
    if (next.done === true) return
    const name = next.value.slice(labelLength)
    heads.splice(heads.findLastIndex(head => head.name > name) + 1, 0, { name, rest })
  }
  for (const scan of scans) pull(scan[Symbol.iterator]())
  for (let head = heads.pop(); head !== undefined; head = heads.pop()) {
    yield head.name
    pull(head.rest)
  }
}

function readyIndex(store: ReadonlyStore, shard: Range, kind: Kind): IndexReader | undefined {
  const index = indexOf(store, indexName(shard, kind))
  return index?.isReady === true ? index : undefined
}

/** It contains the range, so that the index of an earlier assignment is never used for another shard. */
function indexName({ keyspace, from, to }: Range, kind: Kind): string {
  return `placement ${kind} ${keyspace} ${from}-${to}`
}

function widthOf({ from, to }: Range): number {
  return Math.ceil((to - from) / buckets)
}

function bucketOf(shard: Range, at: number): number {
  return Math.floor((at - shard.from) / widthOf(shard))
}

function labelOf(bucket: number): string {
  return String(bucket).padStart(labelLength, '0')
}
