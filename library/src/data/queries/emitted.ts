/**
 * [LQ60] Reads the values that the steps of a workflow have emitted. Entries never change, so a query depends only on the
 * journal, and a process reads each entry once.
 */

import { DefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import type { Found, OnKey } from '@synod/cluster/client/optimistic-retry.ts'
import { detached } from '@synod/cluster/client/tracing.ts'
import { getOrCreate, type Json, rangeError } from '@synod/runtime/protocol'
import { typeOf } from '../../runs/jobs/model/definition.ts'
import { decodeJournal } from '../../runs/journal/journal-format.ts'
import type { HistoryEntry, Operation, StreamEntry } from '../../runs/workflows/model/state.ts'
import { entryPrefix, type Head, headIn } from '../collections/model/format.ts'
import { checkKey, keyspace, rowKey } from '../model/actors/keys.ts'
import { isRow } from '../model/actors/row.ts'
import { decodeRow } from '../model/actors/row-encoding.ts'
import type { StepOutput } from '../model/reads.ts'
import { storedSizeOf } from '../model/values/tags.ts'
import { copyValue } from '../model/values/value.ts'
import type { Store } from '../store/store.ts'
import { lostEntry, readValues } from './entries.ts'

const emittedLimits = {
  /** Of the values of one run, including those of earlier attempts. */
  bytes: 1 << 20,
  values: 100_000,
  cacheBytes: 16 << 20,
  /** The cache does not learn of an erasure, so unused values must leave it before the purge is due. */
  cacheIdleMs: 30_000,
} as const

const entryOverheadBytes = 120
/** With the largest values, a page is a few times `bytes`. */
const pageEntries = 100
const readTimeoutMs = 5_000

type Attempt = Pick<StreamEntry, 'step' | 'attempt'>

/** The entries of a collection that this process has read. */
interface Known<Entry extends Attempt = Attempt> {
  readonly entries: Entry[]
  /** Of their values. */
  bytes: number
  /** What the cache has counted for them. */
  countedBytes: number
  cancelExpiry?: () => void
}

interface Cache {
  /** The least recently used first. */
  readonly collections: Map<string, Known>
  bytes: number
}

const caches = new WeakMap<Store, Cache>()

export async function readEmitted(
  store: Store,
  rows: (keys: readonly OnKey[]) => Promise<readonly Found[]>,
  definition: { readonly type: string },
  key: string,
): Promise<StepOutput[]> {
  const type = typeOf('emitted', definition)
  checkKey(type, key, `the key of a run of ${type}`)
  const stored = (await rows([{ keyspace, key: rowKey(type, key) }]))[0]?.value
  if (!isRow(stored)) return []
  const { workflow, recent = [] } = decodeJournal(decodeRow(stored).state as object) ?? {}
  const [stream, history] = [headIn(stored.collections, 'stream'), headIn(stored.collections, 'history')]
  if (workflow?.stream === undefined || stream === undefined) return []
  const subject = `workflow ${type} ${key}`
  const { epoch = 0, start = 0 } = workflow.epochStream ?? {}
  if (epoch !== workflow.epoch)
    throw new DefiniteError(
      `${subject} has called continueAs under a release before 0.8.0, which did not record where its new values start: use app.stream until it continues again`,
    )
  const from = Math.max(0, start - workflow.stream.start)
  const emitted = await load(
    store,
    subject,
    entryPrefix(type, key, 'stream'),
    stream,
    from,
    (one: StreamEntry) => one,
  )
  if (emitted.length === 0) return []
  // The latest attempt of a step may have emitted nothing.
  const ended =
    history && (await load(store, subject, entryPrefix(type, key, 'history'), history, 0, attemptOf))
  const latest = new Map<string, number>()
  for (const attempts of [
    emitted,
    ended ?? [],
    [...(recent as HistoryEntry[]), ...workflow.open].map(attemptOf),
  ])
    for (const { step, attempt } of attempts) if (attempt > (latest.get(step) ?? 0)) latest.set(step, attempt)
  const outputs = new Map<string, Json[]>()
  for (const { step, attempt, value } of emitted)
    if (attempt === latest.get(step)) getOrCreate(outputs, step, () => []).push(copyValue(value) as Json)
  return Array.from(outputs, ([step, values]) => ({ step, values }))
}

function attemptOf({
  name,
  starts = 0,
  earlierStarts = 0,
}: Pick<Operation, 'name' | 'starts' | 'earlierStarts'>): Attempt {
  return { step: name, attempt: earlierStarts + starts }
}

/** The entries from the index `from` to the end of `head`. */
async function load<Stored, Entry extends Attempt & { readonly value?: Json }>(
  store: Store,
  subject: string,
  prefix: string,
  head: Head,
  from: number,
  reduce: (stored: Stored) => Entry,
): Promise<readonly Entry[]> {
  const cache = getOrCreate(caches, store, (): Cache => ({ collections: new Map(), bytes: 0 }))
  const id = `${prefix}${head.generation} ${from}`
  const known = (cache.collections.get(id) ?? { entries: [], bytes: 0, countedBytes: 0 }) as Known<Entry>
  const { entries } = known
  const length = head.length - from
  try {
    while (
      entries.length < length &&
      known.bytes <= emittedLimits.bytes &&
      entries.length <= emittedLimits.values
    ) {
      const start = entries.length
      const indexes = Array.from(
        { length: Math.min(pageEntries, length - start) },
        (_, at) => from + start + at,
      )
      const page = await readValues(store, prefix, head, indexes, {
        dueAt: store.environment.nowMs() + readTimeoutMs,
      })
      if (page.includes(lostEntry))
        throw new DefiniteError(
          `a salvaged backup lacks entries of ${subject}: restore a backup that has them, or delete the run`,
        )
      if (page.includes(undefined))
        throw new Unavailable(`entries of ${subject} were deleted while they were read: retry`)
      // Another query may have added some meanwhile.
      for (const entry of page.slice(entries.length - start).map(one => reduce(one as Stored))) {
        entries.push(entry)
        if (entry.value !== undefined) known.bytes += storedSizeOf(entry.value)
      }
    }
  } finally {
    remember(cache, id, known, store)
  }
  if (known.bytes <= emittedLimits.bytes && entries.length <= emittedLimits.values)
    return entries.slice(0, length)
  throw rangeError(
    `db.emitted reads at most ${emittedLimits.bytes} bytes and ${emittedLimits.values} values, but ${subject} has more: ` +
      'emit less, call ctx.continueAs, or use app.stream',
  )
}

function remember(cache: Cache, id: string, known: Known, { environment }: Store): void {
  const forget = (name: string): void => {
    const old = cache.collections.get(name)
    old?.cancelExpiry?.()
    cache.bytes -= old?.countedBytes ?? 0
    cache.collections.delete(name)
  }
  forget(id)
  known.countedBytes = id.length + known.bytes + entryOverheadBytes * (known.entries.length + 1)
  known.cancelExpiry = detached(() => environment.schedule(emittedLimits.cacheIdleMs, () => forget(id)))
  cache.collections.set(id, known)
  cache.bytes += known.countedBytes
  for (const name of cache.collections.keys()) {
    if (cache.bytes <= emittedLimits.cacheBytes) break
    forget(name)
  }
}
