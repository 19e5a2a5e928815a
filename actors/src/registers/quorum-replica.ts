/**
 * A quorum replica, `<node>/quorumReplica/<set>`: keeps the entries of a replica set and votes for them (SPEC.md). It
 * answers coordinators, compares itself with the other replicas, and forgets deleted keys together with them.
 */
import {
  type ActorType,
  type Address,
  nodeOf,
  type Outbox,
  type Rows,
  type Start,
  unreachable,
} from '@synod/runtime/protocol'
import { type Incarnations, incarnationNumber } from '../replicated/incarnations.ts'
import { keysBetween, sortedKeys } from '../replicated/store/sorted-keys.ts'
import { limits, sizeOfEntry } from '../transactions/limits.ts'
import {
  beginPasses,
  onDigests,
  onPulled,
  runAntiEntropy,
  sendDigests,
  sendEntries,
  stalenessOf,
} from './anti-entropy.ts'
import { isComplete, onCompleted } from './completed.ts'
import { emptyDigest } from './digest.ts'
import type { Question, ReplicaAnswer, ReplicaMessage } from './messages.ts'
import { membersOf, needsCompletionNotices, replicaType } from './quorum.ts'
import {
  defaultTuning,
  entryOf,
  entryRows,
  type Held,
  heldOf,
  keep,
  nowOf,
  put,
  type ReplicaConfig,
  type ReplicaState,
  voteOf,
} from './replica-state.ts'
import { type Entry, isNewer, stampOf } from './stamp.ts'
import {
  eraseTombstones,
  onCatchUp,
  onClose,
  onForget,
  onStepDone,
  onTombstoneTimer,
} from './tombstone-gc.ts'

export const quorumReplica: ActorType<ReplicaState, ReplicaMessage, ReplicaConfig> = {
  type: replicaType,
  start,
  receive(state, event, out) {
    const nowMs = event.now.monotonicMs
    if (event.kind === 'message') return onMessage(state, event.from, event.message, nowMs, out)
    if (event.kind === 'peer' && event.reachable) return beginPasses(state, nowMs, out, event.node)
    if (event.kind !== 'timer') return
    if (event.name === 'exchange') return runAntiEntropy(state, nowMs, out)
    if (event.name === 'erase') return eraseTombstones(state, out)
    onTombstoneTimer(state, out)
  },
  describe: nowOf,
  figures: ({ heapBytes }) => ({ quorumBytes: heapBytes }),
  observesPeers: true,
}

function start({ config, node, incarnation, amnesiac }: Start<ReplicaConfig>, rows: Rows, out: Outbox) {
  const members = membersOf(config)
  const state: ReplicaState = {
    config,
    tuning: { ...defaultTuning, ...config.tuning },
    members,
    others: members.filter(member => member.node !== node),
    incarnation,
    life: incarnationNumber(incarnation),
    leaves: [],
    keys: sortedKeys(),
    digest: emptyDigest(),
    heapBytes: 0,
    counter: 0,
    deleted: new Set(),
    lives: (rows.get('lives') as Incarnations | undefined) ?? {},
    closed: (rows.get('closed') as number | undefined) ?? 0,
    forgotten: (rows.get('forgotten') as number | undefined) ?? 0,
    completed: new Map(),
    isRecovering: amnesiac && rows.get('recovered') !== incarnation,
    passes: new Map(),
    caughtUp: new Map(),
    catchingUp: undefined,
    round: undefined,
    counterBefore: 0,
    nextTag: Math.floor(out.random() * 2 ** 50),
  }
  for (const [row, value] of rows.entries(entryRows)) {
    const [held, counter, by] = value as [Held['value'], number, string]
    put(state, row.slice(entryRows.from.length), { value: held, counter, by })
  }
  if (state.isRecovering) out.note('replica has lost its memory', { set: config.set })
  out.setTimer('exchange', state.isRecovering ? 0 : state.tuning.exchangeMs * out.random())
  if (members[0]?.node === node) out.setTimer('forget', state.tuning.forgetMs)
  return state
}

function onMessage(state: ReplicaState, from: Address, message: ReplicaMessage, nowMs: number, out: Outbox) {
  switch (message.type) {
    case 'store':
      return onStore(state, from, message.tag, message.entries, out)
    case 'askCounter':
    case 'query':
    case 'queryRange':
      // [RG7] A recovering replica may lack a write that it voted for.
      return state.isRecovering ? undefined : out.send(from, answerTo(state, message, nowMs))
    case 'completed':
      return onCompleted(state, message)
    case 'askDigests':
      return sendDigests(state, from, message, out)
    case 'digests':
      return onDigests(state, nodeOf(from), message, nowMs, out)
    case 'pull':
      return sendEntries(state, from, message, out)
    case 'pulled':
      return onPulled(state, nodeOf(from), message, nowMs, out)
    case 'close':
      return onClose(state, from, message.bound, out)
    case 'catchUp':
      return onCatchUp(state, message.bound, nowMs, out)
    case 'forget':
      return onForget(state, message.bound, message.life, out)
    case 'closed':
    case 'caughtUp':
      return onStepDone(state, nodeOf(from), message, out)
    default:
      return unreachable(message)
  }
}

/** A write that came too late to be ordered with a deletion gets no answer (RG9). */
function onStore(state: ReplicaState, from: Address, tag: number, entries: readonly Entry[], out: Outbox) {
  let isLate = false
  for (const entry of entries) {
    const held = heldOf(state, entry[0])
    if (held !== undefined && !isNewer(stampOf(entry), held)) continue
    if (entry[2] <= state.closed) isLate = true
    else keep(state, entry, out)
  }
  const answer: ReplicaAnswer = { type: 'stored', tag, ...voteOf(state) }
  if (!isLate) out.send(from, answer)
}

function answerTo(
  state: ReplicaState,
  question: Exclude<Question, { type: 'store' }>,
  nowMs: number,
): ReplicaAnswer {
  const { tag } = question
  switch (question.type) {
    case 'askCounter':
      return { type: 'counter', tag, counter: Math.max(state.counter, state.closed), ...voteOf(state) }
    case 'query': {
      const ageMs = stalenessOf(state, nowMs)
      const entries = question.keys.map(key => entryOf(state, key))
      const known = { ...(ageMs !== undefined && { ageMs }), ...incompleteOf(state, entries) }
      return { type: 'found', tag, entries, ...known, ...voteOf(state) }
    }
    case 'queryRange':
      return { type: 'foundRange', tag, ...rangeOf(state, question), ...voteOf(state) }
    default:
      return unreachable(question)
  }
}

function incompleteOf(state: ReplicaState, entries: readonly Entry[]): { incomplete?: readonly number[] } {
  if (!needsCompletionNotices(state.config)) return {}
  const incomplete = entries.flatMap((entry, index) => (isComplete(state, entry) ? [] : [index]))
  return incomplete.length === 0 ? {} : { incomplete }
}

/** Deleted keys are included, because another replica may not know of the deletion. */
function rangeOf(
  state: ReplicaState,
  { prefix, after, limit }: Extract<Question, { type: 'queryRange' }>,
): { readonly entries: readonly Entry[]; readonly to?: string } {
  const entries: Entry[] = []
  let bytes = 0
  for (const key of keysBetween(state.keys, after !== undefined && after > prefix ? after : prefix)) {
    if (!key.startsWith(prefix)) break
    if (after !== undefined && key <= after) continue
    const entry = entryOf(state, key)
    entries.push(entry)
    bytes += sizeOfEntry({ key, value: entry[1] })
    if (entries.length >= limit || bytes >= limits.pageBytes) return { entries, to: key }
  }
  return { entries }
}
