/** The story of a request in sentences, each at its moment. */

import { timeOf } from '../causes.ts'
import type { Choice } from '../choices.ts'
import { wordsOf } from '../event-log/event-text.ts'
import { groupOf } from '../names.ts'
import type { Recording } from '../recording.ts'
import type { Span } from '../span.ts'
import type { Segment } from './critical-path.ts'
import type { Phase } from './phases.ts'
import type { Story } from './request-records.ts'

export interface Line {
  readonly atMs: number
  readonly text: string
}

interface Told {
  readonly spans: readonly Span[]
  readonly choices: readonly Choice[]
  readonly phases: readonly Phase[]
  readonly path: readonly Segment[]
  /** When the client got its answer. Absent while the request runs. */
  readonly answeredMs?: number
  /** Who began to lead, and who ended, in the meantime. */
  readonly changes?: readonly Line[]
}

/** In the order of time. */
export function tell({ spans, choices, phases, path, answeredMs, changes = [] }: Told): readonly Line[] {
  const [root, ...others] = spans
  if (root === undefined) return []
  const coordinates = (group: string) =>
    phases.some(phase => phase.group === group && phase.role === 'coordinates')
  const isShared = phases.some(({ role }) => role === 'takes part')
  const lines = [
    { atMs: root.startMs, text: `${root.node} receives the request.` },
    ...others.flatMap(span => calls(span, spans)),
    ...choices.flatMap(choice => (coordinates(choice.group) ? decided(choice, isShared) : voted(choice))),
    ...choices.flatMap(recovered),
    ...changes,
    ...path.flatMap(waited),
    ...(answeredMs === undefined
      ? []
      : [
          {
            atMs: answeredMs,
            text: `The client receives the response${root.error === undefined ? '' : `: ${root.error} (cause: ${root.attributes['synod.cause']})`}.`,
          },
        ]),
  ]
  const told = new Set<string>()
  return lines
    .sort((one, other) => one.atMs - other.atMs)
    .filter(({ text }) => !told.has(text) && told.add(text))
}

/** The new leaders of the request's groups, and the nodes that ended. */
export function leadersIn(recording: Recording, { events, beganMs, endedMs }: Story): readonly Line[] {
  const groups = new Set(events.map(({ actor }) => groupOf(actor)))
  return recording.notes.flatMap(note => {
    const atMs = timeOf(recording, note)
    const isOurs =
      note.name === 'ended' || (note.name === 'leads' && groups.has(String(note.attributes.group)))
    if (!isOurs || atMs < beganMs || atMs > endedMs) return []
    const { text, why } = wordsOf(note)
    return [
      { atMs, text: `${text.replace(/, (ballot|view) \d+/, '')}${why === undefined ? '' : `: ${why}`}.` },
    ]
  })
}

function calls(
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
  const refused = response === 'notLeader' && by !== undefined ? ', which is not the leader' : ''
  return line(`submits the changes${again} to ${attributes['synod.group']}${where}${refused}`)
}

function voted({ group, step, chosenMs, appliedMs }: Choice): readonly Line[] {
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

function decided(choice: Choice, isShared: boolean): readonly Line[] {
  const { group, slot, node, step, beganMs, chosenMs, appliedMs } = choice
  switch (step) {
    case 'committed':
      return [
        {
          atMs: beganMs,
          text: `${node} proposes ${isShared ? 'the commit decision' : 'the changes'} in slot ${slot} of ${group}${choice.isStartUnknown ? ' (exact time unknown)' : ''}.`,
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

function waited({ wait, node, fromMs }: Segment): readonly Line[] {
  if (wait === undefined) return []
  return [
    {
      atMs: fromMs,
      text: `${node} waits for ${wait.why}${wait.because === undefined ? '' : `: ${wait.because}`}.`,
    },
  ]
}

function recovered({ recovery, slot, group, appliedMs }: Choice): readonly Line[] {
  if (recovery === undefined) return []
  return [{ atMs: appliedMs, text: `${recovery.node} recovers slot ${slot} of ${group} from the log.` }]
}
