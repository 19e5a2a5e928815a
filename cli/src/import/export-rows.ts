/** Stages the lines of an export (docs/reference/data-formats.md), and joins the rows of each actor into one record. */

import { shopKeyspaces } from '@synod/actors'
import { isShopValue } from '@synod/cluster/node/socket/shop-import.ts'
import { socketLimits } from '@synod/cluster/node/socket/socket-codes.ts'
import { counted } from '@synod/cluster/text/format.ts'
import { type EntryName, parseEntryKey } from '@synod/library/data/collections/model/format.ts'
import { fileType, listsFile } from '@synod/library/data/files/model/format.ts'
import { carried } from '@synod/library/data/groups/layout.ts'
import type { Actor } from '@synod/library/data/model/actors/definition.ts'
import {
  type Shapes,
  shownDefaults,
  type VersionDefaults,
} from '@synod/library/data/model/actors/earlier-defaults.ts'
import { actorIn, keyspace as actorKeyspace, rowKey } from '@synod/library/data/model/actors/keys.ts'
import { isFields, isRow, type TreeRow, withDefaults } from '@synod/library/data/model/actors/row.ts'
import {
  decodeRow,
  encodeRow,
  isTaggedRow,
  stateVersionOf,
} from '@synod/library/data/model/actors/row-encoding.ts'
import { valuesEqual } from '@synod/library/data/model/values/value.ts'
import { isMessage } from '@synod/library/data/timers/model/timers.ts'
import { getOrCreate } from '@synod/runtime/lookup'
import { isTextRow, type Json, supports } from '@synod/runtime/protocol'
import { z } from 'zod'
import { emptyReading, readRow } from '../verify/shop-data.ts'
import { isCheckpointKey } from './checkpoint.ts'
import { type Fields, invalidInput } from './input.ts'
import {
  actorRowOf,
  checkStoreKey,
  checkValue,
  describeRecord,
  entryPlaces,
  excerpt,
  type ImportRecord,
  InvalidRow,
  ownerKeyOf,
  type Reporter,
  tenantOf,
  untagInput,
} from './record.ts'
import type { Staging } from './staging.ts'
import { type Cluster, requireKeyspace } from './target.ts'
import { loadTargetType, type TargetType } from './target-type.ts'

export interface ExportSelection {
  readonly keyspaces?: readonly string[] | undefined
  readonly type?: string | undefined
  /** The definition of `type`. */
  readonly actor?: Actor | undefined
  /** The definitions of `--module`, without `type`. */
  readonly actors?: readonly Actor[] | undefined
  readonly excludedTenants?: ReadonlySet<string> | undefined
  /** The clock of the source, for an export that lacks it. */
  readonly sourceUptimeMs?: number | undefined
}

const headerSchema = z.object({
  format: z.literal(1),
  keyspaces: z.array(z.string()),
  warnings: z.array(z.string()).default([]),
  defaults: z.unknown().optional(),
})
const names = z.array(z.string())
const shapesSchema = z.custom<Shapes>(isFields)
/** Only the parts from which pairs are derived. */
const historySchema = z
  .object({
    names,
    pairs: z.array(z.tuple([z.string(), z.string()])),
    starts: z.array(z.object({ version: z.int(), shapes: shapesSchema })),
    columns: z.record(z.string(), z.string()).exactOptional(),
  })
  .transform(history => ({ ...history, definitions: [], samples: [] }))
const defaultsSchema = z.record(
  z.string(),
  z.array(
    z.object({
      version: z.int(),
      fields: z.custom<VersionDefaults['fields']>(isFields),
      excluded: names,
      coversEarlier: z.boolean(),
      unmigrated: names.default([]),
      retired: names.default([]),
      optional: names.default([]),
      steps: z.array(z.object({ version: z.int(), from: names, to: names })).default([]),
      shapes: shapesSchema.default({}),
      history: historySchema.exactOptional(),
    }),
  ),
)
const count = z.int().min(0)
const headsSchema = z.record(
  z.string(),
  z.object({ generation: z.string(), length: count, packed: count.optional() }),
)

