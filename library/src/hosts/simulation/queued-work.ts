/** Finds the work that waits only for a leader or a poll. It has no timer, but time must not be skipped until it is done (AP44). */

import type { ChangeStream } from '../../data/replica/change-stream.ts'
import type { Replica } from '../../data/replica/replicas.ts'
import { priorityLength, type RunIndex } from '../../data/replica/run-index.ts'
import { chunkedJournal, rowsOfRun } from '../../runs/jobs/model/chunks.ts'
import { hasOutcome } from '../../runs/journal/journal.ts'
import { currentJournalIn } from '../../runs/journal/journal-format.ts'
import { sum } from '../../runs/queues/admission.ts'
import { limitsOf, queueRow, slotsRow, stateIn } from '../../runs/queues/model/queue-actor.ts'

function latestStreams(replicas: readonly Replica[]): ChangeStream[] {
  const stored = replicas.filter(({ node, members }) => members.includes(node))
  return Array.from(Map.groupBy(stored, ({ group }) => group).values(), copies =>
    copies
      .map(({ changeStream }) => changeStream)
      .reduce((latest, changeStream) => (changeStream.point > latest.point ? changeStream : latest)),
  )
}

/** Whether the callers of a run wait only for the delivery of its outcome. */
export function hasStoredOutcome(replicas: readonly Replica[], type: string, key: string): boolean {
  return latestStreams(replicas).some(changeStream => {
    const [own, head] = rowsOfRun(type, key).map(row => changeStream.stored(row)?.row)
    const journal = currentJournalIn(own) ?? chunkedJournal(type, key, head)
    return journal !== undefined && hasOutcome(journal)
  })
}

export function awaitsAdmission(replicas: readonly Replica[]): boolean {
  const streams = latestStreams(replicas)
  const queues = new Set(streams.flatMap(({ runs }) => runs?.queues() ?? []))
  return [...queues].some(queue => canAdmit(queue, streams))
}

function canAdmit(queue: string, streams: readonly ChangeStream[]): boolean {
  const indexes = streams.flatMap(({ runs }) => runs ?? [])
  const counts = indexes.map(index => index.counts(queue, false))
  const [row] = [slotsRow(queue), queueRow(queue)].flatMap(key =>
    streams.flatMap(changeStream => changeStream.stored(key)?.row ?? []),
  )
  const state = stateIn(row)
  if (state === undefined || sum(counts, 'waiting') === 0) return false
  // The lease timer of a running step limits each skip to a few seconds.
  if (state.isPaused || row?.timers?.refill !== undefined || sum(counts, 'running') > 0) return false
  const perKey = limitsOf(state).perKey?.concurrency
  return perKey === undefined || hasFreeKey(queue, perKey, indexes)
}

/** A step in backoff blocks its key for as long as it waits (QU5). */
function hasFreeKey(queue: string, perKey: number, indexes: readonly RunIndex[]): boolean {
  const flows = indexes.flatMap(index =>
    index
      .counts(queue, false)
      .priorities.flatMap(priority => index.flows(queue, priority, `${priority}~`, Number.POSITIVE_INFINITY)),
  )
  return flows.some(flow => {
    const heads = indexes.map(index => index.head(queue, flow, 0, perKey))
    return flow.length === priorityLength || sum(heads, 'held') < perKey
  })
}
