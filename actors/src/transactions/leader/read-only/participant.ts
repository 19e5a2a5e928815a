/**
 * Evaluates and validates one group's share of a read-only transaction. Safety rests on the read points, and on aborting
 * a reader when a conflicting command is applied. The locks and their leases only keep writers from starving it.
 */
import type { Address } from '@synod/runtime/protocol'
import { locksOf } from '../../../concurrency/lock-modes.ts'
import { conflicting } from '../../../concurrency/lock-table.ts'
import type { Endorsement } from '../../../replicated/endorsement.ts'
import type { Command } from '../../commands.ts'
import { evaluate, outsideLog } from '../../evaluate.ts'
import { hasWindow } from '../../label-window.ts'
import { limits } from '../../limits.ts'
import type { Numbered, ReadAttempt, ReadShare, ReleaseShare, ShareRead } from '../../messages.ts'
import { isLocked } from '../../prepared-locks.ts'
import { assignmentOf } from '../../rows.ts'
import { workOf } from '../../work.ts'
import { endClaimsOn } from '../locking/claims.ts'
import { holdIn, holdMs } from '../locking/holds.ts'
import { enter, leave } from '../locking/lock-queue.ts'
import { ownsAll } from '../ownership.ts'
import { observePriority } from '../priority-clock.ts'
import { armTick, type Running, type Turn } from '../state.ts'
import type { Reader } from './state.ts'

const lost = { status: 'lost' } as const
const noWork = workOf([])

/** [TX51] The only share of a transaction gets its read point first, and then needs to hold no locks. */
export function readAlone(turn: Turn, request: ReadShare, endorsement?: Endorsement): void {
  requestReadPoint(turn, addReader(turn, undefined, request, false), endorsement)
}

/** [TX52] The locks stay in memory, so a read across groups writes nothing to the log. */
export function onReadShare(turn: Turn, from: Address | undefined, request: ReadShare): void {
  const { readOnly, queue } = turn.state
  const known = readOnly.readers.get(request.reader)
  if (known !== undefined) {
    if (known.evaluation !== undefined) respond(turn, from, request, known.evaluation)
    return
  }
  if (readOnly.readers.size >= limits.reads || queue.waiters.size >= limits.waiting) {
    respond(turn, from, request, lost)
    return
  }
  observePriority(turn, request.age.timeMs)
  if (enter(turn, addReader(turn, from, request, true).entrant)) onReaderGranted(turn, request.reader)
}

function addReader(turn: Turn, coordinator: Address | undefined, request: ReadShare, holds: boolean): Reader {
  const { age, operations, leaseMs } = request
  const reader: Reader = {
    request,
    coordinator,
    entrant: { tx: request.reader, age, operations, holds },
    expiresAt: holds ? turn.state.nowMs + leaseMs : Number.POSITIVE_INFINITY,
    earlierWrites: [],
    evaluation: undefined,
    token: undefined,
  }
  turn.state.readOnly.readers.set(request.reader, reader)
  armTick(turn)
  return reader
}

export function onReaderGranted(turn: Turn, name: string): void {
  const { readOnly, running, nowMs } = turn.state
  const reader = readOnly.readers.get(name)
  if (reader === undefined) return
  if (reader.entrant.holds) {
    reader.expiresAt = nowMs + reader.request.leaseMs
    // [TX53] A write within one group holds no locks on its way to the log, and would abort the reader.
    reader.earlierWrites = [...running.values()].filter(
      write =>
        isProposed(turn, write) && holdersAgainst(turn, write.submit.shares[0]?.operations ?? []).has(name),
    )
  }
  if (reader.earlierWrites.length > 0) readOnly.draining.add(reader)
  else evaluateShare(turn, reader)
}

function evaluateShare(turn: Turn, reader: Reader): void {
  const { state, seat } = turn
  const { request, coordinator, entrant } = reader
  const work = workOf(request.operations)
  // A prepared write may already be decided and acknowledged.
  if (!ownsShare(turn, request) || isLocked(seat.store, work)) {
    abortReader(turn, reader)
    return
  }
  // After an upgrade, no command may have opened the window yet. This check fails, and the next one finds it.
  if (request.operations.some(({ operation }) => 'ranges' in operation) && !hasWindow(seat.store))
    turn.out.propose({ type: 'forget', finished: [], records: [], tombstones: [], sessions: [] })
  const isHold = holdMs(request.operations) > 0
  const found = evaluate(seat.store, isHold ? noWork : work, outsideLog(turn.out))
  releaseHold(turn, request.operations)
  reader.evaluation = {
    status: 'evaluated',
    stamp: `${state.nonce}.${state.nextToken++}`,
    results: found.verdict === 'possible' ? found.results : [],
    ...(found.verdict === 'refused' && {
      refused: { reason: found.reason, operation: found.operation, detail: found.detail },
    }),
  }
  if (found.verdict === 'possible' && !isHold) endClaimsOn(turn, request.tx, request.operations)
  if (!entrant.holds) dropReader(turn, reader)
  respond(turn, coordinator, request, reader.evaluation)
}

