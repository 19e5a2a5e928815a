/** The text of each event. ../NOTES.md lists the names and attributes of the notes. */
import type { Json } from '@synod/runtime/protocol'
import { inSeconds } from '../../text/format.ts'
import { faultText } from './fault-text.ts'
import { type EventLogNote, subjectNode } from './notes.ts'
import { termLabel } from './term-label.ts'

export interface EventText {
  readonly text: string
  readonly why?: string
}
type Attributes = Readonly<Record<string, Json>>
/** `subject`: the node or actor that the note is about. */
type Template = (attributes: Attributes, subject: string) => { text: string; why?: Json | undefined }

const templates: Readonly<Record<string, Template>> = {
  leads: ({ group, ballot, ...election }, node) => ({
    text: `${node} leads ${group}, ${termLabel(String(ballot))}`,
    why: electionCause(election),
  }),
  'lost the lead': ({ group, ...end }, node) => ({
    text: `${node} stepped down as leader of ${group}`,
    why: stepDownCause(end),
  }),
  'hands over': ({ group, to, slow }, node) => ({
    text: `${node} is transferring leadership of ${group} to ${to}`,
    why: slow && `its ${slow} is slow`,
  }),
  'link up': ({ peer }, node) => ({ text: `${node} and ${peer} reconnected` }),
  'link down': ({ peer, why }, node) => ({ text: `${node} and ${peer} disconnected`, why }),
  'takes part': ({ memory }, node) =>
    memory === 'lost'
      ? { text: `${node} lost its durable state`, why: 'it rejoins as a new member' }
      : { text: `${node} is an active member` },
  'acceptor has lost its memory': ({ group }, node) => ({
    text: `${node} does not vote in ${group}`,
    why: 'it lost its durable state and is recovering from its peers',
  }),
  'acceptor has recovered': ({ group }, node) => ({ text: `${node} votes in ${group} again` }),
  'other members': ({ group, members }) => ({
    text: `${group} was reconfigured to ${String(members).split(' ').sort().join(', ')}`,
  }),
  balances: ({ step }) => ({ text: String(step), why: 'rebalancing' }),
  'shard moves': ({ shard, group }) => ({ text: `Shard ${shard} started moving to group ${group}` }),
  'shard stays': ({ shard, group, why }) => ({
    text: `Shard ${shard} was not moved to group ${group}`,
    why,
  }),
  'group ends': ({ group }) => ({ text: `Group ${group} was removed`, why: 'it has no shards left' }),
  'needs a snapshot': ({ group, from }, node) => ({
    text: `${node} is fetching a snapshot of ${group} from ${from}`,
  }),
  'cannot write a snapshot': ({ group, from }, node) => ({
    text: `${node} cannot write the snapshot of ${group} from ${from}`,
    why: 'a value in the snapshot cannot be stored',
  }),
  'state file corrupt': ({ group, file, problem }, node) => ({
    text: `${node} is rebuilding ${group}, because ${file} is corrupt or missing`,
    why: problem,
  }),
  'rebuild stalled': ({ group }, node) => ({
    text: `${node} cannot rebuild ${group}`,
    why: 'no reachable member has its state',
  }),
  'state rebuilt': ({ group, slot }, node) => ({ text: `${node} rebuilt ${group}, up to slot ${slot}` }),
  'restarts from its rows': ({ group, reason }, node) => ({
    text: `${node} reloaded the stored state of ${group}`,
    why: reason,
  }),
  'cannot write a value': ({ group, key, problem }, node) => ({
    text: `${node} cannot write ${key} of ${group}: its log grows until the value is deleted or replaced`,
    why: problem,
  }),
  'command failed': ({ command, failed }, node) => ({
    text: `${node} failed to apply a command (${command})`,
    why: failed,
  }),
  'installed a snapshot': ({ group, slot }, node) => ({
    text: `${node} installed a snapshot of ${group}, up to slot ${slot}`,
  }),
  starts: ({ pid }, node) => ({ text: `${node} started as process ${pid}` }),
  ready: ({ tookMs }, node) => ({
    text: `${node} is ready${typeof tookMs === 'number' ? `, ${time(tookMs)} after starting` : ''}`,
  }),
  confirmed: ({ release }) => ({
    text: `The upgrade to ${release} is finalized: rollback is no longer possible`,
  }),
  stops: ({ why }, node) => ({ text: `${node} is shutting down`, why }),
  fails: ({ why }, node) => ({ text: `${node} failed`, why }),
  'stood still': ({ ms }, node) => ({
    text: `${node} stalled for ${time(ms)}`,
    why: 'the process was suspended, or its host was overloaded',
  }),
  vanished: (_, node) => ({
    text: `${node} exited unexpectedly`,
    why: 'the process was killed, or its host went down',
  }),
  ended: ({ why }, node) =>
    why === 'stopped' ? { text: `${node} was stopped` } : { text: `${node} exited`, why },
  paused: ({ why }, node) => ({
    text: `${node} is paused`,
    why: why === 'by a fault' ? 'injected fault' : why,
  }),
  resumed: (_, node) => ({ text: `${node} resumed` }),
  waits: ({ why }, node) => ({ text: `${node} is waiting to start`, why }),
  refused: ({ why }, node) => ({ text: `${node} cannot start`, why }),
  'more notes': ({ count }, node) => ({
    text: `${node} exceeded the rate limit of its event log (events dropped: ${count})`,
  }),
  fault: order => ({ text: faultText(order, false), why: 'injected fault' }),
  'fault over': order => ({ text: faultText(order, true) }),
  failed: ({ error }, actor) => ({ text: `${actor} failed and is restarting`, why: error }),
  groupRestarted: ({ error }, actor) => ({
    text: `${actor} exceeded its restart limit: its group restarts on this node`,
    why: error,
  }),
  groupStopped: ({ error }, actor) => ({
    text: `${actor} exceeded its restart limit: its group is stopped on this node`,
    why: error,
  }),
  nodeEnds: ({ error }, actor) => ({
    text: `${actor} exceeded its restart limit: the node exits`,
    why: error,
  }),
}

