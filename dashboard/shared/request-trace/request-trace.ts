/** A request trace, as its page shows it. Times are milliseconds since the request arrived, on the aligned clock. */
import type { Change, Trace } from '@synod/cluster/recording'
import { type CrashPoint, crashPoints } from './crash-points.ts'
import { type Lane, lanesOf, type Marks, marksOf } from './marks.ts'
import { type PhaseBar, phaseBars } from './phase-bars.ts'
import { type Ending, type Followed, requestOf } from './request.ts'
import { type Spent, spentBy, type TimedWork, workOf } from './time-spent.ts'

export interface ShownChange extends Change {
  /** Its selection on the Data page. */
  readonly row?: { readonly key: string } & ({ readonly type: string } | { readonly keyspace: string })
  /** One of Synod's own rows. It has no values, because it can hold the results and arguments of calls. */
  readonly isInternal?: boolean
}

export interface RequestTrace extends Marks {
  readonly traceId: string
  /** `session:sequence`. Absent for a read-only request. */
  readonly transaction?: string
  /** Unix milliseconds. */
  readonly beganAt: number
  readonly tookMs: number
  /** When the last group received the decision. */
  readonly endMs: number
  /** The gateway: the node that received the request. */
  readonly edge: string
  /** The title: `Checkout of order 7`. */
  readonly asked: string
  readonly ending: Ending
  /** `out of stock` */
  readonly because?: string
  /** The error that the caller of an application's function received. */
  readonly error?: string
  /** The HTTP status. */
  readonly status?: number
  readonly attempts: number
  /** The main wait: `1.08 s without a leader of orders.0`. */
  readonly waited?: string
  /** The time spent waiting for locks. */
  readonly lockedMs: number
  /** The commit point: no later crash can undo the transaction. */
  readonly committedMs?: number
  readonly lanes: readonly Lane[]
  readonly phases: readonly PhaseBar[]
  /** The coordinator's node and its crash points (`moments`). Absent if no group received a write. */
  readonly crash?: { readonly node: string; readonly moments: readonly CrashPoint[] }
  readonly work: readonly TimedWork[]
  /** The number of operations omitted from `work`. */
  readonly moreWork: number
  readonly spent: readonly Spent[]
  readonly lines: readonly { readonly atMs: number; readonly text: string }[]
  /** Empty if nothing changed, or if no values were recorded. */
  readonly changes: readonly ShownChange[]
  /** The reader is a viewer, who sees neither the changes nor the error. */
  readonly areValuesHidden?: true
  /** Groups that committed, but whose changed values were not recorded. */
  readonly unkept: readonly string[]
  /** Nodes whose records are missing. */
  readonly missing: readonly string[]
  /** Nothing will be added. */
  readonly isComplete: boolean
}

/** All nodes have archived their records this long after the response. */
const completeAfterMs = 12_000

/** `nowMs`: Unix milliseconds. */
export function requestTraceOf(followed: Followed, nowMs: number): RequestTrace {
  const { trace, missing } = followed
  const request = requestOf(followed, nowMs)
  const { startMs } = trace
  const marks = marksOf(trace)
  const endMs = Math.max(request.tookMs, ...endsOf(trace))
  const summary = {
    ...request,
    endMs,
    ...(trace.committedMs && { committedMs: trace.committedMs - startMs }),
  }
  const crash = crashPoints(trace, summary)
  const { work, more } = workOf(trace)
  return {
    traceId: trace.traceId,
    beganAt: startMs,
    ...summary,
    ...(trace.error !== undefined && { error: trace.error }),
    ...marks,
    lanes: lanesOf(trace, marks, request.edge),
    phases: phaseBars(trace, request.asked),
    ...(crash && { crash }),
    work,
    moreWork: more,
    spent: spentBy(trace),
    lines: trace.lines.map(({ atMs, text }) => ({ atMs: atMs - startMs, text })),
    changes: trace.changes,
    unkept: groupsWithoutValues(trace),
    missing: [...new Set([...missing, ...nodesWithoutRecords(trace)])],
    isComplete: request.ending !== 'running' && nowMs - startMs - request.tookMs > completeAfterMs,
  }
}

function nodesWithoutRecords({ path }: Trace): readonly string[] {
  return path.flatMap(({ wait }) => wait?.missing ?? [])
}

function groupsWithoutValues({ choices, changes }: Trace): readonly string[] {
  const changed = choices.filter(({ step }) => step === 'committed').map(({ group }) => group)
  return [...new Set(changed)].filter(group => !changes.some(change => change.group === group))
}

/** Counts only the transaction's own work, because its groups keep exchanging messages. */
function endsOf({ choices, messages, startMs }: Trace): number[] {
  const own = messages.filter(({ type, isCritical }) => isCritical || type === 'finish')
  return [
    ...choices.flatMap(({ appliedMs, chosenMs }) => [appliedMs - startMs, chosenMs - startMs]),
    ...own.map(({ sentMs, arrivedMs = sentMs }) => arrivedMs - startMs),
  ]
}
