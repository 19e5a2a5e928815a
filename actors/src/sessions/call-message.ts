/** Builds the message of a call for its group. */
import { assert, unreachable } from '@synod/runtime/protocol'
import { expectedResponseMs } from '../retransmission-timer.ts'
import type { GetMap } from '../sharding/messages.ts'
import { retained } from '../transactions/dedup/exactly-once.ts'
import type { Claim, Lookup, ReadKeys, ScanKeys, Submit } from '../transactions/messages.ts'
import type { Key, ReadAsk, SessionCall, SessionContext, SubmitWork } from './state.ts'

/**
 * The group gives up before the caller does, by the usual answer time, so that a definite answer still arrives in time.
 */
const marginMs = 500

export function messageOf(
  context: SessionContext,
  call: SessionCall,
): Submit | ReadKeys | ScanKeys | Lookup | GetMap {
  const { work } = call
  switch (work.kind) {
    case 'submit':
      return submit(context, call, work)
    case 'lookup':
      return {
        type: 'lookup',
        id: work.id,
        tag: context.state.firstTag + call.number,
        epoch: work.epoch,
        ...(work.fingerprint === undefined ? {} : { fingerprint: work.fingerprint }),
      }
    case 'read':
      return readKeys(context, call, work.ask, work.positions)
    case 'scan':
      return scanKeys(context, call, work.ask)
    case 'map':
      return { type: 'getMap', tag: context.state.firstTag + call.number }
    default:
      return unreachable(work)
  }
}

function submit(context: SessionContext, call: SessionCall, work: SubmitWork): Submit {
  const { id, shares, epoch, firstIncomplete, after } = work
  const left = call.deadlineAt - context.nowMs
  const patienceMs = Math.max(1, Math.floor(left - marginOf(context, call.group, left)))
  const send = context.state.firstTag + call.send
  const message = retained(
    { type: 'submit', id, shares, epoch, firstIncomplete, patienceMs, send, after },
    work,
  )
  return work.isReadOnly
    ? { ...message, isReadOnly: true, ...(call.endorsement && { endorsement: call.endorsement }) }
    : message
}

function marginOf({ state }: SessionContext, group: string, left: number): number {
  return Math.max(
    Math.min(marginMs, left / 4),
    Math.min(expectedResponseMs(state.answerTimes, group), left / 2),
  )
}

function readKeys(
  context: SessionContext,
  call: SessionCall,
  number: number,
  positions: readonly number[],
): ReadKeys {
  const ask = context.state.asks.get(number)
  assert(ask?.kind === 'read', 'a read call belongs to a read')
  const keys: Key[] = []
  for (const position of positions) {
    const key = ask.keys[position]
    if (key !== undefined) keys.push(key)
  }
  return {
    type: 'readKeys',
    tag: context.state.firstTag + call.number,
    epoch: context.state.map.epoch,
    keys,
    fast: ask.fast,
    ...(call.endorsement && { endorsement: call.endorsement }),
    ...(ask.claim && { claim: claimOf(context, ask.claim, ask.deadlineAt) }),
  }
}

function claimOf({ nowMs }: SessionContext, claim: NonNullable<ReadAsk['claim']>, deadlineAt: number): Claim {
  const { holder, sinceAt, over } = claim
  return { holder, triedMs: nowMs - sinceAt, patienceMs: deadlineAt - nowMs, ...(over && { over }) }
}

function scanKeys(context: SessionContext, call: SessionCall, number: number): ScanKeys {
  const ask = context.state.asks.get(number)
  assert(ask?.kind === 'scan', 'a scan call belongs to a scan')
  const { keyspace, prefix, after, limit } = ask.request
  return {
    type: 'scanKeys',
    tag: context.state.firstTag + call.number,
    epoch: context.state.map.epoch,
    keyspace,
    prefix,
    ...(after === undefined ? {} : { after }),
    limit,
    ...(call.endorsement && { endorsement: call.endorsement }),
  }
}
