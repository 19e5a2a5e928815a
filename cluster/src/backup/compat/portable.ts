/**
 * Converts a backup for a caller that predates the cluster version (../SPEC.md, BU96 to BU99). Such a caller cannot replay the
 * log, and may not know block streams. So the node replays the log in temporary files, and sends the resulting rows.
 */
import { type GroupCopy, resolveTransactions, type ShardMap } from '@synod/actors'
import { encode, nodeId } from '@synod/runtime/protocol'
import { Failure } from '../../process/failure.ts'
import { maxIdleMs } from '../collect.ts'
import { type DataDisk, DiskShortage } from '../disk-space.ts'
import { type BackupFrame, type Begin, type Group, guardFrames } from '../format.ts'
import { openCopy } from '../group-states.ts'
import { redactResponses } from '../redact.ts'
import { Scratch } from '../scratch.ts'

/** The frames of a backup. A consumer that stops early must call `return`. */
export type Frames = Required<Pick<AsyncIterator<BackupFrame, void, void>, 'next' | 'return'>>

/** For the dirty rows of the temporary files, and again for their caches. */
const memoryBytes = 1 << 20
/** State files have partly filled pages, and the log adds rows. */
const diskFactor = 2

/**
 * Converts `begin` and the frames of `source` that follow it. Returns undefined, without reading `source`, if the node
 * lacks the disk space.
 */
export async function portableBackup(
  begin: Begin & { readonly level: number },
  source: AsyncGenerator<BackupFrame>,
  dataDisk: DataDisk | undefined,
): Promise<Frames | undefined> {
  const scratch = new Scratch({
    memoryBytes,
    dataDisk,
    estimatedBytes: diskFactor * (begin.estimatedBytes ?? 0),
  })
  try {
    await scratch.reserve(0)
  } catch (error) {
    if (error instanceof DiskShortage) return undefined
    await source.return(undefined)
    throw error
  }
  const guards = guardFrames(begin.level)
  async function* convert(): AsyncGenerator<BackupFrame, void, void> {
    yield { ...begin, map: guards.reduce(withGuardGroup, begin.map) }
    const copies = yield* load(begin.map, source, scratch)
    for (const copy of copies) {
      const { group, position } = copy
      yield { type: 'group', group, ...position, cut: position.slot }
      for (const entries of copy.entries()) {
        // The log has added responses, which a backup of an application must not contain (BU29).
        yield {
          type: 'entries',
          group,
          entries: begin.cluster === 'app' ? redactResponses(entries) : entries,
        }
        await scratch.pause()
      }
    }
    // Readers add the tallies of removed groups to the first group, so the guard comes last.
    yield* guards.flatMap(restoreGuard)
    yield { type: 'end', groups: copies.map(({ group }) => group) }
  }
  return withCleanup(convert(), async () => {
    scratch.close()
    await source.return(undefined)
  })
}

/** Returns the groups at the cut. Meanwhile it passes on the keys of quorum keyspaces, which need no conversion. */
async function* load(
  map: ShardMap,
  source: AsyncIterable<BackupFrame>,
  scratch: Scratch,
): AsyncGenerator<BackupFrame, readonly GroupCopy[]> {
  const copies = new Map<string, GroupCopy>()
  const logs = new Map<string, readonly Uint8Array[]>()
  const withBlocks = new Set<string>()
  for await (const frame of source) {
    if (frame.type === 'keys') yield frame
    else if (frame.type === 'values') logs.set(frame.group, frame.values)
    else if (frame.type === 'group') {
      copies.set(frame.group, openCopy(map, frame.group, frame, scratch.create(frame.group)))
      if (frame.hasBlocks) withBlocks.add(frame.group)
    } else if (frame.type === 'blocks' || frame.type === 'entries') {
      const { group } = frame
      await scratch.reserve((frame.type === 'blocks' ? frame.blocks : frame.entries).length)
      if (frame.type === 'blocks') copies.get(group)?.addBlocks(frame.blocks)
      else copies.get(group)?.add(frame.entries)
      // An empty frame keeps the caller and its proxies from timing out during a long conversion.
      yield { type: 'values', group, values: [] }
    }
  }
  for (const [group, copy] of copies) {
    if (withBlocks.has(group)) copy.endBlocks()
    copy.complete([])
    for (const value of logs.get(group) ?? []) {
      copy.next(value)
      await scratch.pause()
    }
  }
  // A prepared transaction may have operations that the caller does not know.
  resolveTransactions(copies)
  return [...copies.values()]
}

/** Earlier releases reject a guard group only if the map lacks it. This phase excludes it from the data groups. */
function withGuardGroup(map: ShardMap, { group }: Group): ShardMap {
  return {
    ...map,
    groups: {
      ...map.groups,
      [group]: { group, members: [], preferred: nodeId('backup'), protocol: 'paxos' },
    },
    phases: { ...map.phases, [group]: 'begins' },
  }
}

/**
 * [BU98] Releases up to 0.4.0 have no check that applies only to a restore, so this relies on their fixed behaviour:
 *
 * 1. A release that knows the guard group skips it.
 * 2. A restore adds up the tallies of groups that the new cluster lacks. This one is text, which the error quotes.
 * 3. `verify` collects tallies in an object by measure, where `__proto__` is not listed. `export` reads no tallies.
 */
function restoreGuard(guard: Group): readonly BackupFrame[] {
  const { group } = guard
  return [
    guard,
    { type: 'entries', group, entries: encode([['tally/', 'guard/__proto__', { in: group, out: 0 }]]) },
  ]
}

/** Runs `cleanUp` when the frames end or fail, and when their consumer closes them or stalls, even before its first read. */
function withCleanup(frames: Frames, cleanUp: () => Promise<void>): Frames {
  let stalled: Promise<unknown> | undefined
  let closing: Promise<IteratorResult<BackupFrame, void>> | undefined
  const startTimer = (): NodeJS.Timeout =>
    setTimeout(() => {
      stalled = close()
    }, maxIdleMs).unref()
  let timer = startTimer()
  function close(): ReturnType<Frames['return']> {
    clearTimeout(timer)
    closing ??= frames.return().finally(cleanUp)
    return closing
  }
  return {
    return: close,
    async next() {
      clearTimeout(timer)
      try {
        if (stalled !== undefined) throw new Failure('the backup was not read for too long: try again')
        const result = await frames.next()
        if (result.done === true) return await close()
        timer = startTimer()
        return result
      } catch (error) {
        await close()
        throw error
      }
    },
  }
}
