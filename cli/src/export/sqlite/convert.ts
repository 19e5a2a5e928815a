/** Fills a SQLite database with the rows of an export, in one pass. */

import { salvageWarnings } from '@synod/cluster/backup/format.ts'
import type { GroupStates } from '@synod/cluster/backup/group-states.ts'
import { listed } from '@synod/cluster/text/format.ts'
import type { EntryName } from '@synod/library/data/collections/model/format.ts'
import { type FileState, fileType } from '@synod/library/data/files/model/format.ts'
import { isApplicationType } from '@synod/library/data/inspection/summary.ts'
import type { Actor } from '@synod/library/data/model/actors/definition.ts'
import type { VersionDefaults } from '@synod/library/data/model/actors/earlier-defaults.ts'
import { type InitialStateRecord, initialStateKey } from '@synod/library/data/model/actors/initial-state.ts'
import { keyspace as actorKeyspace, rowKey } from '@synod/library/data/model/actors/keys.ts'
import { asStarted } from '@synod/library/data/model/actors/recorded-type.ts'
import { type Row, treeIn } from '@synod/library/data/model/actors/row.ts'
import { decodeRecord } from '@synod/library/data/model/values/tags.ts'
import { getOrCreate } from '@synod/runtime/lookup'
import type { Database } from 'better-sqlite3'
import { recordedDefaults } from '../defaults.ts'
import {
  type ExportOptions,
  type ExportSummary,
  exportLines,
  type Header,
  isApplication,
  type RowLine,
} from '../ndjson.ts'
import { rowsUnder, valueIn } from '../rows.ts'
import { ActorTables } from './actor-tables.ts'
import type { Table } from './table.ts'
import { Tables } from './tables.ts'
import { fieldsOf } from './values.ts'

export interface ConvertOptions extends ExportOptions {
  /** The definitions that migrate states. */
  readonly actors?: readonly Actor[] | undefined
  readonly skipsUnreadable?: boolean | undefined
  /** Is called regularly, and may throw if the disk is nearly full. */
  readonly pause?: () => Promise<void>
}

const rowsPerPause = 64

/** The header of the result has the warnings that concern the tables. Throws `Failure`. */
export async function convert(
  copies: GroupStates,
  database: Database,
  options: ConvertOptions,
): Promise<ExportSummary> {
  const lines = exportLines(copies, options)
  const header = (await lines.next()).value as Header
  const converter = new Converter(
    copies,
    new Tables(database, options.skipsUnreadable ?? false),
    options.actors,
  )
  for (const keyspace of header.keyspaces) converter.declare(keyspace)
  let rows = 0
  for await (const line of lines) {
    if (line.type !== 'row') continue
    converter.add(line)
    if (++rows % rowsPerPause === 0) await options.pause?.()
  }
  // The other warnings of the header concern an import.
  const warnings = [...new Set([...(options.warnings ?? []), ...salvageWarnings(copies.begin)])]
  if (header.omitted?.unfinishedErasures)
    warnings.push('the tables have rows of tenants whose erasure is unfinished')
  return { header: { ...header, warnings: [...warnings, ...converter.finish()] }, rows }
}

class Converter {
  readonly #copies: GroupStates
  readonly #tables: Tables
  readonly #actors: ReadonlyMap<string, Actor> | undefined
  readonly #defaults: ReadonlyMap<string, readonly VersionDefaults[]>
  readonly #records = new Map<string, InitialStateRecord>()
  readonly #types = new Map<string, ActorTables>()
  readonly #keyspaces = new Map<string, Table>()
  /** The entries of a collection are adjacent, so their actor is read once. */
  #owner: { readonly key: string; readonly value: unknown } | undefined

  constructor(copies: GroupStates, tables: Tables, actors: readonly Actor[] | undefined) {
    this.#copies = copies
    this.#tables = tables
    this.#defaults = new Map(Object.entries(recordedDefaults(copies, actors)))
    this.#actors =
      actors &&
      new Map(actors.map(actor => [actor.type, asStarted(actor, this.#defaults.get(actor.type) ?? [])]))
  }

  /** Creates the tables that must exist even without rows. Call it before the first `add`. */
  declare(keyspace: string): void {
    if (keyspace !== actorKeyspace || !isApplication(this.#copies)) {
      this.#keyspace(keyspace)
      return
    }
    for (const [type, value] of rowsUnder(this.#copies, keyspace, initialStateKey(''))) {
      const record = decodeRecord<InitialStateRecord | null>(value)
      if (isApplicationType(type) && record !== null) this.#records.set(type, record)
    }
    for (const type of [...(this.#actors?.keys() ?? []), ...this.#records.keys()]) this.#type(type)
  }

  add({ keyspace, key, actor, value }: RowLine): void {
    if (actor?.owner !== undefined) {
      // The contents would only make each copy slow.
      if (actor.collection !== undefined) return
      const { file } = treeIn(value as unknown as Row) as FileState
      const { type: ownerType, key: ownerKey } = actor.owner
      this.#keyspace(fileType).put(actor.key, undefined, { ...file, ownerType, ownerKey })
    } else if (actor === undefined || !(this.#types.has(actor.type) || isApplicationType(actor.type)))
      this.#keyspace(keyspace).put(key, undefined, fieldsOf(value))
    else if (actor.counter !== undefined) this.#type(actor.type).addCounter(actor.key, actor.counter, value)
    else if (actor.collection === undefined) this.#type(actor.type).addState(actor.key, value)
    else
      this.#type(actor.type).addEntries(
        actor as EntryName,
        value,
        this.#ownerRow(rowKey(actor.type, actor.key)),
      )
  }

  /** Returns the warnings. */
  finish(): string[] {
    const unknown = [...this.#types.keys()].filter(type => this.#actors?.has(type) === false).sort()
    return [
      ...(unknown.length === 0
        ? []
        : [`the module does not export ${listed(unknown)}, whose states are not migrated`]),
      ...[...this.#types.values()].flatMap(type => type.finish()),
      ...this.#tables.finish(),
    ]
  }

  #ownerRow(key: string): unknown {
    if (this.#owner?.key !== key) this.#owner = { key, value: valueIn(this.#copies, actorKeyspace, key) }
    return this.#owner.value
  }

  #type(type: string): ActorTables {
    const tables =
      this.#types.get(type) ??
      new ActorTables(this.#tables, {
        type,
        actor: this.#actors?.get(type),
        record: this.#records.get(type),
        versions: this.#defaults.get(type) ?? [],
      })
    this.#types.set(type, tables)
    return tables
  }

  #keyspace(name: string): Table {
    return getOrCreate(this.#keyspaces, name, () => this.#tables.create(name, 'keyspace'))
  }
}
