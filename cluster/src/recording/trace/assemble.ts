/** Makes the trace of a request: its spans, the path that the caller waited for, and where the time went. */
import { callsOf } from '../calls.ts'
import { eventsDuring } from '../causes.ts'
import { type Change, changesOf, type Show } from '../changes.ts'
import { type Choice, choicesOf } from '../choices.ts'
import { explainRequest } from '../explain.ts'
import { exportedSpans } from '../exported-spans.ts'
import { idOf } from '../ids.ts'
import { messagesOf, type Passage, passagesOf } from '../messages.ts'
import { nodeOf } from '../names.ts'
import type { Recording } from '../recording.ts'
import type { Span } from '../span.ts'
import { criticalPathOf, type Segment } from './critical-path.ts'
import { type Line, leadershipLines, narrativeOf } from './narrative.ts'
import { type Phase, phasesOf } from './phases.ts'
import { type Root, requestRecordsOf } from './request-records.ts'
import { SpanMaker } from './spans.ts'

export interface Trace {
  readonly traceId: string
  /** `POST /orders/checkout/:id` */
  readonly name: string
  readonly startMs: number
  readonly endMs: number
  /** No moment is further off than this, because the clocks of the nodes differ. */
  readonly errorMs: number
  /** The root first, then in the order of time. */
  readonly spans: readonly Span[]
  /** What the caller waited for, without a gap. */
  readonly path: readonly Segment[]
  /** One sentence: where the time went. */
  readonly explanation: string
  /** In the order in which they left. */
  readonly messages: readonly Passage[]
  /** The slots that hold the request's transactions, in the order in which they were applied. */
  readonly choices: readonly Choice[]
  /** The error that the caller of an application's function received. Missing if the recording has no values. */
  readonly error?: string
  /** Empty if the recording has no values. */
  readonly changes: readonly Change[]
  readonly phases: readonly Phase[]
  /** What happened, in sentences. */
  readonly lines: readonly Line[]
  /** From this moment on, no crash can undo the request. Missing if it changed nothing. */
  readonly committedMs?: number
  /** The number of entries and spans that were left out, because there were too many. */
  readonly left: number
}

export function assemble(recording: Recording, root: Root, show: Show = value => value): Trace {
  const { story, messages, path, choices, ...found } = follow(recording, root, false)
  const { beganMs: startMs, endedMs: endMs } = story
  const error = recording.notes.find(({ name, process, attributes }) => {
    return name === 'call failed' && process === root.process && attributes.event === root.event
  })?.attributes.error
  const failure = typeof error === 'string' ? { error } : undefined
  const spans = found.spans.map((span, at) => (at === 0 ? { ...span, ...failure } : span))
  const phases = phasesOf(recording, story, choices)
  const deciding = new Set(phases.flatMap(({ role, group }) => (role === 'coordinates' ? [group] : [])))
  const committed = choices.find(({ step, group }) => step === 'committed' && deciding.has(group))
  return {
    ...found,
    ...failure,
    spans,
    name: spans[0]?.name ?? '',
    startMs,
    endMs,
    errorMs: recording.timeline.errorMs,
    path: path.segments,
    messages: passagesOf(messages, path),
    choices,
    changes: changesOf(recording, story.transactions, show),
    phases,
    lines: narrativeOf({
      spans,
      choices,
      phases,
      path: path.segments,
      ...(story.isAnswered && { answeredMs: endMs }),
      changes: leadershipLines(recording, story),
    }),
    ...(committed && { committedMs: committed.chosenMs }),
  }
}

export interface ExportedTrace extends Pick<Trace, 'spans' | 'explanation' | 'left'> {
  /** The nodes that took part, or to which a message was on its way. */
  readonly nodes: ReadonlySet<string>
  /** Each of these nodes has recorded some of the request. */
  readonly hasAllNodes: boolean
}

/** All that a store of traces needs. The pictures and sentences of a trace cost as much again. */
export function spansOf(recording: Recording, root: Root): ExportedTrace {
  const { spans, explanation, left, messages } = follow(recording, root, true)
  const nodes = new Set([root.node])
  const recorded = new Set([root.node])
  for (const { from, to, lost, process, handledBy } of messages) {
    nodes.add(nodeOf(from))
    if (lost === undefined) nodes.add(nodeOf(to))
    if (process !== undefined) recorded.add(nodeOf(from))
    if (handledBy !== undefined) recorded.add(handledBy.node)
  }
  const hasAllNodes = [...nodes].every(node => recorded.has(node))
  return { spans: exportedSpans(spans), explanation, left, nodes, hasAllNodes }
}

function follow(recording: Recording, root: Root, isExported: boolean) {
  const story = requestRecordsOf(recording, root, isExported)
  const messages = messagesOf(recording, story)
  const path = criticalPathOf(recording, story, messages)
  const traceId = root.kind === 'request' ? root.traceId : idOf(`${root.process} ${root.event}`, 4)
  const maker = new SpanMaker(recording, story, path, traceId)
  maker.root(eventsDuring(recording, story, messages))
  for (const call of callsOf(messages)) maker.call(call)
  const choices = choicesOf(recording, story, path)
  for (const choice of choices) maker.slot(choice)
  maker.waits()
  return {
    traceId,
    spans: maker.spans(),
    explanation: explainRequest(story, path.segments),
    left: story.left + maker.left,
    story,
    messages,
    path,
    choices,
  }
}
