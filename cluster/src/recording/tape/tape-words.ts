/** Notes in the words of the cluster's story. recording/NOTES.md lists their names and attributes. */
import type { Json } from '@synod/runtime/protocol'
import { faultWords } from './fault-words.ts'
import type { TapeNote } from './tape-notes.ts'

export interface Words {
  readonly text: string
  readonly why?: string
}
type Attributes = Readonly<Record<string, Json>>

/** `who`: the node that the note is about. */
const known: Readonly<Record<string, (about: Attributes, who: string) => Words>> = {
  leads: ({ group, ballot, ...begin }, who) => ({
    text: `${who} leads ${group}, ballot ${Number.parseInt(String(ballot), 10)}`,
    ...because(whyLeads(begin)),
  }),
  'lost the lead': ({ group, ...end }, who) => ({
    text: `${who} gave up the lead of ${group}`,
    ...because(whyLost(end)),
  }),
  'hands over': ({ group, to }, who) => ({ text: `${who} hands ${group} over to ${to}` }),
  'link up': ({ peer }, who) => ({ text: `${who} and ${peer} are connected again` }),
  'link down': ({ peer, why }, who) => ({ text: `${who} and ${peer} lost their link`, ...because(why) }),
  'takes part': ({ memory }, who) =>
    memory === 'lost'
      ? { text: `${who} has lost data that others had seen`, why: 'it takes part as a new member' }
      : { text: `${who} takes part` },
  'acceptor has lost its memory': ({ group }, who) => ({
    text: `${who} does not vote in ${group}`,
    why: 'it has lost its memory, and recovers from the others',
  }),
  'acceptor has recovered': ({ group }, who) => ({ text: `${who} votes in ${group} again` }),
  'other members': ({ group, members }) => ({
    text: `${group} goes on under ${String(members).split(' ').sort().join(', ')}`,
  }),
  balances: ({ step }) => ({ text: String(step), why: 'to make the nodes more equal' }),
  'shard moves': ({ shard, group }) => ({ text: `The shard ${shard} begins to move to the group ${group}` }),
  'shard stays': ({ shard, group, why }) => ({
    text: `The shard ${shard} does not move to the group ${group}`,
    ...because(why),
  }),
  'group ends': ({ group }) => ({ text: `The group ${group} ends`, why: 'it has no shards any more' }),
  'needs a snapshot': ({ group, from }, who) => ({
    text: `${who} fetches a snapshot of ${group} from ${from}`,
  }),
  'cannot write a snapshot': ({ group, from }, who) => ({
    text: `${who} cannot write the snapshot of ${group} from ${from}`,
    why: 'one of its values does not fit its disk',
  }),
  'restarts from its rows': ({ group, reason }, who) => ({
    text: `${who} goes back to its saved state of ${group}`,
    ...because(reason),
  }),
  'cannot write a value': ({ group, key, problem }, who) => ({
    text: `${who} cannot write ${key} of ${group}: its log grows until the value is deleted or replaced`,
    ...because(problem),
  }),
  'command failed': ({ command, failed }, who) => ({
    text: `${who} could not carry out a command (${command})`,
    ...because(failed),
  }),
  'installed a snapshot': ({ group, slot }, who) => ({
    text: `${who} has installed a snapshot of ${group}, up to slot ${slot}`,
  }),
  starts: ({ pid }, who) => ({ text: `${who} starts as process ${pid}` }),
  ready: ({ tookMs }, who) => ({
    text: `${who} is ready${typeof tookMs === 'number' ? `, ${time(tookMs)} after its start` : ''}`,
  }),
  confirmed: ({ release }) => ({
    text: `The upgrade to ${release} is confirmed: earlier releases can no longer take part`,
  }),
  stops: ({ why }, who) => ({ text: `${who} stops`, ...because(why) }),
  fails: ({ why }, who) => ({ text: `${who} ends`, ...because(why) }),
  'stood still': ({ ms }, who) => ({
    text: `${who} stood still for ${time(ms)}`,
    why: 'its process was stopped, or its machine was too busy',
  }),
  vanished: (_, who) => ({
    text: `${who} ended without a word`,
    why: 'it was killed, or its machine stopped',
  }),
  ended: ({ why }, who) =>
    why === 'stopped' ? { text: `${who} was stopped` } : { text: `${who} ended`, ...because(why) },
  paused: ({ why }, who) => ({ text: `${who} is paused`, ...because(why) }),
  resumed: (_, who) => ({ text: `${who} runs again` }),
  waits: ({ why }, who) => ({ text: `${who} waits to start`, ...because(why) }),
  refused: ({ why }, who) => ({ text: `${who} refuses to start`, ...because(why) }),
  'more notes': ({ count }, who) => ({
    text: `${who} had ${count} more events in a second than its tape takes`,
  }),
  fault: order => ({ text: faultWords(order, false), why: 'by a fault' }),
  'fault over': order => ({ text: faultWords(order, true) }),
  failed: ({ error }, who) => ({ text: `${who} failed, and restarts`, ...because(error) }),
  groupRestarted: ({ error }, who) => ({
    text: `${who} failed too often: its group restarts on this node`,
    ...because(error),
  }),
  groupStopped: ({ error }, who) => ({
    text: `${who} failed too often: its group is stopped on this node`,
    ...because(error),
  }),
  nodeEnds: ({ error }, who) => ({ text: `${who} failed too often: the node ends`, ...because(error) }),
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
      return `${from} was silent for ${time(silentMs)}`
    case 'link closed':
      return `${from}'s link closed`
    case 'ended':
      return `${from} had ended`
    case 'handed over':
      return `${from} handed over`
    case 'asked to hand over':
      return `${from} was asked to hand over`
    case 'other members':
      return 'its members have changed'
    case 'no leader':
      return 'nobody led'
    default:
      return String(why ?? '')
  }
}

function whyLost({ why, by, ballot, silentMs }: Attributes): string {
  if (why === 'no majority') return `no majority answered for ${time(silentMs)}`
  if (why === 'preempted') return `${by} has ballot ${Number.parseInt(String(ballot), 10)}`
  return String(why ?? '')
}

/** `0.34 s`, `2.6 s`, `140 s` */
function time(ms: Json | undefined): string {
  const seconds = Number(ms ?? 0) / 1_000
  return `${seconds < 1 ? seconds.toFixed(2) : seconds < 100 ? seconds.toFixed(1) : Math.round(seconds)} s`
}
