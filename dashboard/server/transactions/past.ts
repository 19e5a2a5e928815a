/**
 * The transactions of a past moment: the requests that ran then, and the lines that the tapes of the leaders have of that
 * second.
 */
import { type FoundRequest, isRead } from '@synod/cli'
import { type EventLogNote, preciseDuration } from '@synod/cluster/recording'
import { nameOfRequest } from '../../shared/request-names.ts'
import type { Sources } from '../views/view.ts'
import { transactionName } from './names.ts'
import { doubtMs, type TransactionRow } from './rows.ts'
import type { Waiter } from './waits.ts'

interface Doubt {
  /** Prepared there, while the coordinator had yet to decide. */
  readonly group: string
  readonly coordinator: string
  /** The first line that says so. */
  readonly sinceMs: number
}

export interface PastMoment {
  readonly running: readonly FoundRequest[]
  /** By transaction. */
  readonly doubts: ReadonlyMap<string, Doubt>
  readonly waits: ReadonlyMap<string, Waiter>
}

/** Nobody is in doubt for longer, unless a group stays without a leader. */
const beforeMs = 10_000
/** A line tells the second before it. */
const lineMs = 1_000
const maxRunning = 100

export async function momentOf({ cluster, requests, eventLogs }: Sources, atMs: number): Promise<PastMoment> {
  const { nodes } = await cluster.running()
  const [found, notes] = await Promise.all([
    requests.find({ fromMs: atMs, toMs: atMs, order: 'newest', limit: maxRunning }),
    eventLogs.notesBetween(nodes, atMs - beforeMs, atMs + lineMs),
  ])
  return { running: found.requests.filter(one => !isRead(one)), ...linesAt(notes, atMs) }
}

/** The lines after the moment tell its second; those before, since when somebody was in doubt. */
export function linesAt(notes: readonly EventLogNote[], atMs: number): Omit<PastMoment, 'running'> {
  const since = new Map<string, number>()
  const doubts = new Map<string, Doubt>()
  const waits = new Map<string, Waiter>()
  for (const { name, atMs: loggedMs, attributes } of notes) {
    if (name !== 'second' && name !== 'more') continue
    const { inDoubt = {}, waits: waiting = {} } = attributes as unknown as Line
    for (const [tx, doubt] of Object.entries(inDoubt)) {
      const sinceMs = since.get(tx) ?? loggedMs
      since.set(tx, sinceMs)
      if (loggedMs > atMs) doubts.set(tx, { ...doubt, sinceMs })
    }
    if (loggedMs <= atMs) continue
    for (const [tx, wait] of Object.entries(waiting)) waits.set(tx, { ...wait, tx })
  }
  return { doubts, waits }
}

/** By transaction (recording/NOTES.md). */
interface Line {
  readonly inDoubt?: Readonly<Record<string, Omit<Doubt, 'sinceMs'>>>
  readonly waits?: Readonly<Record<string, Omit<Waiter, 'tx'>>>
}

/** By transaction, the oldest first. */
export function rowsAt({ running, doubts, waits }: PastMoment, atMs: number): Map<string, TransactionRow> {
  const rows = running.map((request): [string, TransactionRow] => {
    const tx = request.transaction ?? request.spanId
    return [tx, rowOf(request, doubts.get(tx), waits.get(tx), atMs)]
  })
  const known = new Set(rows.map(([tx]) => tx))
  // Their requests ended without a record, because the node that served them did.
  const others = [...doubts].filter(([tx, { sinceMs }]) => !known.has(tx) && atMs - sinceMs >= doubtMs)
  const all = [...rows, ...others.map(([tx, doubt]) => [tx, doubtRow(tx, doubt)] as const)]
  return new Map(all.sort(([, one], [, other]) => one.beganMs - other.beganMs))
}

const groupsOf = ({ group, coordinator }: Doubt): TransactionRow['groups'] => ({
  [coordinator]: 'works',
  [group]: 'prepared',
})

function doubtRow(tx: string, doubt: Doubt): TransactionRow {
  return {
    state: 'inDoubt',
    title: transactionName(tx),
    groups: groupsOf(doubt),
    beganMs: doubt.sinceMs,
    tries: 1,
    why: `${doubt.group} had not received the decision from ${doubt.coordinator}`,
  }
}

const endings: Readonly<Record<string, string>> = {
  ok: 'committed',
  refused: 'rejected: no changes were applied',
  forbidden: 'forbidden: no changes were applied',
  unavailable: 'unavailable: no changes were applied',
  overloaded: 'overloaded: no changes were applied',
  'outcome-unknown': 'the outcome is unknown to the client',
}

function rowOf(
  request: FoundRequest,
  doubt: Doubt | undefined,
  wait: Waiter | undefined,
  atMs: number,
): TransactionRow {
  const laterMs = Math.max(0, request.atMs + request.tookMs - atMs)
  const isInDoubt = doubt !== undefined && atMs - request.atMs >= doubtMs
  const end = `${endings[request.outcome] ?? request.outcome} ${preciseDuration(laterMs)} later`
  return {
    state: isInDoubt ? 'inDoubt' : 'underWay',
    title: nameOfRequest(request),
    groups: doubt === undefined ? {} : groupsOf(doubt),
    beganMs: Math.round(request.atMs),
    tries: 1,
    why: wait === undefined ? end : `waiting for ${wait.items[0] ?? 'a lock'}; ${end}`,
  }
}
