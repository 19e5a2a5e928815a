/**
 * What a row adds to the index of runs, which also has the records of `once`. Of a journal, it reads only the head (SG61).
 *
 *   entries                                                        counters
 * Lists (SG30, SG44), read by run-index.ts and journal-index.ts:
 *   l/<type>/<state>/<time><row>                                   l/<type>/<state>
 *   o/<type>/<state>/<progress><row>                               o/<type>/<state>
 *   d/<type>/<row>                                                 d/<type>
 * Dispatch (SG41) and admission (QU7), read by run-index.ts:
 *   r/<lane>@<version>/<priority><order><row>                      r/<lane>@<version>
 *   r/<lane>@<version>/r<priority><order><row>                     y/<lane>@<version>/<priority>
 *   q/<queue>/<lane>@<version>/<priority><key>/<order><size><row>  p/<queue>/<lane>@<version>/<priority>
 *   s/<queue>/<lane>@<version>/<priority><key>/<order><size><row>  p/<queue>/<lane>@<version>/<priority>/r
 *   t/<queue>/<lane>@<version>/<priority><key>/<end><order><size><row>
 *   a/<queue>/<order><row>                                         q/<queue>/<status>, k/<queue>/<key>, h/<queue>
 * Retention (IK3, IK4, IK6, IK7), read by record-index.ts:
 *   <pool>/<order><row>                                            the bytes of the pool, keys
 *   f/<type>/<end><row>                                            f/<type>
 *
 * `l` has all runs. `o` has those that can become stuck, which the counter `l` omits. `d` has the deferred reports (SG33), and
 * `f` the unhandled failures.
 * `a` has the waiting steps, and `k` counts all others. `q` has the first attempts among the waiting steps. Retries are in `s` by
 * arrival, and in `t` by the end of their latest attempt. `y` counts the ready retries, and `h` the retries that hold a slot.
 * A priority and a key together are a _flow_. A chunk has one entry in `a`, and one in `q` for each of its flows (JB77).
 */
import { type IndexDefinition, sizeOf } from '@synod/actors'
import type { Json } from '@synod/runtime/protocol'
import { isSettled } from '../../runs/jobs/model/chunk-transitions.ts'
import {
  type Chunk,
  chunkIn,
  chunkKeyIn,
  chunkRow,
  queuedAtOf,
  queueKeyOf,
} from '../../runs/jobs/model/chunks.ts'
import {
  decodeJournal,
  isEncodedJournal,
  isJournalState,
  timerNames,
} from '../../runs/journal/journal-format.ts'
import { headOf, type JournalHead } from '../../runs/journal/journal-head.ts'
import { laneName } from '../../runs/journal/lanes.ts'
import { shortHeadOf, shortJournalIn } from '../../runs/journal/short-journal.ts'
import { maxPriority } from '../../runs/queues/model/definition.ts'
import { grantLimits } from '../../runs/queues/model/grants.ts'
import { decodeOnce, onceType } from '../idempotency/model/once.ts'
import { actorIn } from '../model/actors/keys.ts'
import { isRow, type Row, treeIn } from '../model/actors/row.ts'
import { rowIndex } from '../model/indexes/row-index.ts'
import { chunkEntry, listsOf } from './chunk-lists.ts'
import { sortable } from './timer-index.ts'

/** The records of a pool share a limit in bytes, above which the first of them expire early. */
export type Pool = 'results' | 'failures'

interface Entries {
  readonly positions: string[]
  readonly tally: (readonly [counter: string, amount: number])[]
}

export const byteCounters: Readonly<Record<Pool, string>> = { results: 'bytes', failures: 'failedBytes' }
export const priorityLength = 3
/** The size of a row is one base-36 digit of this unit. */
export const sizeUnit = 64 << 10
/** In place of the size of a job that may be granted, or of a chunk, which is always small. */
export const leasableMark = '-'
/** It sorts after all priorities. */
export const retryMark = 'r'
const maxSmallResultBytes = 1_024

export const runIndex: IndexDefinition = rowIndex({
  name: 'runs',
  version: 6,
  isForBackgroundWork: true,
  entries: entriesOf,
})

export function entriesOf(row: string, stored: Row | undefined): Entries | undefined {
  if (!isRow(stored)) return undefined
  const [state, type] = [treeIn(stored), actorIn(row)?.type]
  const [chunkKey, chunk] = [chunkKeyIn(row), chunkIn(stored)]
  if (chunkKey !== undefined && chunk !== undefined) {
    const entries = chunkEntries(chunkKey, chunk)
    if (isSettled(chunk) && chunk.start.retention?.completedMs === undefined)
      addResult(entries, row, stored, sizeOf(treeIn(stored) as Json) + chunk.argsLength, 0)
    return entries
  }
  if (type === undefined || (type === onceType ? stored.timers === undefined : !isJournalState(state)))
    return undefined
  // A row with early signals has no journal.
  const head = type === onceType ? undefined : headIn(type, state)
  const entries: Entries = { positions: [], tally: head?.hasGeneratedKey ? [] : [['keys', 1]] }
  if (type === onceType) addResult(entries, row, stored, sizeOf(decodeOnce(state)?.result ?? null))
  if (head === undefined) return entries
  addLists(entries, type, row, stored, head)
  addWork(entries, row, stored, head)
  addPayload(entries, row, stored, head)
  return entries
}

function headIn(type: string, state: object): JournalHead | undefined {
  if (isEncodedJournal(state)) return state.$sagaHead
  const short = shortJournalIn(state)
  if (short !== undefined) return shortHeadOf(type, short)
  const journal = decodeJournal(state)
  return journal && headOf(type, journal)
}

