/** Scans ask every group that can hold keys with the prefix, and merge the pages in key order. */
import type { NodeId } from '@synod/runtime/protocol'
import { limits, sizeOfEntry } from '../transactions/limits.ts'
import type { KeysScanned } from '../transactions/messages.ts'
import { unknownKeyspace } from '../transactions/shares.ts'
import { type Caller, respond } from './caller.ts'
import { answered, closeCall, openCall, troubleOf } from './calls.ts'
import { noStaleness, timeoutDetail, withPart } from './follower-reads.ts'
import type { ScanAnswer, SessionRequest } from './messages.ts'
import { scanGroups } from './plan.ts'
import { type ScanAsk, type SessionCall, type SessionContext, takeNumber } from './state.ts'

type Scan = Extract<SessionRequest, { type: 'scan' }>
type Page = Pick<KeysScanned, 'entries' | 'more'>

export function onScan(context: SessionContext, asker: Caller, request: Scan): void {
  const number = takeNumber(context.state)
  const deadlineAt = context.nowMs + request.deadlineMs
  const ask: ScanAsk = { kind: 'scan', number, asker, deadlineAt, request, pages: [], missing: 0 }
  context.state.asks.set(number, ask)
  askGroups(context, ask)
}

function askGroups(context: SessionContext, ask: ScanAsk) {
  const { keyspace, prefix, maxAgeMs } = ask.request
  const groups = scanGroups(context.state.map, keyspace, prefix)
  if (groups === undefined) {
    return endScan(context, ask, 'refused', unknownKeyspace(context.state.map, keyspace))
  }
  ask.epoch = context.state.map.epoch
  ask.pages.length = 0
  ask.missing = groups.length
  for (const group of groups)
    openCall(context, { kind: 'scan', ask: ask.number }, group, ask.deadlineAt, maxAgeMs)
}

export function onKeysScanned(
  context: SessionContext,
  call: SessionCall,
  from: NodeId,
  message: KeysScanned,
): void {
  if (call.work.kind !== 'scan') return
  const ask = context.state.asks.get(call.work.ask)
  if (ask?.kind !== 'scan') return
  closeCall(context, call)
  if (message.ageMs === undefined) answered(context, call, from)
  // [EX9] A retry carries the current epoch, so this page may not match the earlier ones.
  if (ask.epoch !== context.state.map.epoch) {
    replanScan(context, call)
    return
  }
  ask.pages.push(message)
  ask.missing -= 1
  if (ask.missing > 0) return
  context.state.asks.delete(ask.number)
  const result: ScanAnswer = {
    type: 'scanned',
    status: 'ok',
    ...mergePages(ask.pages, ask.request.limit),
    ...(ask.request.maxAgeMs !== undefined && ask.pages.reduce(withPart, noStaleness)),
  }
  respond(ask.asker, result, context.out)
}

/**
 * The first `limit` entries of all pages, up to `pageBytes`. Nothing is known beyond the end of a page that was cut
 * short.
 */
export function mergePages(pages: readonly Page[], limit: number): Page {
  let end: string | undefined
  for (const page of pages) {
    const last = page.entries.at(-1)?.key
    if (page.more && last !== undefined && (end === undefined || last < end)) end = last
  }
  const known = pages
    .flatMap(page => page.entries)
    .filter(entry => end === undefined || entry.key <= end)
    .sort((a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0))
  const total = pages.reduce((sum, page) => sum + page.entries.length, 0)
  const entries = pages.length === 1 ? known.slice(0, limit) : firstOf(known, limit)
  return { entries, more: entries.length < total || pages.some(page => page.more) }
}

function firstOf(entries: Page['entries'], limit: number): Page['entries'] {
  let size = 0
  let count = 0
  for (; count < Math.min(limit, entries.length) && size <= limits.pageBytes; count++) {
    size += sizeOfEntry(entries[count] as Page['entries'][number])
  }
  return entries.slice(0, count)
}

/** Pages from two different maps do not fit together, so the scan starts again. */
export function replanScan(context: SessionContext, call: SessionCall): void {
  if (call.work.kind !== 'scan') return
  const ask = context.state.asks.get(call.work.ask)
  closeCall(context, call)
  if (ask?.kind !== 'scan') return
  closeCalls(context, ask)
  askGroups(context, ask)
}

export function onScanDeadline(context: SessionContext, ask: ScanAsk): void {
  const late = [...context.state.calls.values()].find(
    call => call.work.kind === 'scan' && call.work.ask === ask.number,
  )
  const trouble =
    late === undefined ? { status: 'unavailable' as const, detail: 'the scan timed out' } : troubleOf(late)
  endScan(context, ask, trouble.status, timeoutDetail(context.state, ask.request.maxAgeMs, trouble.detail))
}

function endScan(
  context: SessionContext,
  ask: ScanAsk,
  status: 'unavailable' | 'overloaded' | 'refused',
  detail: string,
): void {
  context.state.asks.delete(ask.number)
  closeCalls(context, ask)
  const result: ScanAnswer = { type: 'scanned', status, detail }
  respond(ask.asker, result, context.out)
}

function closeCalls(context: SessionContext, ask: ScanAsk): void {
  for (const call of context.state.calls.values()) {
    if (call.work.kind === 'scan' && call.work.ask === ask.number) closeCall(context, call)
  }
}