/** Also true for an export that has lost its header, so that it is not taken for plain rows. */
export function isExportLine(fields: Fields): boolean {
  if (fields.type === 'header') return 'format' in fields && 'keyspaces' in fields
  return fields.type === 'row' && 'keyspace' in fields && 'value' in fields
}

export class ExportRows {
  /** The rows that the selection omits. */
  excluded = 0
  /** The highest state version of each actor type. */
  readonly stateVersions = new Map<string, number>()
  readonly #staging: Staging
  readonly #cluster: Cluster
  readonly #selection: ExportSelection
  readonly #reporter: Reporter
  /** By actor type, what the source and the target have recorded. */
  #sources: ReadonlyMap<string, readonly VersionDefaults[]> = new Map()
  readonly #targets = new Map<string, Promise<TargetType>>()
  #expected: 'header' | 'row' | 'nothing' = 'header'
  #rows = 0
  #declaredRows: unknown
  #entryRows = 0
  #withoutClock = 0
  #foreignValues = 0
  #pendingSagas = 0
  #pendingMessages = 0

  constructor(staging: Staging, cluster: Cluster, selection: ExportSelection, reporter: Reporter) {
    this.#staging = staging
    this.#cluster = cluster
    this.#selection = selection
    this.#reporter = reporter
  }

  /** Throws `InvalidRow` or `Failure`. */
  async add(fields: Fields, line: number): Promise<void> {
    if (this.#expected === 'nothing')
      throw invalidInput(`line ${line} follows the end of the export: import one export at a time`)
    if (this.#expected === 'header') this.#readHeader(fields, line)
    else if (fields.type === 'row') await this.#addRow(fields, line)
    else if (fields.type === 'end') {
      this.#expected = 'nothing'
      this.#declaredRows = fields.rows
    } else throw new InvalidRow(`expected the type "row" or "end", but found ${excerpt(fields.type)}`)
  }

  #readHeader(fields: Fields, line: number): void {
    if (fields.type !== 'header')
      throw invalidInput(
        `line ${line}: the export lacks its header; keep its first and last lines, or add --format ndjson for plain rows`,
      )
    const { data: header } = headerSchema.safeParse(fields)
    if (header === undefined)
      throw invalidInput(
        `line ${line}: this release cannot read the header (export format ${excerpt(fields.format)})`,
      )
    const unknown = this.#selection.keyspaces?.find(name => !header.keyspaces.includes(name))
    if (unknown !== undefined)
      throw invalidInput(
        `the export has no keyspace ${excerpt(unknown)}: --keyspace selects from ${header.keyspaces.join(', ')}`,
      )
    const { data: defaults } = defaultsSchema.safeParse(untagInput(header.defaults ?? {}))
    if (defaults === undefined) throw invalidInput(`line ${line}: "defaults" in the header is invalid`)
    this.#sources = new Map(Object.entries(defaults))
    for (const warning of header.warnings) this.#reporter.warning(`the export reports: ${warning}`)
    this.#expected = 'row'
  }

  async #addRow({ keyspace, key, value, actor, clockMs }: Fields, line: number): Promise<void> {
    this.#rows += 1
    if (typeof keyspace !== 'string' || typeof key !== 'string')
      throw new InvalidRow('"keyspace" and "key" must be strings')
    if (!this.#isSelected(keyspace, key, actor)) {
      this.excluded += 1
      return
    }
    const { isApplication } = this.#cluster
    if (actor !== undefined && !isApplication)
      throw invalidInput(
        `line ${line} holds an actor, but the target is a standalone cluster: use the --url of an application`,
      )
    requireKeyspace(this.#cluster, keyspace)
    checkStoreKey(key, isApplication)
    checkValue(value, isApplication ? socketLimits.rowLevels : undefined)
    if (shopKeyspaces.includes(keyspace)) checkShopRow(keyspace, key, value)
    const entry = isApplication ? parseEntryKey(key) : undefined
    if (entry !== undefined) this.#addEntry(entry, value)
    else
      this.#merge(
        (isApplication && (await this.#actorPart(key, value, clockMs, line))) || {
          keyspace,
          key,
          line,
          value,
        },
      )
  }

  #isSelected(keyspace: string, key: string, actor: unknown): boolean {
    const { keyspaces, type, excludedTenants } = this.#selection
    if (
      keyspaces?.includes(keyspace) === false ||
      excludedTenants?.has(tenantOf(key)) ||
      isCheckpointKey(key)
    )
      return false
    const own = actorIn(key)?.type.split('#')[0]
    // [FL12] A file is selected with its owner.
    return type === undefined || (own === fileType ? Object(actor).owner?.type : own) === type
  }