/** [TX61] The caller takes its own locks in the same event, before the queue is served. */
export function releaseHold(turn: Turn, operations: readonly Numbered[]): void {
  const hold = holdIn(operations)
  if (hold === undefined || hold.ms > 0) return
  for (const reader of turn.state.readOnly.readers.values()) {
    const held = holdIn(reader.request.operations)
    if (held?.holder === hold.holder && held.ms > 0) dropReader(turn, reader)
  }
}

export function onReleaseShare(turn: Turn, from: Address | undefined, message: ReleaseShare): void {
  const reader = turn.state.readOnly.readers.get(message.reader)
  if (message.stamp === undefined) {
    if (reader !== undefined) dropReader(turn, reader)
  } else if (reader?.evaluation?.stamp !== message.stamp) respond(turn, from, message, lost)
  else if (reader.token === undefined) requestReadPoint(turn, reader)
}

function requestReadPoint({ state, out }: Turn, reader: Reader, endorsement?: Endorsement): void {
  reader.token = state.nextToken++
  state.readOnly.confirming.set(reader.token, reader)
  out.confirm(reader.token, endorsement)
}

export function onReaderConfirmed(turn: Turn, token: number): void {
  const { readOnly, table } = turn.state
  const reader = readOnly.confirming.get(token)
  if (reader === undefined) return
  readOnly.confirming.delete(token)
  const { request, coordinator, entrant } = reader
  if (!entrant.holds) {
    if (enter(turn, entrant)) evaluateShare(turn, reader)
    return
  }
  // A share that a deposed leader has prepared takes the locks away.
  const isCurrent = table.held.has(request.reader) && ownsShare(turn, request)
  dropReader(turn, reader)
  respond(turn, coordinator, request, isCurrent ? { status: 'validated' } : lost)
}

/** Called after each applied command. That of a deposed leader has not waited for our locks. */
export function updateReaders(turn: Turn, command: Command): void {
  const { readOnly, table } = turn.state
  if ('operations' in command && table.held.size > 0) {
    for (const name of holdersAgainst(turn, command.operations)) {
      const reader = readOnly.readers.get(name)
      if (reader?.evaluation !== undefined) abortReader(turn, reader)
    }
  }
  for (const reader of readOnly.draining) {
    if (reader.earlierWrites.findLast(write => isProposed(turn, write)) !== undefined) continue
    readOnly.draining.delete(reader)
    evaluateShare(turn, reader)
  }
}

/** [TX53] A coordinator that has failed never releases its locks, which would block writers. */
export function expireReaders(turn: Turn): void {
  const { readOnly, nowMs } = turn.state
  for (const reader of readOnly.readers.values()) if (reader.expiresAt <= nowMs) abortReader(turn, reader)
}

export function abortReader(turn: Turn, reader: Reader): void {
  dropReader(turn, reader)
  respond(turn, reader.coordinator, reader.request, lost)
}

function dropReader(turn: Turn, reader: Reader): void {
  const { readers, confirming, draining } = turn.state.readOnly
  readers.delete(reader.request.reader)
  draining.delete(reader)
  if (reader.token !== undefined) confirming.delete(reader.token)
  leave(turn, reader.request.reader)
}

export function ownsShare(
  { seat, state }: Turn,
  { epoch, operations }: Pick<ReadShare, 'epoch' | 'operations'>,
): boolean {
  const assignment = assignmentOf(seat.store)
  return assignment?.epoch === epoch && ownsAll(assignment, seat.group, operations, state)
}

function isProposed({ state }: Turn, write: Running): boolean {
  return write.phase.at === 'proposed' && state.running.get(write.tx) === write
}

function holdersAgainst({ state }: Turn, operations: readonly Numbered[]): Set<string> {
  return conflicting(state.table, locksOf(operations.map(({ operation }) => operation)), '')
}

function respond(
  { state, seat, out }: Turn,
  to: Address | undefined,
  { tx, reader }: ReadAttempt,
  result: ShareRead['result'],
): void {
  const response: ShareRead = { type: 'shareRead', tx, reader, group: seat.group, result }
  if (to === undefined) state.readOnly.localResponses.push(response)
  else out.send(to, response)
}
