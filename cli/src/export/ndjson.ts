/** The output of an export: a header, the rows, and an end marker (docs/reference/data-formats.md). */

import { isConstraintKey, isFeedKey } from '@synod/actors'
import { salvageWarnings, timelineName } from '@synod/cluster/backup/format.ts'
import type { GroupStates } from '@synod/cluster/backup/group-states.ts'
import { keyspacesOf } from '@synod/cluster/config/stored-layout.ts'
import { exitCode, Failure } from '@synod/cluster/process/failure.ts'
import { printable } from '@synod/cluster/text/printable.ts'
import { isMarkerKey, parseEntryKey } from '@synod/library/data/collections/model/format.ts'
import { isErasureKey } from '@synod/library/data/erasure/model/marker-format.ts'
import { fileType, isFileDeletion } from '@synod/library/data/files/model/format.ts'
import { carried } from '@synod/library/data/groups/layout.ts'
import { actorIn, keyspace as actorKeyspace, rowKey } from '@synod/library/data/model/actors/keys.ts'
import { isRow, treeIn } from '@synod/library/data/model/actors/row.ts'
import { decodeRow, encodeRow } from '@synod/library/data/model/actors/row-encoding.ts'
import { internalTypes } from '@synod/library/data/model/internal-types.ts'
import { tag } from '@synod/library/data/model/values/tags.ts'
import { clockJumpKeys } from '@synod/library/data/timers/model/clock-jumps.ts'
import { isMessageKey, requestsAmong, senderPrefix } from '@synod/library/data/timers/model/message-rows.ts'
import { isJournalState } from '@synod/library/runs/journal/journal-format.ts'
import type { Json } from '@synod/runtime/protocol'
import { isCheckpointKey } from '../import/checkpoint.ts'
import { recordedDefaults } from './defaults.ts'
import { fileOwners, type OwnerName } from './files.ts'
import { findOmissions, type Omitted } from './omissions.ts'
import { type Row, rowsIn, rowsUnder, valueIn } from './rows.ts'

export interface Header {
  readonly type: 'header'
  readonly format: 1
  readonly cluster: string
  readonly timeline: string
  /** ISO 8601. No write in the export started later. */
  readonly at: string
  readonly keyspaces: readonly string[]
  readonly warnings: readonly string[]
  /** Missing if nothing was counted. */
  readonly omitted?: Omitted
  /** By actor type, with tags. Missing if none are recorded. */
  readonly defaults?: Json
}

interface ActorName {
  readonly type: string
  readonly key: string
  /** The name of the field, if the row holds a counter. */
  readonly counter?: string | undefined
  /** The field, its generation and the first index, if the row holds entries of a collection. */
  readonly collection?: string
  readonly generation?: string
  readonly index?: number
  /** If the row holds a file, or one of its chunks. */
  readonly owner?: OwnerName
}

export type RowLine = { readonly type: 'row'; readonly actor?: ActorName | undefined } & Row
export type ExportLine = Header | RowLine | { readonly type: 'end'; readonly rows: number }

export interface ExportOptions {
  /** Default: all. */
  readonly keyspaces?: readonly string[] | undefined
  /** Problems that were found when the backup was selected. */
  readonly warnings?: readonly string[]
}

export interface ExportSummary {
  readonly header: Header
  readonly rows: number
}

export function isApplication({ begin }: GroupStates): boolean {
  // `join` always uses this cluster name.
  return begin.cluster === 'app'
}

/** Throws `Failure` before the first line if a keyspace does not exist. */
export async function* exportLines(
  copies: GroupStates,
  options: ExportOptions = {},
): AsyncGenerator<ExportLine> {
  const hasActors = isApplication(copies)
  const header = headerOf(copies, options)
  yield header
  const isWorkflowEntry = workflowEntryFilter(copies)
  const ownerOf = fileOwners(copies)
  let rows = 0
  for (const { keyspace, key, value, version, clockMs, jumpsMs } of rowsIn(copies, header.keyspaces)) {
    if (isCheckpointKey(key)) continue
    const actor = hasActors && keyspace === actorKeyspace ? actorNameOf(key) : undefined
    if (actor?.type === fileType) {
      const owner = ownerOf(actor.key)
      if (owner === undefined) continue
      rows++
      yield { type: 'row', keyspace, key, actor: { ...actor, owner }, value, version }
      continue
    }
    if (
      actor !== undefined &&
      (isMarkerKey(key) ||
        isMessageKey(key) ||
        isConstraintKey(key) ||
        isFeedKey(key) ||
        clockJumpKeys.includes(key) ||
        isErasureKey(key) ||
        isLibraryRecord(actor, value) ||
        isWorkflowEntry(actor))
    )
      continue
    const own = actor === undefined ? value : withRequests(copies, key, value)
    if (own === undefined) continue
    rows++
    const hasDelays = actor !== undefined && isRow(value) && value.timers !== undefined
    // [WT29] The steady clock of another cluster may differ, so the export has dates.
    const dated = hasDelays ? carried(own, 0, jumpsMs) : own
    yield { type: 'row', keyspace, key, actor, value: dated, version, ...(hasDelays && { clockMs }) }
  }
  yield { type: 'end', rows }
}