  #addEntry({ type, key, collection: field, generation, index }: EntryName, value: Json): void {
    if (!isFields(value) || !Array.isArray(value.entries))
      throw new InvalidRow('"value.entries" must be an array')
    if (value.isTagged === true) untagInput(value.entries)
    if (!this.#staging.addEntry(rowKey(type, key), { field, generation, index }, value))
      throw new InvalidRow(`entry ${index} of ${excerpt(field)} appears twice`)
    this.#entryRows += 1
  }

  /** Undefined for a value that was written as a plain key (AP37). */
  async #actorPart(
    key: string,
    value: Json,
    clockMs: unknown,
    line: number,
  ): Promise<ImportRecord | undefined> {
    const name = actorIn(key)
    const [, type, counter] = /^([^#]+)(?:#(.+))?$/s.exec(name?.type ?? '') ?? []
    if (name === undefined || type === undefined) return undefined
    const owner = { keyspace: actorKeyspace, key: rowKey(type, name.key), line }
    if (counter !== undefined) {
      if (!Number.isSafeInteger(value))
        throw new InvalidRow(`the counter ${excerpt(counter)} must be an integer, not ${excerpt(value)}`)
      this.#noteType(type, 1).add(counter)
      return { ...owner, value: undefined, actor: { counters: { [counter]: value as number } } }
    }
    if (!isRow(value) || isTextRow(value)) {
      if (this.#foreignValues++ === 0)
        this.#reporter.warning(`line ${line} holds no actor state; such rows are imported as plain keys`)
      return undefined
    }
    if (value.collections !== undefined && !headsSchema.safeParse(value.collections).success)
      throw new InvalidRow('each of "value.collections" must have a generation and a length')
    if (value.files !== undefined && !supports(this.#cluster.clusterVersion, 'files'))
      throw invalidInput(
        `line ${line} has files, which need cluster version 9: finalize the upgrade with synod upgrade --confirm`,
      )
    this.#noteType(type, stateVersionOf(value))
    if (isTaggedRow(value)) untagInput([value.state, value.outbox])
    const target = await this.#targetOf(type)
    const row = target.admit(owner.key, this.#withDefaults(type, value, target)) as Json & TreeRow
    if (row !== value) checkValue(row, socketLimits.rowLevels)
    for (const request of value.outbox ?? []) {
      if (isMessage(request)) this.#pendingMessages += 1
      else this.#pendingSagas += 1
    }
    const sourceMs = typeof clockMs === 'number' ? clockMs : this.#selection.sourceUptimeMs
    if (value.timers !== undefined && sourceMs === undefined) this.#withoutClock += 1
    return { ...owner, value: carried(row, -(sourceMs ?? 0)), actor: {} }
  }

  #targetOf(type: string): Promise<TargetType> {
    return getOrCreate(this.#targets, type, () => {
      const { actor, actors = [] } = this.#selection
      const module = [actor, ...actors].find(one => one?.type === type)
      return loadTargetType(this.#cluster, type, module, this.#sources.get(type))
    })
  }

  /** A default that the target has recorded too is left out, so that an import into the source finds identical rows. */
  #withDefaults(type: string, stored: Json & TreeRow, { record, versions }: TargetType): Json & TreeRow {
    const source = this.#sources.get(type) ?? []
    const version = stateVersionOf(stored)
    if (source.length === 0) return stored
    const [shown, known] = [source, versions].map(all => shownDefaults(all, version))
    // [SC14] The source has shown no default for a field whose partner the row has.
    const paired = (source.find(entry => entry.history)?.history?.pairs ?? [])
      .filter(pair => pair.some(name => Object.hasOwn(stored.state as object, name)))
      .flat()
    // No step will read a row of the target's version, so it needs only the fields that the target declares.
    const needed = Object.entries(shown ?? {}).filter(
      ([name, value]) =>
        !valuesEqual(value, known?.[name]) &&
        (version !== record?.version || known?.[name] !== undefined) &&
        !paired.includes(name),
    )
    const row = decodeRow(stored)
    const state = withDefaults(row.state as object, row, Object.fromEntries(needed))
    return state === row.state ? stored : (encodeRow({ ...row, state: state as Json }) as Json & TreeRow)
  }

  /** Returns the counter names of the type. */
  #noteType(type: string, version: number): Set<string> {
    this.stateVersions.set(type, Math.max(version, this.stateVersions.get(type) ?? 1))
    return getOrCreate(this.#staging.counterNames, type, () => new Set())
  }

  #merge(part: ImportRecord): void {
    const earlier = this.#staging.add(part)
    if (earlier === undefined) return
    const known = earlier.actor?.counters ?? {}
    const [counter] = Object.keys(part.actor?.counters ?? {})
    const isRepeated = counter === undefined ? earlier.value !== undefined : Object.hasOwn(known, counter)
    if (isRepeated || part.actor === undefined || earlier.actor === undefined)
      throw new InvalidRow(`${describeRecord(part)} is also on line ${earlier.line}`)
    const own = counter === undefined ? part : earlier
    this.#staging.replace({ ...own, actor: { counters: { ...known, ...part.actor.counters } } })
  }

  /** Throws `Failure` if the export has no last line. */
  requireEnd(lastLine: number): void {
    if (this.#expected !== 'nothing')
      throw invalidInput(
        `the export is truncated: it stops at line ${lastLine}, without a line of the type "end"`,
      )
  }

  /** Throws `Failure` if rows are missing. */
  finish(lastLine: number): void {
    if (this.#declaredRows !== this.#rows)
      throw invalidInput(
        `line ${lastLine}: the export should have ${excerpt(this.#declaredRows)} rows, but has ${this.#rows}; if you edited it, correct "rows"`,
      )
    const { type } = this.#selection
    if (type !== undefined && !this.stateVersions.has(type))
      throw invalidInput(`the export has no actors of the type ${excerpt(type)}`)
    this.#checkCollections()
    if (this.#pendingSagas > 0)
      this.#reporter.warning(
        `the export has ${counted(this.#pendingSagas, 'pending run request')} ("outbox"), which the target starts even if the source cluster has done so since`,
      )
    if (this.#pendingMessages > 0)
      this.#reporter.warning(
        `the export has ${counted(this.#pendingMessages, 'pending message')}, which the target delivers after the import, even if the source cluster has done so since`,
      )
    if (this.#withoutClock === 0) return
    this.#reporter.warning(
      `this old export lacks the remaining time of the timers of ${counted(this.#withoutClock, 'actor')}, so they ` +
        'fire late by the total uptime of the source cluster. Export again with this release, or add --source-uptime',
    )
  }

  #checkCollections(): void {
    let unused = this.#entryRows
    for (const record of this.#staging.withEntries()) {
      const owner = ownerKeyOf(record)
      if (owner !== undefined && !listsFile(this.#staging.get(actorKeyspace, owner)?.value, record.key))
        throw invalidInput(
          `line ${record.line}: the export lacks the owner of ${describeRecord(record)}: remove the lines of that file too`,
        )
      for (const place of entryPlaces(actorRowOf(record)?.collections ?? {})) {
        if (this.#staging.entry(record.key, place) === undefined)
          throw invalidInput(
            `line ${record.line}: the export lacks entry ${place.index} of ${excerpt(place.field)} of ${describeRecord(record)}`,
          )
        unused -= 1
      }
    }
    if (unused > 0)
      this.#reporter.warning(`omitting ${counted(unused, 'row')} of cleared or deleted collections`)
  }
}

function checkShopRow(keyspace: string, key: string, value: Json): void {
  if (!isShopValue(keyspace, value))
    throw new InvalidRow(`${excerpt(value)} is not a value of the shop's keyspace ${keyspace}`)
  const reading = emptyReading(keyspace)
  readRow(reading, { key, value })
  if (reading.problems.length > 0) throw new InvalidRow(reading.problems[0])
}
