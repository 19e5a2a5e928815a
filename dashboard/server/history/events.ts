/** Turns cluster events into the entries of the event history. */
import { type ClusterEvent, downtimeKindOf } from '@synod/cluster/recording'

/** An event's icon. `leads` shows the groups' dots; `kinds` below classifies the others. */
export type Mark = 'leads' | 'gave up' | 'ended' | 'paused' | 'cut' | 'fault' | 'back' | 'note'

export interface EventView {
  readonly atMs: number
  readonly mark: Mark
  /** The node that became the leader. */
  readonly leader?: string
  readonly groups?: readonly string[]
  readonly text: string
  readonly why?: string
  /** For repeated events: their count, and the time of the first. */
  readonly times?: number
  readonly fromMs?: number
  /** The folded events, oldest first. */
  readonly parts?: readonly EventView[]
}

const marks: Readonly<Record<string, Mark>> = {
  leads: 'leads',
  'lost the lead': 'gave up',
  ended: 'ended',
  vanished: 'ended',
  fails: 'ended',
  nodeEnds: 'ended',
  paused: 'paused',
  'stood still': 'paused',
  'link down': 'cut',
  fault: 'fault',
  'fault over': 'back',
  'link up': 'back',
  ready: 'back',
  resumed: 'back',
  'acceptor has recovered': 'back',
}
/** A node that takes over several groups from another does so within this time. */
const takeoverWindowMs = 1_000
const verbs: Readonly<Record<string, string>> = { leads: 'leads', 'lost the lead': 'gave up' }

export const eventKinds = ['failures', 'leaders', 'recoveries', 'others'] as const
export type EventKind = (typeof eventKinds)[number]

const kinds: Readonly<Record<Mark, EventKind>> = {
  leads: 'leaders',
  'gave up': 'failures',
  ended: 'failures',
  paused: 'failures',
  cut: 'failures',
  fault: 'failures',
  back: 'recoveries',
  note: 'others',
}

/** Whether the event is of this kind, and its text contains every word of `search`. */
export function matches(event: ClusterEvent, kind: EventKind | undefined, search = ''): boolean {
  if (kind !== undefined && kinds[markOf(event)] !== kind) return false
  const text = `${event.text} ${event.why ?? ''}`.toLowerCase()
  return search
    .toLowerCase()
    .split(' ')
    .every(word => text.includes(word))
}

/** By id. */
export function eventsOf(events: readonly ClusterEvent[]): Record<string, EventView> {
  const views: Record<string, EventView> = {}
  /** The last event of each kind, node and reason. */
  const open = new Map<string, string>()
  const { single, repeated } = splitRepeats(events)
  for (const event of single) {
    const { id, of, name, atMs, attributes } = event
    const key = [of, name, attributes.why, attributes.from].join(' ')
    const before = open.get(key)
    const known = before === undefined ? undefined : views[before]
    const isPart = verbs[name] !== undefined && known !== undefined && atMs - known.atMs < takeoverWindowMs
    if (isPart && before !== undefined) {
      const groups = [...new Set([...(known.groups ?? []), String(attributes.group)])]
      views[before] = { ...known, groups, text: `${of} ${verbs[name]} ${groups.join(', ')}` }
    } else {
      views[id] = viewOf(event)
      open.set(key, id)
    }
  }
  for (const events of repeated) Object.assign(views, foldRepeats(events))
  return views
}

const maxRepeatGapMs = 60_000
/** A leader's crash alone moves several groups away and back. */
const minRepeats = { moves: 9, others: 3 }

/** Repetitions would push everything else out of the list. */
function splitRepeats(events: readonly ClusterEvent[]) {
  const runs: ClusterEvent[][] = []
  const last = new Map<string, ClusterEvent[]>()
  for (const event of events) {
    // Elections before and after a loss of quorum are unrelated.
    if (isQuorumLoss(event)) last.delete('moves')
    const kind = kindOf(event)
    const run = last.get(kind)
    if (run !== undefined && event.atMs - (run.at(-1)?.atMs ?? 0) < maxRepeatGapMs) run.push(event)
    else {
      const newRun = [event]
      runs.push(newRun)
      last.set(kind, newRun)
    }
  }
  const repeated = runs.filter(run => run.length >= (isMove(run[0]) ? minRepeats.moves : minRepeats.others))
  const folded = new Set(repeated.flat())
  return { single: events.filter(event => !folded.has(event)), repeated }
}

function isQuorumLoss({ name, attributes }: ClusterEvent): boolean {
  return name === 'lost the lead' && attributes.why === 'no majority'
}

/** A leader change that is due to neither a node's exit nor a loss of quorum. */
function isMove(event: ClusterEvent | undefined): boolean {
  return (
    event !== undefined &&
    verbs[event.name] !== undefined &&
    event.attributes.why !== 'ended' &&
    !isQuorumLoss(event)
  )
}

function kindOf(event: ClusterEvent): string {
  if (isMove(event)) return 'moves'
  // Takeovers are listed individually.
  if (verbs[event.name] !== undefined) return event.id
  return `${event.name} ${event.text.replace(/[\d.]+ s\b/g, '')}`
}

/** One entry, with the time of the last event and the most frequent reason. */
function foldRepeats(events: readonly ClusterEvent[]): Record<string, EventView> {
  const [first] = events
  const last = events.at(-1)
  if (first === undefined || last === undefined) return {}
  const since = { times: events.length, fromMs: Math.round(first.atMs), parts: events.map(viewOf) }
  if (!isMove(last)) return { [first.id]: { ...viewOf(last), ...since } }
  const groups = [...new Set(events.map(({ attributes }) => String(attributes.group)))]
  const causes = Map.groupBy(events, ({ name, attributes: { why, from } }) => `${name} ${why} ${from}`)
  const [commonest = []] = [...causes.values()].toSorted((one, other) => other.length - one.length)
  const { why } = commonest.at(-1) ?? last
  return {
    [first.id]: {
      atMs: Math.round(last.atMs),
      mark: 'leads',
      groups,
      text: groups.length === 1 ? `Leader of ${groups[0]} changed` : 'Group leaders changed',
      ...(why !== undefined && { why }),
      ...since,
    },
  }
}

function viewOf(event: ClusterEvent): EventView {
  const { atMs, text, why, attributes } = event
  const { group } = attributes
  return {
    atMs: Math.round(atMs),
    mark: markOf(event),
    ...(event.name === 'leads' && { leader: event.of }),
    ...(typeof group === 'string' && { groups: group.split(', ') }),
    text,
    ...(why !== undefined && { why }),
  }
}

function markOf(event: ClusterEvent): Mark {
  if (downtimeKindOf(event) === 'stopped') return 'note'
  // A crash-point fault ends as soon as it has killed the node.
  if (event.name === 'fault over' && event.attributes.happened === true) return 'ended'
  if (event.name === 'fault' && Array.isArray(event.attributes.sides)) return 'cut'
  return marks[event.name] ?? 'note'
}
