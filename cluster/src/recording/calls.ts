/** Messages that ask, paired with their answers. */

import type { Message } from './messages.ts'
import { groupOf, isQuorumReplica, isRequester, keysOf, nodeOf } from './names.ts'

export interface RecordedCall {
  readonly asked: Message
  readonly answered?: Message
  /** How often the same was asked before. */
  readonly repeats: number
  /** Without an answer: when the asker asked again, or had the answer of the same node to another attempt. */
  readonly overMs?: number
  readonly error?: string
  /** Earlier unsuccessful attempts that share this call's span: when the first was sent, and their number. */
  readonly folded?: { readonly fromMs: number; readonly count: number }
}

/** The messages that answer, by the type of the message that asks. */
const answers: Readonly<Record<string, readonly string[]>> = {
  readKeys: ['keysRead'],
  scanKeys: ['keysScanned'],
  'replica.read': ['keysRead', 'keysScanned'],
  submit: ['submitted'],
  lookup: ['submitted'],
  prepare: ['vote'],
  readShare: ['shareRead'],
  finish: ['finished'],
  askCounter: ['counter'],
  query: ['found'],
  queryRange: ['foundRange'],
  store: ['stored'],
}
/** The responses that reject any call, and what they say about the node that sent them. */
export const refusals: ReadonlyMap<string, string> = new Map([
  ['notLeader', 'is not the leader'],
  ['wrongEpoch', 'has a different shard map'],
  ['overloaded', 'is overloaded'],
])
const anyAnswer = new Set([...refusals.keys(), ...Object.values(answers).flat()])
const minFolded = 3

/** `messages` in the order of time. */
export function callsOf(deliveries: readonly Message[]): readonly RecordedCall[] {
  // A message that the network duplicated is not a retry.
  const messages = [...Map.groupBy(deliveries, one => one.sent ?? one).values()].flatMap(
    ([first]) => first ?? [],
  )
  const waiting = Map.groupBy(
    messages.filter(({ type, lost }) => anyAnswer.has(type) && lost === undefined),
    ({ from, to }) => `${from} ${to}`,
  )
  // Services ask their session in words that groups know, too. That is no call between services.
  // Members of a group prepare ballots among themselves.
  const asked = messages.filter(({ type, from, to }) => {
    return answers[type] !== undefined && !isRequester(to) && groupOf(from) !== groupOf(to)
  })
  // A group has one leader, so a call to another member is a retry. A quorum is asked all at once.
  const series = Map.groupBy(
    asked,
    one => `${one.from} ${isQuorumReplica(one.to) ? one.to : groupOf(one.to)} ${one.type} ${callKeyOf(one)}`,
  )
  return [...series.values()]
    .flatMap(attempts => {
      const take = (one: Message, arrivedMs: number | undefined) =>
        takeAnswer(waiting.get(`${one.to} ${one.from}`), one, arrivedMs)
      const surely = attempts.map(one => take(one, one.arrivedMs))
      // If the recording of the node that was asked is missing, the answers that are left show what arrived.
      const answered = attempts.map((one, at) => {
        const isUnknown = one.arrivedMs === undefined && one.lost === undefined
        return surely[at] ?? (isUnknown ? take(one, one.sentMs) : undefined)
      })
      return foldRetries(attempts.map((one, repeats) => callOf(attempts, answered, one, repeats)))
    })
    .sort((one, other) => one.asked.sentMs - other.asked.sentMs)
}

/** A retry names the same transaction, or else has the same tag. Another read or commit does not. */
export function callKeyOf({ subject = {} }: Message): string {
  return keysOf(subject)[0] ?? ''
}

/** Consecutive unsuccessful retries become one call. The first attempt stays separate. */
function foldRetries(calls: readonly RecordedCall[]): readonly RecordedCall[] {
  let run = 0
  const runs = Map.groupBy(calls, ({ repeats, asked, answered }) => {
    const isFutile = repeats > 0 && (answered === undefined || refusals.has(answered.type))
    return isFutile ? `${run} ${asked.process}` : ++run
  })
  return [...runs.values()].flatMap(retries => {
    const [first, last] = [retries[0], retries.at(-1)]
    if (first === undefined || last === undefined || retries.length < minFolded) return retries
    return [{ ...last, folded: { fromMs: first.asked.sentMs, count: retries.length - 1 } }]
  })
}

function callOf(
  attempts: readonly Message[],
  answers: readonly (Message | undefined)[],
  asked: Message,
  repeats: number,
): RecordedCall {
  const answered = answers[repeats]
  if (answered !== undefined) return { asked, repeats, answered }
  // The node works on the first attempt, and answers all of them at once. That answer may have been on its way.
  const joined = answers.find(one => one !== undefined && mayAnswer(one, asked) && !wasHeard(one, asked))
  if (joined !== undefined && asked.lost === undefined) {
    return { asked, repeats, overMs: Math.max(asked.sentMs, joined.arrivedMs ?? joined.sentMs) }
  }
  const overMs = attempts[repeats + 1]?.sentMs
  return { asked, repeats, error: asked.lost ?? 'no response', ...(overMs !== undefined && { overMs }) }
}

/** A response has the tag of its call. A process does not respond to what its node received before a restart. */
function mayAnswer({ from, process, subject }: Message, { to, handledBy, subject: asked }: Message): boolean {
  if (subject?.call && asked?.call && subject.call.number !== asked.call.number) return false
  if (process !== undefined && handledBy !== undefined) return process === handledBy.process
  return nodeOf(from) === nodeOf(to)
}

/** Whether the asker knew this answer when it asked. On a busy node, an answer waits between its arrival and its turn. */
function wasHeard({ arrivedMs, sentMs, handledBy }: Message, asked: Message): boolean {
  const { sent: askedIn = asked.sentBy } = asked
  if (handledBy === undefined || handledBy.process !== askedIn?.process)
    return (arrivedMs ?? sentMs) < asked.sentMs
  return handledBy.event <= askedIn.event
}

/** The first answer that left after the question had arrived. */
function takeAnswer(
  list: Message[] | undefined,
  asked: Message,
  arrivedMs: number | undefined,
): Message | undefined {
  if (list === undefined || arrivedMs === undefined) return undefined
  const fits = (one: Message) =>
    one.sentMs >= arrivedMs &&
    (answers[asked.type]?.includes(one.type) || refusals.has(one.type)) &&
    mayAnswer(one, asked)
  const at = list.findIndex(fits)
  return at < 0 ? undefined : list.splice(at, 1)[0]
}
