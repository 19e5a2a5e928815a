/** The narrative of a request trace: one sentence for each step, with its timestamp. */

import { timeOf } from '../causes.ts'
import type { Choice } from '../choices.ts'
import { eventText } from '../event-log/event-text.ts'
import { groupOf } from '../names.ts'
import { reportingClient } from '../origin.ts'
import type { Recording } from '../recording.ts'
import type { Span } from '../span.ts'
import type { Segment } from './critical-path.ts'
import type { Phase } from './phases.ts'
import type { RequestRecords } from './request-records.ts'

export interface Line {
  readonly atMs: number
  readonly text: string
}

interface NarrativeInput {
  readonly spans: readonly Span[]
  readonly choices: readonly Choice[]
  readonly phases: readonly Phase[]
  readonly path: readonly Segment[]
  /** When the client received the response. Absent while the request runs. */
  readonly answeredMs?: number
  /** The result of `leadershipLines`. */
  readonly changes?: readonly Line[]
}

/** Sorted by time. */
export function narrativeOf({
  spans,
  choices,
  phases,
  path,
  answeredMs,
  changes = [],
}: NarrativeInput): readonly Line[] {
  const [root, ...others] = spans
  if (root === undefined) return []
  const coordinates = (group: string) =>
    phases.some(phase => phase.group === group && phase.role === 'coordinates')
  const isDistributed = phases.some(({ role }) => role === 'takes part')
  const lines = [
    { atMs: root.startMs, text: firstLine(root) },
    ...others.flatMap(span => callLines(span, spans)),
    ...choices.flatMap(choice =>
      coordinates(choice.group) ? decisionLines(choice, isDistributed) : voteLines(choice),
    ),
    ...choices.flatMap(recoveryLines),
    ...changes,
    ...path.flatMap(waitLines),
    ...(answeredMs === undefined ? [] : [responseLine(root, answeredMs)]),
  ]
  const seen = new Set<string>()
  return lines
    .sort((one, other) => one.atMs - other.atMs)
    .filter(({ text }) => !seen.has(text) && seen.add(text))
}

/** The elections in the request's groups, and the node exits, while it ran. */
export function leadershipLines(
  recording: Recording,
  { events, beganMs, endedMs }: RequestRecords,
): readonly Line[] {
  const groups = new Set(events.map(({ actor }) => groupOf(actor)))
  return recording.notes.flatMap(note => {
    const atMs = timeOf(recording, note)
    const isOurs =
      note.name === 'ended' || (note.name === 'leads' && groups.has(String(note.attributes.group)))
    if (!isOurs || atMs < beganMs || atMs > endedMs) return []
    const { text, why } = eventText(note)
    return [
      { atMs, text: `${text.replace(/, (ballot|view) \S+$/, '')}${why === undefined ? '' : `: ${why}`}.` },
    ]
  })
}

/** A call of an application is no request: its code runs in a member, or in a client that reports it afterwards. */
function hostOfCall({ attributes }: Span): 'member' | 'client' | undefined {
  if (!('rpc.method' in attributes)) return undefined
  const client = attributes['user_agent.name']
  return client === reportingClient ? 'client' : client === 'application' ? 'member' : undefined
}

function firstLine(root: Span): string {
  switch (hostOfCall(root)) {
    case 'member':
      return `The application on ${root.node} starts the call.`
    case 'client':
      return `A client starts the call, and later reports it to ${root.node}.`
    case undefined:
      return `${root.node} receives the request.`
  }
}

function responseLine(root: Span, atMs: number): Line {
  const { error, attributes } = root
  const cause = attributes['synod.cause']
  const failure =
    error === undefined ? '' : cause === undefined ? ' with an error' : `: ${error} (cause: ${cause})`
  const end = hostOfCall(root) === undefined ? 'The client receives the response' : 'The call ends'
  return { atMs, text: `${end}${failure}.` }
}

function callLines(
  { kind, name, node, startMs, spanId, error, attributes }: Span,
  spans: readonly Span[],
): readonly Line[] {
  const by = spans.find(({ parentId }) => parentId === spanId)?.node
  const response = attributes['synod.answer']
  const isLeader = response !== undefined && response !== 'notLeader'
  const leader = by === undefined || by === node || !isLeader ? '' : ` from its leader, ${by}`
  const failed = error === undefined ? '' : `, which fails: ${error}`
  const times = 'synod.attempts' in attributes ? ` (${attributes['synod.attempts']} attempts)` : ''
  const line = (text: string) => [{ atMs: startMs, text: `${node} ${text}${times}${failed}.` }]
  if (kind !== 'client') return []
  if (name.startsWith('read')) return line(`${name.replace('read', 'reads')}${leader}`)
  if (name.startsWith('prepare')) return line(`asks ${attributes['synod.group']} to prepare`)
  if (!name.startsWith('submit')) return []
  const again = name.includes('again') ? ' again, with the same id,' : ''
  const where = by === undefined ? '' : by === node && isLeader ? ', which it leads' : ` on ${by}`
  const rejected = response === 'notLeader' && by !== undefined ? ', which is not the leader' : ''
  return line(`submits the changes${again} to ${attributes['synod.group']}${where}${rejected}`)
}

function voteLines({ group, step, chosenMs, appliedMs }: Choice): readonly Line[] {
  switch (step) {
    case 'prepared':
      return [{ atMs: chosenMs, text: `A majority stored the prepare record: ${group} votes yes.` }]
    case 'refused':
      return [{ atMs: appliedMs, text: `${group} votes no.` }]
    case 'committed':
      return [{ atMs: appliedMs, text: `${group} applies the commit decision.` }]
    case 'aborted':
      return [{ atMs: appliedMs, text: `${group} applies the abort decision and releases its locks.` }]
    default:
      return []
  }
}

function decisionLines(choice: Choice, isDistributed: boolean): readonly Line[] {
  const { group, slot, node, step, beganMs, chosenMs, appliedMs } = choice
  switch (step) {
    case 'committed':
      return [
        {
          atMs: beganMs,
          text: `${node} proposes ${isDistributed ? 'the commit decision' : 'the changes'} in slot ${slot} of ${group}${choice.isStartUnknown ? ' (exact time unknown)' : ''}.`,
        },
        { atMs: chosenMs, text: 'Committed. A majority stored it, so it is durable.' },
      ]
    case 'refused':
      return [{ atMs: appliedMs, text: 'Rejected: no changes were applied.' }]
    case 'aborted':
      return [{ atMs: appliedMs, text: 'This attempt is aborted: no changes were applied.' }]
    default:
      return []
  }
}

function waitLines({ wait, node, fromMs }: Segment): readonly Line[] {
  if (wait === undefined) return []
  const cause = wait.because === undefined ? '' : `: ${wait.because}`
  return [{ atMs: fromMs, text: `${node} waits for ${wait.why}${cause}.` }]
}

function recoveryLines({ recovery, slot, group, appliedMs }: Choice): readonly Line[] {
  if (recovery === undefined) return []
  return [{ atMs: appliedMs, text: `${recovery.node} recovers slot ${slot} of ${group} from the log.` }]
}
