/**
 * Linearizable reads without a log write. A read first gets a read point from the quorum. Then all shares prepared on
 * its keys must finish, because they may already be decided and acknowledged. Shares prepared later do not delay it.
 */

import { type Address, getOrCreate, type Request } from '@synod/runtime/protocol'
import type { ReadonlyStore, Seat } from '../../replicated/state-machine.ts'
import { cachedSizeOf } from '../change-listener.ts'
import { known, recordOf } from '../dedup/exactly-once.ts'
import { limits } from '../limits.ts'
import type { KeysRead, KeysScanned, Lookup, ReadKeys, ScanKeys, TxKey } from '../messages.ts'
import { assignmentOf, table, txKey } from '../rows.ts'
import { scanValues } from '../scan-values.ts'
import { attach, callerOf, respond, sendOutcome, unusableIdOutcome } from './callers.ts'
import { type ClaimingRead, claimKeys, endClaim, waitingRead } from './locking/claims.ts'
import { isMoving, owns, reportedEpoch } from './ownership.ts'
import { recentOutcome } from './read-only/recent-outcomes.ts'
import { admitResponse, resultsOf } from './response-throttle.ts'
import { armTick, type Caller, type PendingRead, type Running, type Turn, tuning } from './state.ts'

export function onRead(turn: Turn, asker: Address | Request, message: ReadKeys | ScanKeys): void {
  const { state, seat } = turn
  const { group } = seat
  const { tag } = message
  if (!isOwn(turn.seat, message)) {
    respond(turn, asker, {
      type: 'wrongEpoch',
      group,
      epoch: reportedEpoch(assignmentOf(seat.store)),
      tag,
    })
    return
  }
  const isFast = message.type === 'readKeys' && message.fast
  if (isFast && message.claim === undefined) {
    answerFound(turn, asker, keysRead(turn.seat.store, message))
    return
  }
  if (state.reads.size >= limits.reads) {
    respond(turn, asker, { type: 'overloaded', group, tag })
    return
  }
  if (isClaiming(message) && !isItsTurn(turn, { asker, message })) return
  const token = state.nextToken++
  state.reads.set(token, { message, asker, arrivedAt: state.nowMs, waitsFor: undefined })
  if (isFast) onConfirmed(turn, token)
  else turn.out.confirm(token, message.endorsement)
  armTick(turn)
}

function isClaiming(message: ReadKeys | ScanKeys): message is ClaimingRead['message'] {
  return message.type === 'readKeys' && message.claim !== undefined
}

/** [TX29, TX32] False if the read waits for its turn, or was answered without one. */
function isItsTurn(turn: Turn, read: ClaimingRead): boolean {
  const { tag, keys, claim } = read.message
  const { all } = turn.state.claims
  const waiting = waitingRead(turn, claim.holder)
  // A retransmission has the same tag. Any other read takes the waiting one out of the queue.
  if (waiting !== undefined && waiting.message.tag !== tag) {
    const { claim: _, ...unclaimed } = waiting.message
    onRead(turn, waiting.asker, unclaimed)
  }
  if (claim.over) {
    endClaim(turn, claim.holder)
    respond(turn, read.asker, { type: 'keysRead', tag, values: keys.map(() => missing) })
    return false
  }
  if (all.size < limits.claims || all.has(claim.holder)) return claimKeys(turn, read)
  respond(turn, read.asker, { type: 'overloaded', group: turn.seat.group, tag })
  return false
}

export function isOwn(seat: Pick<Seat, 'store' | 'group'>, message: ReadKeys | ScanKeys): boolean {
  const assignment = assignmentOf(seat.store)
  if (assignment?.epoch !== message.epoch) return false
  if (message.type === 'readKeys') {
    return message.keys.every(({ keyspace, key }) => owns(assignment, seat.group, keyspace, key))
  }
  const { keyspace, prefix } = message
  if (isMoving(assignment, keyspace, prefix)) return false
  return assignment.shards.some(shard => shard.keyspace === keyspace && shard.group === seat.group)
}

/** [TX15] A confirmed read still waits for the shares that are prepared on its keys, which may already be acknowledged. */
export function onConfirmed(turn: Turn, token: number): void {
  const { state } = turn
  const lookup = state.lookups.get(token)
  if (lookup !== undefined) {
    finishLookup(turn, token)
    return
  }
  const read = state.reads.get(token)
  if (read === undefined) return
  read.waitsFor = preparedOn(turn, read.message)
  if (read.waitsFor.size === 0) {
    answerRead(turn, token, read)
    return
  }
  for (const tx of read.waitsFor) {
    getOrCreate(state.readers, tx, () => new Set()).add(token)
  }
}

/** The prepared transactions that may change the keys of this read. */
function preparedOn({ state, seat }: Turn, message: ReadKeys | ScanKeys): Set<TxKey> {
  const found = new Set<TxKey>()
  const add = (holders: Iterable<TxKey>) => {
    for (const tx of holders) if (table.prepared(seat.store).has(tx)) found.add(tx)
  }
  if (message.type === 'readKeys') {
    for (const { keyspace, key } of message.keys) {
      const held = state.table.items.get(`${keyspace}/${key}`)
      if (held !== undefined && held.mode !== 'shared') add(held.holders)
    }
    return found
  }
  const prefix = `${message.keyspace}/${message.prefix}`
  for (const [item, held] of state.table.items) {
    if (held.mode !== 'shared' && item.startsWith(prefix)) add(held.holders)
  }
  return found
}

