/** Finds runs by key prefix. It seeks in the index of keys, because the index of runs is ordered by time. */
import { heapSizeOf, mergePages } from '@synod/actors'
import {
  listLimits,
  type RunList,
  type RunQuery,
  type RunSummary,
} from '@synod/cluster/node/admin/saga-messages.ts'
import { type ActorQuery, pageLimits } from '@synod/cluster/node/routes/actor-messages.ts'
import { matchesState } from '@synod/cluster/text/run-state.ts'
import { usageError } from '@synod/runtime/protocol'
import { chunkedJournal, chunkRow, chunkType, jobsIn } from '../../runs/jobs/model/chunks.ts'
import { countRuns } from '../../runs/worker/run-list.ts'
import { runSummary } from '../groups/remote/run-queries.ts'
import { rowKey } from '../model/actors/keys.ts'
import { isRow } from '../model/actors/row.ts'
import type { Caller } from '../model/environment.ts'
import type { TargetPorts } from '../queries/stored-rows.ts'
import { seekRows } from '../queries/stored-rows.ts'

/** The work of one request. */
const budget = { seeks: 32, rows: 1_000, bytes: 8 << 20 } as const
const rowsPerSeek = 100

/** The order is by type, then by key. A cursor is `type/key`, with an empty key at the start of a type. */
export async function searchRuns(ports: TargetPorts, query: RunQuery, caller: Caller): Promise<RunList> {
  const { prefix, after: cursor = '/', limit = listLimits.default } = query
  const [, firstType, lastKey] = /^([^/]*)\/(.*)$/s.exec(cursor) ?? []
  if (firstType === undefined) throw usageError('after is not a cursor: use `next` of a page')
  const types = query.type === undefined ? await typesOf(ports, caller) : [query.type]
  const runs: RunSummary[] = []
  const left: Record<keyof typeof budget, number> = { ...budget }
  for (const type of types.filter(name => name >= firstType)) {
    let after = (type === firstType && lastKey) || undefined
    for (let more = true; more; left.seeks--) {
      if (runs.length === limit || Math.min(left.seeks, left.rows, left.bytes) <= 0)
        return { runs, next: `${type}/${after ?? ''}` }
      // A seek reads past the prefix, and most types have no match, so the first one is small.
      const page = await seekRuns(
        ports,
        { type, prefix, after, limit: after === undefined ? 1 : rowsPerSeek },
        caller,
      )
      for (const { key, value } of page.entries) {
        if (runs.length === limit) return { runs, next: `${type}/${after}` }
        const run = runIn(ports, type, key, value)
        if (run !== undefined && matches(query, run)) runs.push(run)
        left.rows -= 1
        left.bytes -= heapSizeOf(value)
        after = key
      }
      more = page.more
    }
  }
  return { runs }
}

/** Like `seekRows`, but it includes the jobs in chunks. The value of each is the head of its chunk. */
export async function seekRuns(
  ports: TargetPorts,
  query: ActorQuery,
  caller: Caller,
): ReturnType<typeof seekRows> {
  const { type, prefix = '', after = '', limit = pageLimits.default } = query
  const chunkOf = (key: string): string | undefined => key.split('.', 1)[0]
  const chunks = { type: chunkType, prefix: chunkOf(prefix), after: chunkOf(after), limit: limit + 1 }
  // The chunks are read first, because a job may get its own row meanwhile.
  const heads = await seekRows(ports, chunks, caller, true)
  const rows = await seekRows(ports, query, caller)
  const own = new Set(rows.entries.map(({ key }) => key))
  const entries = heads.entries.flatMap(head =>
    jobsIn(chunkRow(head.key), head.value)
      .filter(
        ({ key, start }) => start.type === type && key.startsWith(prefix) && key > after && !own.has(key),
      )
      .map(({ key }) => ({ ...head, key })),
  )
  const last = heads.entries.at(-1)
  const more = heads.more && (await typesOf(ports, caller)).includes(type)
  // This entry is no run. It provides a cursor even if the chunks have only other jobs.
  if (more && last !== undefined) entries.push({ ...last, key: `${last.key}.~` })
  return entries.length === 0 ? rows : mergePages([rows, { entries, more }], limit)
}

async function typesOf({ members, readPoints }: TargetPorts, caller: Caller): Promise<string[]> {
  const counts = await countRuns({ remote: members, points: readPoints.all }, caller)
  return [...new Set(counts.map(({ type }) => type))].sort()
}

function runIn({ groups }: TargetPorts, type: string, key: string, value: unknown): RunSummary | undefined {
  if (!isRow(value)) return undefined
  const row = rowKey(type, key)
  const journal = groups.of(row).journals.decode(row, value) ?? chunkedJournal(type, key, value)
  return journal && runSummary(row, journal)
}

function matches({ state, since = 0, until = Number.POSITIVE_INFINITY }: RunQuery, run: RunSummary): boolean {
  const atMs = run.endedAt ?? run.startedAt ?? 0
  return matchesState(state, run) && atMs >= since && atMs < until
}
