/** What an actor loses if a raw write replaces or deletes one of its rows. Pure. */

import { isDeepStrictEqual } from 'node:util'
import { quoted } from '@synod/cluster/config/command.ts'
import type { Loss, RawWriteGuard } from '@synod/cluster/node/gateway/node.ts'
import type { ActorName } from '@synod/cluster/node/routes/actor-messages.ts'
import { type Json, shownValue } from '@synod/runtime/protocol'
import { isJournalState } from '../../runs/journal/journal-format.ts'
import { headIn, jsonBytes, parseEntryKey } from '../collections/model/format.ts'
import { fileType } from '../files/model/format.ts'
import { actorIn, keyspace } from '../model/actors/keys.ts'
import { isFields, isRow, type Row, type TreeRow } from '../model/actors/row.ts'
import { isTaggedRow, stateVersionOf } from '../model/actors/row-encoding.ts'
import { describeRequest, isMessage, timerIn } from '../timers/model/timers.ts'
import { isApplicationType, storedHeads } from './summary.ts'

/** These bound the response to a transaction, which has up to 1,000 warnings. */
const maxNamedParts = 8
const maxPartLength = 120
const maxPreviousBytes = 2_048

export const rawWriteGuard: RawWriteGuard = {
  keyspace,
  covers(row): boolean {
    const type = (parseEntryKey(row) ?? actorIn(row))?.type ?? ''
    return isApplicationType(type) || type === fileType
  },
  shown: shownValue,
  lossOf(row, stored, written): Loss | undefined {
    const entry = parseEntryKey(row)
    if (entry === undefined) {
      const after = isRow(written) ? shownValue(written) : undefined
      return isRow(stored)
        ? actorLoss(actorIn(row) as ActorName, shownValue<Row>(stored) as TreeRow, after)
        : undefined
    }
    const lost = entryCount(stored) - entryCount(written)
    if (lost <= 0) return undefined
    const dropped = `${entriesText(lost)} of the collection ${entry.collection} of ${entry.type} ${entry.key}`
    return { dropped, remedy: callRemedy(entry), previous: ifSmall(stored) }
  },
}

function actorLoss(name: ActorName, before: TreeRow, after: Row | undefined): Loss | undefined {
  const collections = storedHeads(before).flatMap(([field, { generation, length }]) => {
    const head = isFields(after?.collections) ? headIn(after.collections, field) : undefined
    const retained = head?.generation === generation && Number.isInteger(head.length) ? head.length : 0
    if (retained >= length) return []
    return retained === 0
      ? `the collection ${field} (${entriesText(length)})`
      : `${entriesText(length - retained)} of the collection ${field}`
  })
  const timers = Object.keys({ ...before.timers, ...before.dates })
    .filter(timer => !keepsTimer(before, after, timer))
    .map(timer => `the timer ${timer}`)
  const sagas = (before.outbox ?? [])
    .filter(request => !after?.outbox?.some(retained => isDeepStrictEqual(retained, request)))
    .map(one => `the pending ${isMessage(one) ? describeRequest(one) : `run ${one.type} ${one.key}`}`)
  const files = (before.files ?? []).filter(id => !after?.files?.includes(id)).map(id => `the file ${id}`)
  const parts = [...collections, ...timers, ...sagas, ...files]
  // A row without `form` has version 1, so the next call would migrate a state that is already current.
  if (after !== undefined && isTaggedRow(before) && !isTaggedRow(after))
    parts.push('the types of its dates and bigints')
  if (after !== undefined && after.form === undefined && stateVersionOf(before) > 1)
    parts.push(`the state version (${stateVersionOf(before)}, so migrations run again)`)
  if (parts.length === 0) return undefined
  const named = parts.slice(0, maxNamedParts).map(part => part.slice(0, maxPartLength))
  if (parts.length > named.length) named.push(`${parts.length - named.length} more`)
  const { state, ...previous } = before
  return {
    dropped: `${new Intl.ListFormat('en-GB').format(named)} of ${name.type} ${name.key}`,
    remedy: isJournalState(state as object)
      ? `To end a run safely: synod saga cancel ${operands(name)}`
      : callRemedy(name),
    previous: ifSmall(previous as Json),
  }
}

/** A timer may move to another time, but a schedule that fires only once is lost. */
function keepsTimer(before: Row, after: Row | undefined, name: string): boolean {
  if (before.dates?.[name]?.schedule !== undefined) return after?.dates?.[name]?.schedule !== undefined
  return timerIn(after, name) !== undefined
}

function callRemedy(name: ActorName): string {
  if (name.type === fileType) return 'To delete a file safely, call tx.detach, or delete its owner'
  return `To change an actor safely: synod app call ${operands(name)} METHOD [JSON]`
}

function operands({ type, key }: ActorName): string {
  return `${key.startsWith('-') ? '-- ' : ''}${type} ${quoted(key)}`
}

function entryCount(row: unknown): number {
  return isFields(row) && Array.isArray(row.entries) ? row.entries.length : 0
}

function entriesText(count: number): string {
  return count === 1 ? '1 entry' : `${count} entries`
}

function ifSmall(value: Json): Json | undefined {
  return jsonBytes(value) <= maxPreviousBytes ? value : undefined
}
