/** Finds the due work of the types that no process runs. */

import { gauge, type Metric } from '@synod/cluster/node/metrics/metric.ts'
import { isMarkerKey } from '../../data/collections/model/format.ts'
import { isErasureKey } from '../../data/erasure/model/marker-format.ts'
import type { Group } from '../../data/groups/groups.ts'
import { actorIn, keyspace } from '../../data/model/actors/keys.ts'
import { internalTypes } from '../../data/model/internal-types.ts'
import { sortable, sortableLength, timeOn, timerKinds } from '../../data/replica/timer-index.ts'
import { tryRead } from '../../data/replica/try-read.ts'
import type { Store } from '../../data/store/store.ts'
import { isMessageKey } from '../../data/timers/model/message-rows.ts'
import { dueTimers } from '../../data/timers/model/timers.ts'
import { parseScheduleKey, scheduleType } from '../jobs/model/rows.ts'
import { runState } from '../journal/journal.ts'
import { timerNames } from '../journal/journal-format.ts'
import { codeOf } from '../journal/lanes.ts'
import { queueRow, slotsRow, stateIn } from '../queues/model/queue-actor.ts'
import { unlessTimedOut } from '../queues/ticket-sources.ts'
import type { WorkerDirectory } from './directory.ts'

const surveyIntervalMs = 2_000
/** Per group and survey: the index entries of each kind of timer, and the rows that are read. */
const surveyLimits = { timers: 5_000, rows: 500 } as const
const readTimeoutMs = 1_000

interface DueWork {
  readonly type: string
  readonly count: number
  /** Present if the work waits for a slot there. */
  readonly queue?: string
}

export interface UnservedWorkPorts {
  readonly store: Store
  readonly directory: WorkerDirectory
}

export class UnservedWork {
  readonly #ports: UnservedWorkPorts
  /** The latest survey of each group. `counts` is by type. */
  readonly #surveys = new Map<Group, { readonly atMs: number; counts: ReadonlyMap<string, number> }>()

  constructor(ports: UnservedWorkPorts) {
    this.#ports = ports
  }

  /** [WK6] Call it at least once a second. Only the leader looks for work, because another replica may lag. */
  async surveyIfDue(group: Group, leads: boolean): Promise<void> {
    const { store, directory } = this.#ports
    const atMs = store.environment.nowMs()
    const previous = this.#surveys.get(group)
    if (previous !== undefined && atMs < previous.atMs + surveyIntervalMs) return
    const survey = { atMs, counts: previous?.counts ?? new Map<string, number>() }
    this.#surveys.set(group, survey)
    directory.expire(atMs)
    const due = (leads && tryRead(() => dueWork(group, type => !directory.hasWorker(type, atMs)))) || []
    const queues = [...new Set(due.flatMap(({ queue }) => queue ?? []))]
    const isHeld = await Promise.all(queues.map(queue => this.#isHeld(group, queue)))
    const counts = new Map<string, number>()
    for (const { type, count, queue } of due)
      if (queue === undefined || !isHeld[queues.indexOf(queue)])
        counts.set(type, (counts.get(type) ?? 0) + count)
    survey.counts = counts
  }

  get metric(): Metric {
    const { store, directory } = this.#ports
    const nowMs = store.environment.nowMs()
    const samples = [...this.#surveys].flatMap(([{ name: group, replica }, { counts }]) =>
      [...counts].flatMap(([type, value]) =>
        replica.leads && !directory.hasWorker(type, nowMs) ? { labels: { group, type }, value } : [],
      ),
    )
    return gauge('synod_app_unserved_work', 'Due runs, schedules and timers that have no worker', samples)
  }

  /** Whether the queue is paused, or its state is unavailable. A worker could not start its steps either. */
  async #isHeld(group: Group, queue: string): Promise<boolean> {
    const { store } = this.#ports
    const caller = { dueAt: store.environment.nowMs() + readTimeoutMs }
    // Until its first admission, the state is in the second row.
    for (const key of [slotsRow(queue), queueRow(queue)]) {
      const rows = await unlessTimedOut(store.readRows([{ keyspace, key }], caller))
      if (rows === undefined) return true
      const state = stateIn(rows[0]?.value)
      if (state !== undefined)
        return state.isPaused === true || (state.throttledUntilMs ?? 0) > group.now().wallMs
    }
    return false
  }
}

function dueWork(group: Group, lacksWorker: (type: string) => boolean): DueWork[] {
  const { changeStream, journals } = group
  if (changeStream.runs === undefined) return []
  const waiting = [
    ...changeStream.runs.demand().map(({ lane, ...rest }) => ({ type: codeOf(lane).type, ...rest })),
    // After a minute without a worker, a ready run is parked (SG5). No parked run can continue without one.
    ...journals.classes().flatMap(({ type, state, count }) => (state === 'parked' ? { type, count } : [])),
  ]
  return [
    ...waiting.filter(({ type, count }) => count > 0 && lacksWorker(type)),
    ...dueRows(group, lacksWorker),
  ]
}

/** The rows with a due timer that needs code. That includes runs whose lease has expired. */
function* dueRows(group: Group, lacksWorker: (type: string) => boolean): Generator<DueWork> {
  const rows = new Set<string>()
  for (const kind of timerKinds) {
    const nowMs = timeOn(kind, group.now())
    let left: number = surveyLimits.timers
    if (!Number.isFinite(nowMs)) continue
    for (const position of group.changeStream.index(kind)?.scan({ to: sortable(nowMs) }) ?? []) {
      rows.add(position.slice(sortableLength))
      if (--left === 0) break
    }
  }
  let reads: number = surveyLimits.rows
  for (const row of rows) {
    const { type, key = '' } = actorIn(row) ?? {}
    if (type === undefined || isMarkerKey(row) || isMessageKey(row) || isErasureKey(row)) continue
    if (type === scheduleType) {
      const scheduled = parseScheduleKey(key).type
      if (lacksWorker(scheduled)) yield { type: scheduled, count: 1 }
    } else if (!internalTypes.includes(type) && lacksWorker(type) && reads-- > 0 && needsCode(group, row))
      yield { type, count: 1 }
  }
}

function needsCode({ changeStream, journals, now }: Group, row: string): boolean {
  const stored = changeStream.stored(row)?.row
  if (stored === undefined) return false
  if (!journals.isJournal(row, stored)) return true
  const journal = journals.decode(row, stored)
  // The other timers of a run need no code, and the parked runs have been counted.
  const isDue = dueTimers(stored, now).includes(timerNames.wake)
  return journal !== undefined && isDue && runState(journal) !== 'parked'
}
