/** Writes take two phases: the highest counter of a quorum, and then values with higher ones for all replicas (RG3). */
import { type Caller, respond } from '../sessions/caller.ts'
import type { BulkAnswer, TransactAnswer } from '../sessions/messages.ts'
import { placement } from '../sharding/shard-map.ts'
import type { Operation, Outcome, TxId } from '../transactions/operations.ts'
import type { CoordinatorContext, Round, RoundWork, WriteAsk } from './coordinator-state.ts'
import { hint } from './hints.ts'
import { placeOf } from './refusals.ts'
import { addAsk, openRound, troubleOf } from './rounds.ts'
import type { Entry } from './stamp.ts'

type Counting = Extract<RoundWork, { kind: 'count' }>
type Writing = Extract<RoundWork, { kind: 'write' }>

/** `operations` are puts and deletes that can be done. `id`: missing for a bulk. */
export function beginWrites(
  context: CoordinatorContext,
  asker: Caller,
  operations: readonly Operation[],
  { id, deadlineMs }: { readonly id?: TxId; readonly deadlineMs: number },
): void {
  const { state, nowMs } = context
  const number = state.nextNumber++
  const ask: WriteAsk = {
    kind: 'write',
    number,
    asker,
    id,
    deadlineAt: nowMs + deadlineMs,
    missing: operations.length,
    isSent: false,
    version: 0,
  }
  addAsk(context, ask)
  for (const operation of operations) {
    const { keyspace, key } = operation
    const value = operation.op === 'put' ? operation.value : null
    placeOf(state, keyspace, placement(key))?.writes.push({ ask: number, key, value })
  }
}

/** Gives every write a counter above all that were complete when it began. */
export function onCounted(
  context: CoordinatorContext,
  { place, answers }: Round,
  { writes }: Counting,
): void {
  const { state } = context
  for (const counted of answers.values()) {
    if (counted.type === 'counter') state.counter = Math.max(state.counter, counted.counter)
  }
  const wanted = writes.filter(({ ask }) => state.asks.has(ask))
  if (wanted.length === 0) return
  const entries = wanted.map(({ ask, key, value }): Entry => {
    const waiting = state.asks.get(ask)
    if (waiting?.kind === 'write') waiting.isSent = true
    return [key, value, ++state.counter, state.writer]
  })
  place.completed.last = state.counter
  openRound(context, place, { kind: 'write', writes: wanted, entries })
}

export function onWritten(
  { state, out }: CoordinatorContext,
  round: Round,
  { writes, entries }: Writing,
): void {
  for (const { node } of round.place.members) {
    if (state.down.has(node) && !round.answers.has(node)) hint(round.place, node, entries)
  }
  for (const [index, write] of writes.entries()) {
    const ask = state.asks.get(write.ask)
    if (ask?.kind !== 'write') continue
    ask.version = entries[index]?.[2] ?? 0
    ask.missing -= 1
    if (ask.missing > 0) continue
    state.asks.delete(ask.number)
    const outcome: Outcome = { status: 'committed', results: [{ version: ask.version }] }
    respond(ask.asker, ask.id === undefined ? bulkDone('ok', 'done') : transacted(ask.id, outcome), out)
  }
}

/** A value that was sent may still be kept. One that was not sent is lost for certain. */
export function onWriteDeadline({ state, out }: CoordinatorContext, ask: WriteAsk): void {
  const detail = troubleOf(state, ask.number)
  state.asks.delete(ask.number)
  const outcome: Outcome = { status: ask.isSent ? 'unknown' : 'unavailable', detail }
  respond(
    ask.asker,
    ask.id === undefined ? bulkDone('unavailable', detail) : transacted(ask.id, outcome),
    out,
  )
}

export function transacted(id: TxId, outcome: Outcome): TransactAnswer {
  return { type: 'transacted', id, outcome }
}

function bulkDone(status: BulkAnswer['status'], detail: string): BulkAnswer {
  return { type: 'bulkDone', status, detail, begun: true }
}