/** [OB8] A sender is exported with its pending requests in its outbox. Undefined for a placeholder without any. */
function withRequests(copies: GroupStates, key: string, value: Json): Json | undefined {
  if (!isRow(value) || (value.sent ?? value.outbox) === undefined) return value
  const { sent: _, outbox: staged = [], ...row } = decodeRow(value)
  const rows = Array.from(
    rowsUnder(copies, actorKeyspace, senderPrefix(key)),
    ([suffix, one]) => [`/${suffix}`, one] as const,
  )
  const outbox = [...requestsAmong(rows), ...staged].filter(one => !isFileDeletion(one))
  if (outbox.length === 0 && row.isPlaceholder) return undefined
  return encodeRow({ ...row, ...(outbox.length > 0 && { outbox }) }) as unknown as Json
}

/** Lines are written in chunks of about this many characters. */
const chunkLength = 1 << 16

/** Waits for each write before it takes more lines. */
export async function writeLines(
  lines: AsyncIterable<ExportLine>,
  write: (bytes: Uint8Array) => Promise<void>,
): Promise<ExportSummary> {
  let header: Header | undefined
  let chunk = ''
  for await (const line of lines) {
    if (line.type === 'header') header = line
    chunk += `${printable(JSON.stringify(line))}\n`
    if (chunk.length < chunkLength && line.type !== 'end') continue
    await write(Buffer.from(chunk))
    chunk = ''
    if (line.type === 'end' && header !== undefined) return { header, rows: line.rows }
  }
  throw new Error('the export has no header or no end marker')
}

function headerOf(copies: GroupStates, { keyspaces, warnings = [] }: ExportOptions): Header {
  const { begin } = copies
  const existing = keyspacesOf(begin.map).toSorted()
  const unknown = keyspaces?.find(name => !existing.includes(name))
  if (unknown !== undefined) {
    throw new Failure(`there is no keyspace "${unknown}": use ${existing.join(', ')}`, exitCode.usage)
  }
  const selected = existing.filter(name => keyspaces?.includes(name) ?? true)
  const hasActors = isApplication(copies) && selected.includes(actorKeyspace)
  const { omitted, warnings: unfinished } = findOmissions(copies, hasActors)
  const defaults = hasActors ? recordedDefaults(copies) : {}
  return {
    type: 'header',
    format: 1,
    cluster: begin.cluster,
    timeline: timelineName(begin.timeline),
    at: new Date(begin.madeMs).toISOString(),
    keyspaces: selected,
    warnings: [...new Set([...warnings, ...salvageWarnings(begin), ...unfinished])],
    ...(Object.keys(omitted).length > 0 && { omitted }),
    ...(Object.keys(defaults).length > 0 && { defaults: tag(defaults) }),
  }
}

function actorNameOf(row: string): ActorName | undefined {
  const actor = parseEntryKey(row) ?? actorIn(row)
  const hash = actor?.type.indexOf('#') ?? -1
  if (actor === undefined || hash < 0) return actor
  return { type: actor.type.slice(0, hash), key: actor.key, counter: actor.type.slice(hash + 1) }
}

function isLibraryRecord({ type, key }: ActorName, value: unknown): boolean {
  // An actor's key is not empty, and cannot start with a slash, so the library keeps its metadata there.
  const isMetadata = key.startsWith('/') || (key === '' && type.startsWith('~'))
  return isMetadata || internalTypes.includes(type ?? '') || isJournal(value)
}

function isJournal(value: unknown): boolean {
  return isRow(value) && isJournalState(treeIn(value))
}

/** Only its owner distinguishes a workflow's history or stream from an actor's collection. */
function workflowEntryFilter(copies: GroupStates): (actor: ActorName) => boolean {
  // The entries of a collection are adjacent.
  let last = { owner: '', isJournal: false }
  return ({ type, key, collection }) => {
    if (collection === undefined) return false
    const owner = rowKey(type, key)
    if (owner !== last.owner) last = { owner, isJournal: isJournal(valueIn(copies, actorKeyspace, owner)) }
    return last.isJournal
  }
}
