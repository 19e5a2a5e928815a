/** The marks of a request trace: a lane for each node and group, with messages, fsyncs and chosen slots. */
import { groupOf, isAsker, nodeOf, type Passage, type Trace } from '@synod/cluster/recording'
import { messageText } from './message-text.ts'

/** One of a node's groups, or its gateway. */
export interface Lane {
  /** `n1 orders.0` */
  readonly id: string
  readonly node: string
  /** Absent for the gateway. */
  readonly group?: string
  /** The node led the group for some of the time. */
  readonly leads: boolean
}

export interface MessageMark {
  /** The index in time order. Timestamps may still shift as clock alignment improves. */
  readonly id: number
  /** Lane IDs. */
  readonly from: string
  readonly to: string
  readonly type: string
  readonly sentMs: number
  /** Absent if the message was lost, or its arrival was not recorded. */
  readonly arrivedMs?: number
  readonly lost?: string
  /** On the critical path. */
  readonly isCritical: boolean
  /** Set for a message within one group. */
  readonly group?: string
  /** Such as `prepare`. Set only where it helps to read the diagram. */
  readonly label?: string
  /** A sentence. */
  readonly words: string
}

export interface FsyncMark {
  readonly lane: string
  readonly group: string
  readonly slot: number
  readonly fromMs: number
  readonly toMs: number
  readonly isCritical: boolean
  /** The majority was complete without it. */
  readonly isSpare: boolean
}

export interface ChoiceMark {
  readonly lane: string
  readonly group: string
  readonly slot: number
  readonly atMs: number
}

export interface Marks {
  readonly messages: readonly MessageMark[]
  /** The number of messages omitted because of the limit. */
  readonly moreMessages: number
  readonly fsyncs: readonly FsyncMark[]
  readonly choices: readonly ChoiceMark[]
}

const maxMessages = 400
const gateway = 'gateway'
const labels: Readonly<Record<string, string>> = {
  readKeys: 'read',
  submit: 'submit',
  prepare: 'prepare',
  vote: 'vote',
  finish: 'finish',
}

export function laneOf(address: string): string {
  return `${nodeOf(address)} ${isAsker(address) ? gateway : groupOf(address)}`
}

export function marksOf(trace: Trace): Marks {
  const { startMs, choices } = trace
  const wanted = trace.messages.filter(belongsToRequest)
  // Over the limit, only the critical path is kept.
  const shown = wanted.length <= maxMessages ? wanted : wanted.filter(({ isCritical }) => isCritical)
  return {
    messages: shown.slice(0, maxMessages).map((passage, id) => ({ id, ...messageMark(passage, trace) })),
    moreMessages: wanted.length - Math.min(shown.length, maxMessages),
    fsyncs: choices.flatMap(({ group, slot, disks, chosenMs }) =>
      disks.map(({ node, fromMs, toMs, isCritical }) => ({
        lane: `${node} ${group}`,
        group,
        slot,
        isCritical,
        isSpare: toMs > chosenMs,
        fromMs: fromMs - startMs,
        toMs: toMs - startMs,
      })),
    ),
    choices: choices.map(({ group, slot, node, chosenMs, recovery }) => ({
      lane: `${recovery?.node ?? node} ${group}`,
      group,
      slot,
      atMs: chosenMs - startMs,
    })),
  }
}

/** Excludes a group's other traffic, such as elections and progress reports. */
function belongsToRequest({ type, from, to, isCritical }: Passage): boolean {
  return (
    isCritical ||
    groupOf(from) !== groupOf(to) ||
    ['accept', 'accepted', 'prepareOp', 'prepareOk'].includes(type)
  )
}

function messageMark(passage: Passage, trace: Trace): Omit<MessageMark, 'id'> {
  const { type, from, to, sentMs, arrivedMs, lost, isCritical } = passage
  const group = groupOf(to)
  const isInside = groupOf(from) === group
  const vote = type === 'vote' ? votedBy(passage, trace) : undefined
  const label = isInside ? undefined : vote === undefined ? labels[type] : `vote ${vote}`
  return {
    from: laneOf(from),
    to: laneOf(to),
    type,
    isCritical,
    sentMs: sentMs - trace.startMs,
    ...(arrivedMs !== undefined && { arrivedMs: arrivedMs - trace.startMs }),
    ...(lost !== undefined && { lost }),
    ...(isInside && { group }),
    ...(label !== undefined && { label }),
    words: messageText(passage, vote),
  }
}

/** A group votes as soon as it has logged the result of its prepare step. */
function votedBy({ from, sentMs }: Passage, { choices }: Trace): 'yes' | 'no' | undefined {
  const last = choices.findLast(({ group, appliedMs }) => group === groupOf(from) && appliedMs <= sentMs)
  if (last?.step === 'prepared') return 'yes'
  return last?.step === 'refused' ? 'no' : undefined
}

/** Sorted by node, with the gateway first. `edge`: the node that received the request. */
export function lanesOf(trace: Trace, { messages, fsyncs, choices }: Marks, edge: string): readonly Lane[] {
  const leads = new Set(choices.map(({ lane }) => lane))
  const ids = new Set([
    `${edge} ${gateway}`,
    ...messages.flatMap(({ from, to }) => [from, to]),
    ...fsyncs.map(({ lane }) => lane),
    ...leads,
  ])
  // A node that serves a request to a group is its leader.
  for (const { kind, node, attributes } of trace.spans) {
    if (kind !== 'server' || attributes['synod.group'] === undefined) continue
    const id = `${node} ${attributes['synod.group']}`
    ids.add(id)
    const response = attributes['synod.answer']
    if (response !== undefined && response !== 'notLeader') leads.add(id)
  }
  return [...ids]
    .map(id => {
      const [node = '', group = ''] = id.split(' ')
      return { id, node, leads: leads.has(id), ...(group !== gateway && { group }) }
    })
    .sort((one, other) => {
      return compare(one.node, other.node) || compare(one.group ?? '', other.group ?? '')
    })
}

function compare(one: string, other: string): number {
  return one.localeCompare(other, 'en', { numeric: true })
}