/** A share is no longer prepared, so reads that waited for it may continue. */
export function readersMayGo(turn: Turn, tx: TxKey): void {
  const { state } = turn
  const tokens = state.readers.get(tx)
  if (tokens === undefined) return
  state.readers.delete(tx)
  for (const token of tokens) {
    const read = state.reads.get(token)
    read?.waitsFor?.delete(tx)
    if (read?.waitsFor?.size === 0) answerRead(turn, token, read)
  }
}

function answerRead(turn: Turn, token: number, { message, asker }: PendingRead): void {
  turn.state.reads.delete(token)
  // The shard map may have changed while the read waited.
  if (!isOwn(turn.seat, message)) {
    onRead(turn, asker, message)
    return
  }
  answerFound(
    turn,
    asker,
    message.type === 'readKeys' ? keysRead(turn.seat.store, message) : keysScanned(turn.seat.store, message),
  )
}

function answerFound(turn: Turn, asker: Address | Request, found: KeysRead | KeysScanned): void {
  const { group, node } = turn.seat
  const size = admitResponse(turn, asker, resultsOf(found))
  if (size !== 'rejected') respond(turn, asker, found, size === 'large' ? found.tag : undefined)
  else {
    const detail = `other nodes are reading too many large values from ${group}: read fewer at once, or send the request to its leader, ${node}`
    respond(turn, asker, { type: 'overloaded', group, tag: found.tag, detail })
  }
}

const missing = { value: null, version: 0 }

export function keysRead(store: ReadonlyStore, { tag, keys }: ReadKeys): KeysRead {
  const values: KeysRead['values'][number][] = []
  let room: number = limits.resultBytes
  for (const { keyspace, key } of keys) {
    const name = `${keyspace}/${key}`
    const stored = table.values(store).get(name)
    if (stored !== undefined && keys.length > 1) room -= cachedSizeOf(store, name, stored.value, room)
    if (room < 0) break
    values.push(stored === undefined ? missing : { value: stored.value, version: stored.version })
  }
  return { type: 'keysRead', tag, values }
}

export function keysScanned(store: ReadonlyStore, message: ScanKeys): KeysScanned {
  const { tag, keyspace, prefix, after } = message
  const range = { keyspace, prefix, limit: message.limit, ...(after === undefined ? {} : { after }) }
  const { entries, more } = scanValues(store, range, limits.pageBytes)
  return { type: 'keysScanned', tag, entries, more }
}

/** Answers a lookup. A decision is answered at once; "nothing known" only after a read point. */
export function onLookup(turn: Turn, from: Address | Request, lookup: Lookup): void {
  const { state } = turn
  const tx = txKey(lookup.id)
  const asker = callerOf(from, lookup)
  if (answerKnown(turn, asker, tx, lookup)) return
  const running = state.running.get(tx)
  if (running !== undefined) {
    waitFor(turn, running, asker, lookup)
    return
  }
  const token = state.nextToken++
  state.lookups.set(token, { lookup, tx, asker })
  turn.out.confirm(token)
}

/** [EO2] The transaction is running. Its outcome answers the lookup, unless it belongs to a different request. */
function waitFor(turn: Turn, running: Running, asker: Caller, { fingerprint }: Lookup): void {
  const { id, fingerprint: own } = running.submit
  if (own === undefined || fingerprint === undefined || own === fingerprint) attach(running, asker)
  else sendOutcome(turn, asker, id, unusableIdOutcome('conflictingRequest'))
}

function answerKnown(turn: Turn, asker: Caller, tx: TxKey, { id, fingerprint }: Lookup): boolean {
  const record = recordOf(turn.seat.store, id) ?? recentOutcome(turn.state.readOnly, tx)
  const before = known(turn.seat.store, id, tx, record, fingerprint)
  if (before === undefined) return false
  const outcome = before.status === 'decided' ? before.outcome : unusableIdOutcome(before.status)
  sendOutcome(turn, asker, id, outcome)
  return true
}

function finishLookup(turn: Turn, token: number): void {
  const waiting = turn.state.lookups.get(token)
  if (waiting === undefined) return
  turn.state.lookups.delete(token)
  const { lookup, tx, asker } = waiting
  const running = turn.state.running.get(tx)
  if (answerKnown(turn, asker, tx, lookup)) return
  const assignment = assignmentOf(turn.seat.store)
  const { epoch, tag } = lookup
  if (running !== undefined) waitFor(turn, running, asker, lookup)
  else if (assignment?.epoch !== epoch || assignment.moving !== undefined) {
    const { group } = turn.seat
    respond(turn, asker.to, { type: 'wrongEpoch', group, epoch: reportedEpoch(assignment), tag })
  } else {
    const outcome = { status: 'unavailable', detail: 'there is no record of this transaction' } as const
    sendOutcome(turn, asker, lookup.id, outcome)
  }
}

export function dropOldReads({ state }: Turn): void {
  for (const [token, read] of state.reads) {
    if (read.arrivedAt + tuning.readPatienceMs > state.nowMs) break
    state.reads.delete(token)
  }
}