/** These notes are about an actor, and all others about a node. */
const actorEvents: ReadonlySet<string> = new Set(['failed', 'groupRestarted', 'groupStopped', 'nodeEnds'])

type Note = Pick<EventLogNote, 'node' | 'actor' | 'name' | 'attributes'>

export function eventText(note: Note): EventText {
  const subject = actorEvents.has(note.name) ? note.actor : subjectNode(note)
  const { text, why = '' } = templates[note.name]?.(note.attributes, subject) ?? genericText(note)
  return why === '' ? { text } : { text, why: String(why) }
}

function genericText({ actor, name, attributes: { why, ...others } }: Note): ReturnType<Template> {
  const details = Object.entries(others).map(
    ([key, value]) => `${key}=${typeof value === 'string' ? value : JSON.stringify(value)}`,
  )
  return { text: [`${actor}: ${name}`, ...details].join('  '), why }
}

function electionCause({ why, from, silentMs }: Attributes): string {
  switch (why) {
    case 'silence':
      return `${from} did not respond for ${time(silentMs)}`
    case 'link closed':
      return `the connection to ${from} closed`
    case 'ended':
      return `${from} had exited`
    case 'handed over':
      return `${from} transferred leadership`
    case 'asked to hand over':
      return `${from} was asked to transfer leadership`
    case 'other members':
      return 'the group was reconfigured'
    case 'no leader':
      return 'the group had no leader'
    default:
      return String(why ?? '')
  }
}

function stepDownCause({ why, by, ballot, silentMs }: Attributes): string {
  if (why === 'no majority') return `no majority responded for ${time(silentMs)}`
  if (why === 'preempted') return `preempted by ${by} with ${termLabel(String(ballot))}`
  return String(why ?? '')
}

const time = (ms: Json | undefined): string => inSeconds(Number(ms ?? 0))
