/** Notes in the words of the cluster's story. recording/NOTES.md lists their names and attributes. */
import type { Json } from '@synod/runtime/protocol'
import { faultWords } from './fault-text.ts'
import type { TapeNote } from './notes.ts'
import { termLabel } from './term-label.ts'

export interface Words {
  readonly text: string
  readonly why?: string
}
type Attributes = Readonly<Record<string, Json>>

/** `who`: the node that the note is about. */
const known: Readonly<Record<string, (about: Attributes, who: string) => Words>> = {
  leads: ({ group, ballot, ...begin }, who) => ({
    text: `${who} leads ${group}, ${termLabel(String(ballot))}`,
    ...because(whyLeads(begin)),
  }),
  'lost the lead': ({ group, ...end }, who) => ({
    text: `${who} stepped down as leader of ${group}`,
    ...because(whyLost(end)),
  }),
  'hands over': ({ group, to, slow }, who) => ({
    text: `${who} is transferring leadership of ${group} to ${to}`,
    ...because(slow && `its ${slow} is slow`),
  }),
  'link up': ({ peer }, who) => ({ text: `${who} and ${peer} reconnected` }),
  'link down': ({ peer, why }, who) => ({ text: `${who} and ${peer} disconnected`, ...because(why) }),
  'takes part': ({ memory }, who) =>
    memory === 'lost'
      ? { text: `${who} lost its durable state`, why: 'it rejoins as a new member' }
      : { text: `${who} is an active member` },
  'acceptor has lost its memory': ({ group }, who) => ({
    text: `${who} does not vote in ${group}`,
    why: 'it lost its durable state and is recovering from its peers',
  }),
  'acceptor has recovered': ({ group }, who) => ({ text: `${who} votes in ${group} again` }),
  'other members': ({ group, members }) => ({
    text: `${group} was reconfigured to ${String(members).split(' ').sort().join(', ')}`,
  }),
  balances: ({ step }) => ({ text: String(step), why: 'rebalancing' }),
  'shard moves': ({ shard, group }) => ({ text: `Shard ${shard} started moving to group ${group}` }),
  'shard stays': ({ shard, group, why }) => ({
    text: `Shard ${shard} was not moved to group ${group}`,
    ...because(why),
  }),
  'group ends': ({ group }) => ({ text: `Group ${group} was removed`, why: 'it has no shards left' }),
  'needs a snapshot': ({ group, from }, who) => ({
    text: `${who} is fetching a snapshot of ${group} from ${from}`,
  }),
  'cannot write a snapshot': ({ group, from }, who) => ({
    text: `${who} cannot write the snapshot of ${group} from ${from}`,
    why: 'a value in the snapshot cannot be stored',
  }),
  'state file corrupt': ({ group, file, problem }, who) => ({
    text: `${who} is rebuilding ${group}, because ${file} is corrupt or missing`,
    ...because(problem),
  }),
  'rebuild stalled': ({ group }, who) => ({
    text: `${who} cannot rebuild ${group}`,
    why: 'no reachable member has its state',
  }),
  'state rebuilt': ({ group, slot }, who) => ({ text: `${who} rebuilt ${group}, up to slot ${slot}` }),
  'restarts from its rows': ({ group, reason }, who) => ({
    text: `${who} reloaded the stored state of ${group}`,
    ...because(reason),
  }),
  'cannot write a value': ({ group, key, problem }, who) => ({
    text: `${who} cannot write ${key} of ${group}: its log grows until the value is deleted or replaced`,
    ...because(problem),
  }),
  'command failed': ({ command, failed }, who) => ({
    text: `${who} failed to apply a command (${command})`,
    ...because(failed),
  }),
  'installed a snapshot': ({ group, slot }, who) => ({
    text: `${who} installed a snapshot of ${group}, up to slot ${slot}`,
  }),
  starts: ({ pid }, who) => ({ text: `${who} started as process ${pid}` }),
  ready: ({ tookMs }, who) => ({
    text: `${who} is ready${typeof tookMs === 'number' ? `, ${time(tookMs)} after starting` : ''}`,
  }),
  confirmed: ({ release }) => ({
    text: `The upgrade to ${release} is finalized: rollback is no longer possible`,
  }),
  stops: ({ why }, who) => ({ text: `${who} is shutting down`, ...because(why) }),
  fails: ({ why }, who) => ({ text: `${who} failed`, ...because(why) }),
  'stood still': ({ ms }, who) => ({
    text: `${who} stalled for ${time(ms)}`,
    why: 'the process was suspended, or its host was overloaded',
  }),
  vanished: (_, who) => ({
    text: `${who} exited unexpectedly`,
    why: 'the process was killed, or its host went down',
  }),
  ended: ({ why }, who) =>
    why === 'stopped' ? { text: `${who} was stopped` } : { text: `${who} exited`, ...because(why) },
  paused: ({ why }, who) => ({
    text: `${who} is paused`,
    ...because(why === 'by a fault' ? 'injected fault' : why),
  }),
  resumed: (_, who) => ({ text: `${who} resumed` }),
  waits: ({ why }, who) => ({ text: `${who} is waiting to start`, ...because(why) }),
  refused: ({ why }, who) => ({ text: `${who} cannot start`, ...because(why) }),
  'more notes': ({ count }, who) => ({
    text: `${who} exceeded the rate limit of its event log (events dropped: ${count})`,
  }),
  fault: order => ({ text: faultWords(order, false), why: 'injected fault' }),
  'fault over': order => ({ text: faultWords(order, true) }),
  failed: ({ error }, who) => ({ text: `${who} failed and is restarting`, ...because(error) }),
  groupRestarted: ({ error }, who) => ({
    text: `${who} exceeded its restart limit: its group restarts on this node`,
    ...because(error),
  }),
  groupStopped: ({ error }, who) => ({
    text: `${who} exceeded its restart limit: its group is stopped on this node`,
    ...because(error),
  }),
  nodeEnds: ({ error }, who) => ({
    text: `${who} exceeded its restart limit: the node exits`,
    ...because(error),
  }),
}

/** Notes about a whole node, or about its part in a group. All others are about one actor. */
const ofActors: ReadonlySet<string> = new Set(['failed', 'groupRestarted', 'groupStopped', 'nodeEnds'])

type Told = Pick<TapeNote, 'node' | 'actor' | 'name' | 'attributes'>

export function wordsOf({ node, actor, name, attributes }: Told): Words {
  const words = known[name]
  if (words !== undefined) return words(attributes, ofActors.has(name) ? actor : node === '' ? actor : node)
  const { why, ...others } = attributes
  const details = Object.entries(others).map(
    ([key, value]) => `${key}=${typeof value === 'string' ? value : JSON.stringify(value)}`,
  )
  return { text: [`${actor}: ${name}`, ...details].join('  '), ...because(why) }
}

function because(why: Json | undefined): { readonly why?: string } {
  return why === undefined || why === '' ? {} : { why: String(why) }
}

function whyLeads({ why, from, silentMs }: Attributes): string {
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

function whyLost({ why, by, ballot, silentMs }: Attributes): string {
  if (why === 'no majority') return `no majority responded for ${time(silentMs)}`
  if (why === 'preempted') return `preempted by ${by} with ${termLabel(String(ballot))}`
  return String(why ?? '')
}

/** `0.34 s`, `2.6 s`, `140 s` */
function time(ms: Json | undefined): string {
  const seconds = Number(ms ?? 0) / 1_000
  return `${seconds < 1 ? seconds.toFixed(2) : seconds < 100 ? seconds.toFixed(1) : Math.round(seconds)} s`
}
