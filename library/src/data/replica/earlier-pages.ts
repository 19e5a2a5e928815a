/**
 * [SN9] Reads pages as of an earlier log position. The indexes have only the present entries, so this takes out those of the rows
 * that have changed since, and puts in those of the rows that they have replaced.
 */
import { errorMessage } from '@synod/runtime/protocol'
import { holdsActor } from '../model/actors/row.ts'
import { Fold, type Folded, type FoldSpec } from '../model/indexes/fold.ts'
import { keyOf } from '../model/indexes/index-values.ts'
import type { ChangeStream } from './change-stream.ts'
import { type Difference, differenceSince } from './entry-difference.ts'
import type { Indexes, NamedIndex } from './indexes.ts'
import {
  beyond,
  contains,
  type Entry,
  firstRows,
  type Interval,
  type PendingFold,
  type Seek,
  type SeekPage,
  through,
} from './seek.ts'

type Read = (seek: Seek) => SeekPage

/** Without `asOf`, the pages are of the present, because the replica cannot undo the changes. Use it within `Indexes.whenReady`. */
export function pagesOf(
  { indexes, changeStream }: { readonly indexes: Indexes; readonly changeStream: ChangeStream },
  of: NamedIndex | string,
  asOf: number | undefined,
  mayPause = true,
): { readonly read: Read; readonly asOf?: number | undefined } {
  const isList = typeof of === 'string'
  const read: Read = seek =>
    isList ? indexes.seekKeys(of, seek) : indexes.seek(of.actor, of.index, seek, mayPause)
  const difference = asOf === undefined ? undefined : differenceSince(changeStream, of, asOf)
  if (difference === undefined) return { read }
  const now = isList ? undefined : indexes.shape(of.actor, of.index)
  // [FI4] Only the defaults that the present entries use were compared with the caller's.
  if (difference.usesDefaults && !now?.usesDefaults) return { read }
  const shape = now && { ...now, versions: [...new Set([...now.versions, ...difference.versions])] }
  return { asOf, read: seek => ({ ...undo(read, seek, difference), shape }) }
}

function undo(read: Read, seek: Seek, all: Difference): SeekPage {
  const [present, earlier] = [within(seek, all.present), within(seek, all.earlier)]
  const changed = present.length + earlier.length
  if (changed === 0) return read(seek)
  const { entries: wanted = 0, limit = 0, fold } = seek.skip ?? {}
  // Even with all earlier entries and the one that it reads, this skips no more than the caller wants. A fold needs the whole
  // range instead, which may have grown beyond the limit since.
  const entries = fold ? wanted + present.length : wanted - earlier.length - 1
  const omitting = fold && { fold: { ...fold, omit: present.map(({ row }) => keyOf(row)) } }
  const first = read({
    ...seek,
    limit: 1,
    skip: entries > 0 ? { entries, limit: 1, ...omitting } : undefined,
  })
  if (first.skipped === 'pending') return first
  const from = (rest: Seek): Generator<Entry> =>
    earlierEntries(read, { ...rest, limit: rest.limit + changed, skip: undefined }, { present, earlier })
  if (first.skipped === undefined) return { ...first, ...firstRows(from(seek), seek.limit, seek.maxBytes) }
  const [last] = first.entries
  const passed = last === undefined ? seek : through(seek, last.position)
  const rest = last === undefined ? [].values() : from({ ...beyond(seek, last.position), limit })
  let skipped = first.skipped + Number(holdsActor(last?.kept))
  skipped += within(passed, earlier).length - within(passed, present).length
  while (skipped < wanted && !rest.next().done) skipped += 1
  const folded = fold && first.folded && foldWith(first.folded, fold, earlier)
  return { ...first, ...firstRows<Entry>(rest, limit, seek.maxBytes), skipped, folded }
}

function* earlierEntries(read: Read, seek: Seek, { present, earlier }: Difference): Generator<Entry> {
  const changed = new Set(present.map(({ row }) => row))
  for (let rest = seek; ; ) {
    const { entries, more } = read(rest)
    const end = more ? entries.at(-1)?.position : undefined
    yield* entries
      .filter(({ row, kept }) => holdsActor(kept) && !changed.has(row))
      .concat(within(end === undefined ? rest : through(rest, end), earlier))
      .sort((a, b) => (a.position < b.position === seek.reverse ? 1 : -1))
    if (end === undefined) return
    rest = beyond(rest, end)
  }
}

function within(interval: Interval, entries: readonly Entry[]): Entry[] {
  return entries.filter(({ position }) => contains(interval, position))
}

async function foldWith(
  pending: PendingFold,
  spec: FoldSpec,
  entries: readonly Entry[],
): Promise<Folded | undefined> {
  const folded = await pending
  if (folded === undefined || 'problem' in folded) return folded
  try {
    const fold = new Fold(spec)
    fold.merge(folded)
    for (const { position } of entries) fold.add(position)
    return { ...folded, groups: fold.groups }
  } catch (error) {
    return { problem: errorMessage(error), revision: folded.revision }
  }
}
