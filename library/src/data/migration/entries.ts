/** [MG2] Validates the entries of collections against their schemas. */
import { errorMessage } from '@synod/runtime/errors'
import type { Json } from '@synod/runtime/protocol'
import { type EntryName, type EntryRow, type Heads, headIn } from '../collections/model/format.ts'
import type { Actor } from '../model/actors/definition.ts'
import { keyspace, rowKey } from '../model/actors/keys.ts'
import type { Row } from '../model/actors/row.ts'
import { checked } from '../model/actors/schema.ts'
import { decodeRecord } from '../model/values/tags.ts'
import { copyValue } from '../model/values/value.ts'
import type { Problems } from './problems.ts'
import type { Scanner } from './scanner.ts'

/** Each of their rows can have 1 MiB. */
const maxActorsPerRead = 32

export class EntryCheck {
  readonly #scanner: Scanner
  readonly #problems: Problems
  /** By the row of their actor: the stored rows with invalid entries. */
  readonly #suspects = new Map<string, { readonly name: EntryName; readonly violations: string[] }[]>()

  constructor(scanner: Scanner, problems: Problems) {
    this.#scanner = scanner
    this.#problems = problems
  }

  /** For entries that a migration would create. */
  checkNew(actor: Actor, name: EntryName, value: Json): void {
    this.#report(name, violationsIn(actor, name, value))
  }

  /** The entries may be garbage, which only the row of their actor shows. Call `flush` afterwards. */
  checkStored(actor: Actor, name: EntryName, value: Json): Promise<void> | undefined {
    const violations = violationsIn(actor, name, value)
    if (violations.length === 0) return undefined
    const row = rowKey(name.type, name.key)
    this.#suspects.set(row, [...(this.#suspects.get(row) ?? []), { name, violations }])
    return this.#suspects.size < maxActorsPerRead ? undefined : this.flush()
  }

  async flush(): Promise<void> {
    const suspects = [...this.#suspects]
    this.#suspects.clear()
    const heads = await Promise.all(suspects.map(([row]) => this.#headsOf(row)))
    for (const [at, [, rows]] of suspects.entries()) {
      for (const { name, violations } of rows)
        if (headIn(heads[at], name.collection)?.generation === name.generation) this.#report(name, violations)
    }
  }

  async #headsOf(key: string): Promise<Heads | undefined> {
    const { call, lists } = this.#scanner
    const [found] = await call(caller => lists.store.readRows([{ keyspace, key }], caller))
    return (found?.value as Row | null | undefined)?.collections
  }

  #report({ type, key, collection: name }: EntryName, violations: readonly string[]): void {
    for (const message of violations) this.#problems.add({ kind: 'entry', type, name }, [key], message)
  }
}

function violationsIn({ definition }: Actor, { collection, index }: EntryName, value: Json): string[] {
  const schemas = definition.schema?.entries ?? {}
  if (!Object.hasOwn(schemas, collection)) return []
  const { entries = [] } = decodeRecord<Partial<EntryRow> | null>(value) ?? {}
  return entries.flatMap((entry, offset): string[] => {
    try {
      // A local replica responds with its own objects.
      checked(schemas[collection], copyValue(entry), `entry ${index + offset} of ${collection}`)
      return []
    } catch (error) {
      return [errorMessage(error)]
    }
  })
}
