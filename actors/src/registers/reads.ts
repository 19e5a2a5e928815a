/** Reads ask a quorum, and take the newest answer. If too few have it, they write it back first (RG2). */
import { type Caller, respond } from '../sessions/caller.ts'
import type { ReadAnswer } from '../sessions/messages.ts'
import { placement } from '../sharding/shard-map.ts'
import { limits, mebibytes, sizeOf } from '../transactions/limits.ts'
import type { Outcome, TxId } from '../transactions/operations.ts'
import { isOwnComplete } from './completed.ts'
import type {
  CoordinatorContext,
  CoordinatorState,
  Read,
  ReadAsk,
  Round,
  RoundWork,
} from './coordinator-state.ts'
import type { ReplicaAnswer } from './messages.ts'
import { isStrict, needsCompletionNotices } from './quorum.ts'
import { placeOf } from './refusals.ts'
import { addAsk, openRound, troubleOf, votesFor } from './rounds.ts'
import { type Entry, everybody, isNewer, stampOf } from './stamp.ts'
import { transacted } from './writes.ts'

type Reading = Extract<RoundWork, { kind: 'read' }>
type WritingBack = Extract<RoundWork, { kind: 'writeBack' }>

/** All keys must lie here. `id`: set if the read came as a transaction of one `get`. */
export function beginRead(
  context: CoordinatorContext,
  asker: Caller,
  keys: readonly { readonly keyspace: string; readonly key: string }[],
  {
    id,
    deadlineMs,
    maxAgeMs,
  }: { readonly id?: TxId; readonly deadlineMs: number; readonly maxAgeMs?: number },
): void {
  const { state, nowMs } = context
  const number = state.nextNumber++
  const ask: ReadAsk = {
    kind: 'read',
    number,
    asker,
    id,
    deadlineAt: nowMs + deadlineMs,
    values: keys.map(() => undefined),
    missing: keys.length,
    room: limits.resultBytes,
    ageMs: maxAgeMs === undefined ? undefined : 0,
    maxAgeMs,
  }
  addAsk(context, ask)
  for (const [position, { keyspace, key }] of keys.entries()) {
    placeOf(state, keyspace, placement(key))?.reads.push({ ask: number, position, key })
  }
}

export function onFound(context: CoordinatorContext, round: Round, { reads }: Reading): void {
  const { place } = round
  const back: [Read, Entry][] = []
  const ageMs = ageOf(round.answers.values())
  for (const [index, read] of reads.entries()) {
    if (!isStrict(place.config)) rejectIfStale(context, read, ageMs)
    const newest = newestOf(round, index)
    if (isKnown(context.state, round, index, newest)) {
      settle(context, read, newest, ageMs)
    } else back.push([read, newest])
  }
  repair(context, round, reads)
  if (back.length === 0) return
  const entries = back.map(([, entry]) => entry)
  openRound(context, place, { kind: 'writeBack', reads: back.map(([read]) => read), entries })
}

/** [FR9] An unknown age is rejected too, so the bound is never ignored. */
function rejectIfStale(context: CoordinatorContext, read: Read, ageMs: number | undefined): void {
  const ask = context.state.asks.get(read.ask)
  if (ask?.kind !== 'read' || ask.maxAgeMs === undefined) return
  // Age 0 would promise linearizability, which an eventual keyspace lacks.
  ask.ageMs = Math.max(ask.ageMs ?? 0, ageMs ?? 0, 1)
  if (ageMs !== undefined && ask.ageMs <= ask.maxAgeMs) return
  const age = ageMs === undefined ? 'unknown until all replicas have synchronized' : `${ask.ageMs} ms`
  const detail = `maxAgeMs is ${ask.maxAgeMs}, but the age of this eventual keyspace is ${age}: retry, or raise or omit maxAgeMs`
  end(context, ask, { type: 'read', status: 'unavailable', detail })
}

export function onWrittenBack(context: CoordinatorContext, { reads, entries }: WritingBack): void {
  for (const [index, read] of reads.entries()) {
    const entry = entries[index]
    if (entry !== undefined) settle(context, read, entry, undefined)
  }
}