/** Adds an entry to a list, and counts it there. */
function addTo({ positions, tally }: Entries, list: string, position: string): void {
  positions.push(`${list}/${position}`)
  tally.push([list, 1])
}

function addLists(entries: Entries, type: string, row: string, stored: Row, head: JournalHead): void {
  const { state, stalledSince } = head
  const since = stalledSince === 'wake' ? stored.timers?.[timerNames.wake] : stalledSince
  const [list, position] = [`l/${type}/${state}`, sortable(head.atMs) + row]
  if (since === undefined) addTo(entries, list, position)
  else {
    entries.positions.push(`${list}/${position}`)
    addTo(entries, `o/${type}/${state}`, sortable(since === 'parked' ? 0 : 1 + since) + row)
  }
  if (head.awaitsReporter) addTo(entries, `d/${type}`, row)
  if (head.isUnhandledFailure) addTo(entries, `f/${type}`, position)
}

function addWork(entries: Entries, row: string, stored: Row, { ready, tickets = [] }: JournalHead): void {
  const { positions, tally } = entries
  if (ready !== undefined) {
    const { lane, isRetry, order } = ready
    const priority = priorityText(ready.priority)
    addTo(entries, `r/${lane}`, `${isRetry ? retryMark : ''}${priority}${sortable(order)}${row}`)
    if (isRetry) tally.push([`y/${lane}/${priority}`, 1])
  }
  let size: string | undefined
  for (const { queue, key, status, lastAttemptEndMs: endMs, waiting } of tickets) {
    tally.push([`q/${queue}/${status}`, 1])
    if (waiting === undefined) {
      tally.push([`k/${queue}/${key}`, 1])
      if (status !== 'paused' && endMs !== undefined) tally.push([`h/${queue}`, 1])
      continue
    }
    size ??= sizeMark(sizeOf(treeIn(stored) as Json), waiting.isGrantable)
    const order = sortable(waiting.order)
    const line = `${queue}/${waiting.lane}/${priorityText(waiting.priority)}`
    const [flow, entry] = [`${line}${key}`, `${order}${size}${row}`]
    positions.push(`a/${queue}/${order}${row}`)
    if (endMs === undefined) positions.push(`q/${flow}/${entry}`)
    else positions.push(`s/${flow}/${entry}`, `t/${flow}/${sortable(endMs)}${entry}`)
    tally.push([endMs === undefined ? `p/${line}` : `p/${line}/${retryMark}`, 1])
  }
}

/** For a finished run. Failed runs are ordered by their end. */
function addPayload(entries: Entries, row: string, stored: Row, head: JournalHead): void {
  const { retains, retainedBytes = 0 } = head
  if (retains === 'result') addResult(entries, row, stored, retainedBytes)
  else if (retains === 'run')
    addResult(entries, row, stored, sizeOf(treeIn(stored) as Json) + retainedBytes, 0)
  else if (retains === 'failure') {
    entries.positions.push(`failures/${sortable(head.atMs)}${row}`)
    entries.tally.push([byteCounters.failures, sizeOf(treeIn(stored) as Json) + retainedBytes])
  }
}

/** Results are ordered by their expiry. */
function addResult(
  entries: Entries,
  row: string,
  { timers }: Row,
  bytes: number,
  maxRetainedBytes = maxSmallResultBytes,
): void {
  if (bytes <= maxRetainedBytes) return
  entries.positions.push(`results/${sortable(timers?.[timerNames.expire] ?? 0)}${row}`)
  entries.tally.push([byteCounters.results, bytes])
}

function chunkEntries(chunkKey: string, chunk: Chunk): Entries {
  const { type, step } = chunk.start
  const queue = step.queue.name
  const positions = new Set<string>()
  const tally = new Map<string, number>()
  const add = (counter: string, amount: number): unknown =>
    tally.set(counter, (tally.get(counter) ?? 0) + amount)
  for (const { state, atMs, positions: jobs } of listsOf(chunk)) {
    positions.add(`l/${type}/${state}/${sortable(atMs)}${chunkEntry(chunkKey)}`)
    add(`l/${type}/${state}`, jobs.length)
    if (state !== 'completed') add(`q/${queue}/${state}`, jobs.length)
    if (state !== 'running') continue
    if (chunk.queueKeys === undefined) add(`k/${queue}/`, jobs.length)
    else for (const job of jobs) add(`k/${queue}/${queueKeyOf(chunk, job)}`, 1)
  }
  if (chunk.waiting.length > 0) {
    const row = chunkRow(chunkKey)
    const line = `${queue}/${laneName(type, 'execute', step)}@0/${priorityText(step.queue.priority)}`
    positions.add(`a/${queue}/${sortable(chunk.queuedAt)}${row}`)
    add(`p/${line}`, chunk.waiting.length)
    for (const [key, [first = 0]] of Map.groupBy(chunk.waiting, job => queueKeyOf(chunk, job)))
      positions.add(`q/${line}${key}/${sortable(queuedAtOf(chunk, first))}${leasableMark}${row}`)
  }
  return { positions: [...positions], tally: [...tally] }
}

/** Higher priorities sort first. */
function priorityText(priority = 0): string {
  return String(maxPriority - priority).padStart(priorityLength, '0')
}

function sizeMark(bytes: number, isGrantable: boolean): string {
  if (isGrantable && bytes <= grantLimits.jobBytes) return leasableMark
  return Math.min(35, Math.round(bytes / sizeUnit)).toString(36)
}
