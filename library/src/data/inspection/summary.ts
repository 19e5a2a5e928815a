/** Describes a stored row without the definition of its type. A raw write may have stored any value in it. Pure. */

import type { ActorName, ActorSummary, TimerSummary } from '@synod/cluster/node/routes/actor-messages.ts'
import { type Json, shownValue } from '@synod/runtime/protocol'
import { isEncodedJournal, journalIn } from '../../runs/journal/journal-format.ts'
import { stageIn } from '../../runs/journal/short-journal.ts'
import type { Head } from '../collections/model/format.ts'
import { typeForm } from '../model/actors/definition.ts'
import { isFields, isRow, type Row, type TreeRow } from '../model/actors/row.ts'
import { encodeRow, isTaggedRow, stateVersionOf } from '../model/actors/row-encoding.ts'
import type { ClusterTime } from '../model/environment.ts'
import { internalTypes } from '../model/internal-types.ts'
import { hasTagKeys } from '../model/values/tags.ts'
import { delaysIn, isMessage, type OutboxRequest } from '../timers/model/timers.ts'

/** Whether it can be the type of an actor or a saga, unlike those of the library's own rows. */
export function isApplicationType(type: string): boolean {
  return typeForm.test(type) && !internalTypes.includes(type)
}

export function storedHeads({ collections }: Row): readonly (readonly [field: string, head: Head])[] {
  return Object.entries(collections ?? {}).filter(
    ([, head]) => isFields(head) && typeof head.generation === 'string' && Number.isInteger(head.length),
  )
}

/** `now`: by the clock of the row's group. `requests`: those that have left its outbox. */
export function summarize(
  { type, key }: ActorName,
  { value, version }: { readonly value: unknown; readonly version: number },
  now: ClusterTime,
  requests: readonly OutboxRequest[] = [],
): ActorSummary {
  const empty = { type, key, version, timers: [], collections: [], pendingSagas: [] }
  if (version === 0) return empty
  if (!isRow(value)) return { ...empty, state: value as Json, isInvalid: true }
  const shown = withJournalAsTree(shownValue(value) as TreeRow)
  const { runs = [], messages } = Object.groupBy([...requests, ...(value.outbox ?? [])], one =>
    isMessage(one) ? 'messages' : 'runs',
  )
  const nameOf = (one: ActorName): ActorName => ({ type: String(one.type), key: String(one.key) })
  return {
    ...empty,
    ...(!value.isPlaceholder && { state: shown.state, stateVersion: stateVersionOf(value) }),
    ...(!isTaggedRow(shown) && hasTagKeys(shown.state) && { isLiteral: true }),
    timers: timersOf(value, now),
    collections: storedHeads(value).map(([name, { length }]) => ({ name, length })),
    pendingSagas: runs.map(nameOf),
    ...(messages && {
      pendingMessages: messages.map(one => ({
        ...nameOf(one),
        id: String(one.id),
        method: String(one.method),
        sentAt: one.atMs,
      })),
    }),
  }
}

/** A journal looks the same in all of its stored forms. */
function withJournalAsTree(row: TreeRow): TreeRow {
  const state = row.state as object
  const $saga = isEncodedJournal(state) || stageIn(state) ? journalIn(state) : undefined
  if ($saga === undefined) return row
  const { $sagaHead: _, $sagaText: __, $sagaJob: ___, ...others } = state as Record<string, unknown>
  return encodeRow({ state: { $saga, ...others } as never })
}

function timersOf(row: Row, now: ClusterTime): TimerSummary[] {
  const { timers = {}, dates = {} } = row
  return [
    ...delaysIn(row, now).map(([name, dueMs]) => ({
      name,
      dueAt: Math.round(now.wallMs + dueMs - now.earliestMs),
      dueClockMs: timers[name] as number,
    })),
    ...Object.entries(dates).map(([name, { atMs, schedule }]) => ({
      name,
      dueAt: atMs,
      ...(schedule && { schedule }),
    })),
  ].sort((one, other) => one.dueAt - other.dueAt)
}