/** Whether each later read finds this entry or a newer one. */
function isKnown(state: CoordinatorState, round: Round, index: number, newest: Entry): boolean {
  const { place, answers } = round
  // [RG9] Every replica knows of an absent key.
  if (newest[3] === everybody || !isStrict(place.config)) return true
  const haveIt = (one: ReplicaAnswer) => has(one, index, newest)
  if (votesFor(round, haveIt) >= place.config.write) return true
  if (!needsCompletionNotices(place.config)) return false
  const isSure = (one: ReplicaAnswer) => one.type === 'found' && one.incomplete?.includes(index) !== true
  return isOwnComplete(state, place, newest) || [...answers.values()].some(one => haveIt(one) && isSure(one))
}

function newestOf({ answers }: Round, index: number): Entry {
  let newest: Entry = ['', null, 0, '']
  for (const found of answers.values()) {
    const entry = found.type === 'found' ? found.entries[index] : undefined
    if (entry !== undefined && isNewer(stampOf(entry), stampOf(newest))) newest = entry
  }
  return newest
}

function has(found: ReplicaAnswer, index: number, [, , counter, by]: Entry): boolean {
  const own = found.type === 'found' ? found.entries[index] : undefined
  return own?.[2] === counter && own[3] === by
}

/** [RG5] Replicas that answered with something older get the newest entry. Nobody waits for it. */
function repair({ state, out }: CoordinatorContext, round: Round, reads: readonly Read[]): void {
  if (isStrict(round.place.config)) return
  for (const { node, replica } of round.place.members) {
    const found = round.answers.get(node)
    if (found === undefined) continue
    const entries = reads
      .map((_, index) => newestOf(round, index))
      .filter((entry, index) => !has(found, index, entry))
    const news = entries.filter(([, , , by]) => by !== everybody)
    if (news.length > 0) out.send(replica, { type: 'store', tag: state.nextNumber++, entries: news })
  }
}

/** The answer is as new as the newest of its sources. */
function ageOf(answers: Iterable<ReplicaAnswer>): number | undefined {
  const ages = [...answers].flatMap(found =>
    found.type === 'found' && found.ageMs !== undefined ? [found.ageMs] : [],
  )
  return ages.length === 0 ? undefined : Math.min(...ages)
}

function settle(
  { state, out }: CoordinatorContext,
  { ask: number, position }: Read,
  entry: Entry,
  ageMs: number | undefined,
) {
  const ask = state.asks.get(number)
  if (ask?.kind !== 'read' || ask.values[position] !== undefined) return
  const [, value, counter] = entry
  ask.values[position] = { value, version: value === null ? 0 : counter }
  ask.missing -= 1
  if (ask.values.length > 1) ask.room -= sizeOf(value)
  if (ageMs !== undefined) ask.ageMs = Math.max(ask.ageMs ?? 0, ageMs)
  if (ask.room < 0) {
    const detail = `the ${ask.values.length} values are larger than ${mebibytes(limits.resultBytes)}: read fewer at once`
    end({ state, out }, ask, { type: 'read', status: 'refused', reason: 'tooLarge', detail })
  } else if (ask.missing === 0) {
    const values = ask.values.filter(one => one !== undefined)
    end({ state, out }, ask, {
      type: 'read',
      status: 'ok',
      values,
      ...(ask.ageMs !== undefined && { ageMs: ask.ageMs }),
      ...(ask.maxAgeMs !== undefined && { local: false }),
    })
  }
}

export function onReadDeadline({ state, out }: CoordinatorContext, ask: ReadAsk): void {
  end({ state, out }, ask, { type: 'read', status: 'unavailable', detail: troubleOf(state, ask.number) })
}

function end(
  { state, out }: Pick<CoordinatorContext, 'state' | 'out'>,
  { number, asker, id }: ReadAsk,
  result: ReadAnswer,
) {
  state.asks.delete(number)
  respond(asker, id === undefined ? result : transacted(id, outcomeOf(result)), out)
}

function outcomeOf(result: ReadAnswer): Outcome {
  if (result.status === 'ok') return { status: 'committed', results: result.values }
  if (result.status !== 'refused') return { status: result.status, detail: result.detail }
  return { status: 'refused', reason: 'tooLarge', operation: 0, detail: result.detail }
}
