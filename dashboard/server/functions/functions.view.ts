/** [FC7] The statistics of an application's functions, added up over its members. */
import {
  type FunctionCounts,
  type FunctionReport,
  FunctionTable,
  functionsQuery,
  percentile,
} from '@synod/cli/edge'
import type { AnswerOrProblem } from '../cluster/ask-node.ts'
import { Unreadable, view } from '../views/view.ts'

export interface FunctionRow extends Readonly<Omit<FunctionCounts, 'durations'>> {
  readonly perSecond: number
  /** Both are absent until a call has ended. */
  readonly p50Ms?: number | undefined
  readonly p99Ms?: number | undefined
  /** Rows read for each row returned. Absent if the function has read none. */
  readonly readRatio?: number | undefined
}

export interface FunctionsView {
  /** The period that the counts cover. */
  readonly coveredMs: number
  /** By kind and name. */
  readonly functions: Readonly<Record<string, FunctionRow>>
  /** By member: why its calls and those of its clients are missing, or some of them. */
  readonly missing: Readonly<Record<string, string>>
}

/** A member that starts a little later than the others has missed nothing of interest. */
const minShareCovered = 0.8
const minMissingMs = 10_000

export const functions = view({
  query: functionsQuery,
  everyMs: 2_000,
  async read({ windowMs }, { cluster }): Promise<FunctionsView> {
    if (cluster.saved !== undefined)
      throw new Unreadable(404, 'A saved recording has no statistics of functions.')
    const asked = Object.entries((await cluster.overview()).nodes).map(
      async ([id, { url }]) =>
        [id, await cluster.ask<FunctionReport>(url, `/functions?windowMs=${windowMs}`)] as const,
    )
    return functionsView(await Promise.all(asked))
  },
})

export function functionsView(
  responses: readonly (readonly [member: string, response: AnswerOrProblem<FunctionReport>])[],
): FunctionsView {
  const reports = responses.flatMap(([, response]) => ('answer' in response ? [response.answer] : []))
  // One period for all members: the sum of their own rates would count twice a client that has moved to a restarted one.
  const coveredMs = Math.max(0, ...reports.map(report => report.coveredMs))
  const missing = responses.flatMap(([id, response]): [string, string][] => {
    if ('problem' in response) return [[id, response.problem]]
    const isRecent =
      response.answer.coveredMs < Math.min(minShareCovered * coveredMs, coveredMs - minMissingMs)
    return isRecent ? [[id, 'started during this period']] : []
  })
  const { rows } = new FunctionTable().add(reports.flatMap(report => report.functions))
  return {
    coveredMs,
    functions: Object.fromEntries(rows.map(row => [`${row.kind} ${row.name}`, functionRow(row, coveredMs)])),
    missing: Object.fromEntries(missing),
  }
}

function functionRow(counts: FunctionCounts, coveredMs: number): FunctionRow {
  const { durations: _, ...totals } = counts
  return {
    ...totals,
    perSecond: (1_000 * counts.calls) / Math.max(1_000, coveredMs),
    ...(counts.calls > 0 && { p50Ms: percentile(counts, 0.5), p99Ms: percentile(counts, 0.99) }),
    ...(counts.rowsReturned > 0 && { readRatio: counts.rowsRead / counts.rowsReturned }),
  }
}
