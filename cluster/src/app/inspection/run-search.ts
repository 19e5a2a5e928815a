/** [DA10] Finds runs by key prefix. It seeks in the index of keys, because the index of runs is ordered by time. */
import { heapSizeOf } from '@synod/actors'
import { usageError } from '@synod/runtime/protocol'
import { listLimits, type RunList, type RunQuery, type RunSummary } from '../../node/admin/saga-messages.ts'
import { matchesState } from '../../text/run-state.ts'
import { runSummary } from '../groups/remote/run-queries.ts'
import { rowKey } from '../model/actors/keys.ts'
import { isRow } from '../model/actors/row.ts'
import type { Caller } from '../model/environment.ts'
import type { TargetPorts } from '../queries/stored-rows.ts'
import { seekRows } from '../queries/stored-rows.ts'
import { countRuns, type RunListPorts } from '../sagas/run-list.ts'

/** The work of one request. */
const budget = { seeks: 32, rows: 1_000, bytes: 8 << 20 } as const
const rowsPerSeek = 100

/** The order is by type, then by key. A cursor is `type/key`, with an empty key at the start of a type. */
export async function searchRuns(
  ports: TargetPorts & RunListPorts,
  query: RunQuery,
  caller: Caller,
): Promise<RunList> {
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
      const page = await seekRows(
        ports,
        { type, prefix, after, limit: after === undefined ? 1 : rowsPerSeek },
        caller,
      )
      for (const { key, value } of page.entries) {
        if (runs.length === limit) return { runs, next: `${type}/${after}` }
        const run = runIn(ports, rowKey(type, key), value)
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

async function typesOf(ports: TargetPorts & RunListPorts, caller: Caller): Promise<string[]> {
  const counts = await countRuns(ports, caller)
  return [...new Set(counts.map(({ type }) => type))].sort()
}

function runIn({ groups }: TargetPorts, row: string, value: unknown): RunSummary | undefined {
  const journal = isRow(value) ? groups.of(row).journals.decode(row, value) : undefined
  return journal && runSummary(row, journal)
}

function matches({ state, since = 0, until = Number.POSITIVE_INFINITY }: RunQuery, run: RunSummary): boolean {
  const atMs = run.endedAt ?? run.startedAt ?? 0
  return matchesState(state, run) && atMs >= since && atMs < until
}
