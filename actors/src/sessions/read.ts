/** Reads are split by group, and their values joined by position. */
import type { NodeId } from '@synod/runtime/protocol'
import { limits, mebibytes, sizeOf } from '../transactions/limits.ts'
import type { KeysRead } from '../transactions/messages.ts'
import { type ByGroup, byGroup } from '../transactions/shares.ts'
import { type Caller, respond } from './caller.ts'
import { answered, closeCall, heardBy, openCall, troubleOf } from './calls.ts'
import { noStaleness, timeoutDetail, withPart } from './follower-reads.ts'
import type { ReadAnswer, SessionRequest } from './messages.ts'
import { type ReadAsk, type SessionCall, type SessionContext, type Trouble, takeNumber } from './state.ts'

export function onRead(
  context: SessionContext,
  asker: Caller,
  request: Extract<SessionRequest, { type: 'read' }>,
) {
  const { state } = context
  const { keys } = request
  const groups = byGroup(state.map, keys)
  if ('misplaced' in groups)
    return say(context, asker, { type: 'read', status: 'refused', detail: groups.detail })
  if (keys.length === 0) return say(context, asker, { type: 'read', status: 'ok', values: [] })
  if (request.claim?.over) withdrawClaim(context, request.claim.holder)
  const number = takeNumber(state)
  const ask: ReadAsk = {
    kind: 'read',
    number,
    asker,
    deadlineAt: context.nowMs + request.deadlineMs,
    keys,
    fast: request.fast ?? false,
    maxAgeMs: request.claim === undefined ? request.maxAgeMs : undefined,
    staleness: request.maxAgeMs === undefined ? undefined : noStaleness,
    claim: request.claim && { ...request.claim, sinceAt: context.nowMs - request.claim.triedMs },
    later: [],
    values: keys.map(() => undefined),
    missing: keys.length,
    room: limits.resultBytes,
  }
  state.asks.set(number, ask)
  askGroups(context, ask, groups)
}

/** [EX16] The holder's pending reads continue without their claim. */
function withdrawClaim({ state }: SessionContext, holder: string): void {
  for (const ask of state.asks.values()) {
    if (ask.kind === 'read' && ask.claim?.holder === holder && !ask.claim.over) ask.claim = undefined
  }
}

/** [EX16] Asks all groups at once. Claims wait in one group after the other, in the order of their names. */
function askGroups(context: SessionContext, ask: ReadAsk, groups: ByGroup): void {
  if (ask.claim === undefined || ask.claim.over) {
    for (const one of groups) askGroup(context, ask, one)
    return
  }
  ask.later.push(...groups)
  ask.later.sort(([a], [b]) => (a < b ? -1 : 1))
  askNext(context, ask)
}

function askNext(context: SessionContext, ask: ReadAsk): void {
  const next = ask.later.shift()
  if (next !== undefined) askGroup(context, ask, next)
}

function askGroup(context: SessionContext, ask: ReadAsk, [group, positions]: ReadAsk['later'][number]): void {
  openCall(context, { kind: 'read', ask: ask.number, positions }, group, ask.deadlineAt, ask.maxAgeMs)
}

export function onKeysRead(
  context: SessionContext,
  call: SessionCall,
  from: NodeId,
  message: KeysRead,
): void {
  if (call.work.kind !== 'read') return
  const ask = context.state.asks.get(call.work.ask)
  if (ask?.kind !== 'read') return
  closeCall(context, call)
  // The wait for others who claim the keys says nothing about the group's answer times.
  if (ask.claim !== undefined) heardBy(context, call, from)
  else if (message.ageMs === undefined) answered(context, call, from)
  ask.staleness &&= withPart(ask.staleness, message)
  // A group limits its own response, so only the sum of several needs a check.
  if (ask.keys.length > call.work.positions.length) ask.room -= sizeOfValues(message.values)
  if (message.values.length < call.work.positions.length || ask.room < 0) {
    const detail = `the ${ask.keys.length} values are larger than ${mebibytes(limits.resultBytes)}: read fewer at once`
    endRead(context, ask, 'refused', detail, 'tooLarge')
    return
  }
  for (const [at, position] of call.work.positions.entries()) {
    const value = message.values[at]
    if (value === undefined || ask.values[position] !== undefined) continue
    ask.values[position] = value
    ask.missing -= 1
  }
  if (ask.missing > 0) {
    askNext(context, ask)
    return
  }
  context.state.asks.delete(ask.number)
  const values = ask.values.filter(value => value !== undefined)
  const result = { type: 'read', status: 'ok', values } as const
  say(context, ask.asker, ask.staleness === undefined ? result : { ...result, ...ask.staleness })
}

function sizeOfValues(values: KeysRead['values']): number {
  let size = 0
  for (const { value } of values) size += sizeOf(value)
  return size
}

/** With a new map, the keys of one call may lie in several groups. */
export function replanRead(context: SessionContext, call: SessionCall) {
  if (call.work.kind !== 'read') return
  const ask = context.state.asks.get(call.work.ask)
  closeCall(context, call)
  if (ask?.kind !== 'read') return
  const positions = call.work.positions
  const groups = byGroup(
    context.state.map,
    positions.map(position => ask.keys[position] ?? { keyspace: '', key: '' }),
  )
  if ('misplaced' in groups) return endRead(context, ask, 'refused', groups.detail)
  const again = Array.from(groups, ([group, own]) => [group, own.map(at => positions[at] ?? 0)] as const)
  askGroups(context, ask, new Map(again))
}

export function onReadDeadline(context: SessionContext, ask: ReadAsk): void {
  const late = [...context.state.calls.values()].find(
    call => call.work.kind === 'read' && call.work.ask === ask.number,
  )
  const { status, detail } = late === undefined || isWaiting(ask, late) ? notInTime(ask) : troubleOf(late)
  endRead(context, ask, status, timeoutDetail(context.state, ask.maxAgeMs, detail))
}

/** Silence is no trouble while others have the keys. */
function isWaiting({ claim }: ReadAsk, { trouble }: SessionCall): boolean {
  return claim !== undefined && trouble === undefined
}

function notInTime({ claim }: ReadAsk): Trouble {
  const detail =
    claim === undefined
      ? 'the read timed out'
      : 'the read conflicted with concurrent writes until its deadline'
  return { status: 'unavailable', detail }
}

function endRead(
  context: SessionContext,
  ask: ReadAsk,
  status: 'unavailable' | 'overloaded' | 'refused',
  detail: string,
  reason?: 'tooLarge',
): void {
  context.state.asks.delete(ask.number)
  for (const call of context.state.calls.values()) {
    if (call.work.kind === 'read' && call.work.ask === ask.number) closeCall(context, call)
  }
  say(context, ask.asker, { type: 'read', status, detail, ...(reason && { reason }) })
}

function say(context: SessionContext, asker: Caller, result: ReadAnswer): void {
  respond(asker, result, context.out)
}
