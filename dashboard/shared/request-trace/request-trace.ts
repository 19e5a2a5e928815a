/**
 * The story of a request as its page draws it. All moments are milliseconds since the request arrived, on the time axis
 * that all nodes share.
 */
import type { Change, Trace } from '@synod/cluster/recording'
import { type CrashMoment, crashMoments } from './crash-points.ts'
import { type Lane, lanesOf, type Marks, marksOf } from './marks.ts'
import { type PhaseBar, phaseBars } from './phase-bars.ts'
import { type Ending, type Followed, requestOf } from './request.ts'
import { type Spent, spentBy, type TimedWork, workOf } from './time-spent.ts'

export interface Story extends Marks {
  readonly traceId: string
  /** `session:sequence`. Absent if nothing was to be changed. */
  readonly transaction?: string
  /** Unix milliseconds. */
  readonly beganAt: number
  readonly tookMs: number
  /** The last group has heard the decision. */
  readonly endMs: number
  /** No moment is further off than this. */
  readonly errorMs: number
  /** The node that took the request. */
  readonly edge: string
  /** `Checkout of order 7` */
  readonly asked: string
  readonly ending: Ending
  /** `out of stock` */
  readonly because?: string
  /** Of HTTP. */
  readonly status?: number
  readonly attempts: number
  /** What it mostly waited for: `1.08 s without a leader of orders.0`. */
  readonly waited?: string
  /** How long it waited for locks of others. */
  readonly lockedMs: number
  /** From here on, no crash can undo it. */
  readonly committedMs?: number
  readonly lanes: readonly Lane[]
  readonly phases: readonly PhaseBar[]
  /** What a crash of the deciding node would have meant. Absent if no group was asked to change something. */
  readonly crash?: { readonly node: string; readonly moments: readonly CrashMoment[] }
  readonly work: readonly TimedWork[]
  /** More work that is not listed. */
  readonly moreWork: number
  readonly spent: readonly Spent[]
  readonly lines: readonly { readonly atMs: number; readonly text: string }[]
  /** Empty if nothing changed, or if no values were kept. */
  readonly changes: readonly Change[]
  /** Groups that committed, and of which no changed values are recorded. */
  readonly unkept: readonly string[]
  /** Nodes whose records are missing. */
  readonly missing: readonly string[]
  /** Nothing will be added. */
  readonly isComplete: boolean
}

/** Some seconds after the answer, all nodes have kept their parts. */
const completeAfterMs = 12_000

/** `nowMs`: Unix milliseconds. */
export function storyOf(followed: Followed, nowMs: number): Story {
  const { trace, missing } = followed
  const request = requestOf(followed, nowMs)
  const { startMs } = trace
  const marks = marksOf(trace)
  const endMs = Math.max(request.tookMs, ...endsOf(trace))
  const about = { ...request, endMs, ...(trace.committedMs && { committedMs: trace.committedMs - startMs }) }
  const crash = crashMoments(trace, about)
  const { work, more } = workOf(trace)
  return {
    traceId: trace.traceId,
    beganAt: startMs,
    errorMs: trace.errorMs,
    ...about,
    ...marks,
    lanes: lanesOf(trace, marks, request.edge),
    phases: phaseBars(trace, request.asked),
    ...(crash && { crash }),
    work,
    moreWork: more,
    spent: spentBy(trace),
    lines: trace.lines.map(({ atMs, text }) => ({ atMs: atMs - startMs, text })),
    changes: trace.changes,
    unkept: unkeptIn(trace),
    missing: [...new Set([...missing, ...silentIn(trace)])],
    isComplete: request.ending !== 'running' && nowMs - startMs - request.tookMs > completeAfterMs,
  }
}

/** Nodes that must have done something, and kept nothing of it. */
function silentIn({ path }: Trace): readonly string[] {
  return path.flatMap(({ wait }) => wait?.missing ?? [])
}

function unkeptIn({ choices, changes }: Trace): readonly string[] {
  const changed = choices.filter(({ step }) => step === 'committed').map(({ group }) => group)
  return [...new Set(changed)].filter(group => !changes.some(change => change.group === group))
}

/** Only the transaction's own work counts: its groups go on talking. */
function endsOf({ choices, messages, startMs }: Trace): number[] {
  const own = messages.filter(({ type, isCritical }) => isCritical || type === 'finish')
  return [
    ...choices.flatMap(({ appliedMs, chosenMs }) => [appliedMs - startMs, chosenMs - startMs]),
    ...own.map(({ sentMs, arrivedMs = sentMs }) => arrivedMs - startMs),
  ]
}
