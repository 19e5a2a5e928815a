/**
 * [SC5, SC14] Reads each imported row of one actor type as the target will: with the definition of `--module`, and with the recorded one,
 * because that module may not be the deployed code.
 */
import type { Actor } from '@synod/library/data/model/actors/definition.ts'
import {
  type Fields,
  only,
  type VersionDefaults,
  without,
} from '@synod/library/data/model/actors/earlier-defaults.ts'
import { definitionDigest, historyAfter } from '@synod/library/data/model/actors/field-history.ts'
import { type InitialStateRecord, initialStateOf } from '@synod/library/data/model/actors/initial-state.ts'
import { knownNames, type Pair, withPairs } from '@synod/library/data/model/actors/pairs.ts'
import { asStarted, recordedReader, startOf } from '@synod/library/data/model/actors/recorded-type.ts'
import { holdsActor, stateOf, type TreeRow } from '@synod/library/data/model/actors/row.ts'
import { decodeRow, stateVersionOf } from '@synod/library/data/model/actors/row-encoding.ts'
import { shapeOf } from '@synod/library/data/model/actors/shapes.ts'
import { typesOf } from '@synod/library/data/model/actors/state-types.ts'
import { fieldsOfSteps, recordedSteps } from '@synod/library/data/model/actors/steps.ts'
import { UnreadableState } from '@synod/library/data/model/actors/unreadable.ts'
import { valuesEqual } from '@synod/library/data/model/values/value.ts'
import { historyIn } from '@synod/library/upgrade/recorded-defaults.ts'
import { errorMessage } from '@synod/runtime/errors'
import { invalidInput } from './input.ts'
import { InvalidRow } from './record.ts'
import type { Cluster } from './target.ts'

/** `source` is the record of the cluster that has exported the rows. Throws `Failure` if the module looks like a rename. */
export async function loadTargetType(
  cluster: Cluster,
  type: string,
  module: Actor | undefined,
  source: readonly VersionDefaults[] = [],
): Promise<TargetType> {
  const [record, versions] = [await cluster.initialState(type), await cluster.defaults(type)]
  if (module !== undefined) requireNoNewPair(module, versions)
  const deployed = record && recordedReader(type, record, versions, schemaFieldsOf(module, record, versions))
  return new TargetType(record, versions, deployed, module && asStarted(module, versions), source)
}

export class TargetType {
  /** Undefined if no process has recorded the type. */
  readonly record: InitialStateRecord | undefined
  readonly versions: readonly VersionDefaults[]
  readonly #deployed: Actor | undefined
  readonly #module: Actor | undefined
  /** Those that the source would have with the code of the target, unless the target knows both fields. */
  readonly #sourcePairs: readonly Pair[]

  constructor(
    record: InitialStateRecord | undefined,
    versions: readonly VersionDefaults[],
    deployed: Actor | undefined,
    module: Actor | undefined,
    source: readonly VersionDefaults[],
  ) {
    this.record = record
    this.versions = versions
    this.#deployed = deployed
    this.#module = module
    // The record of 0.8.0 does not show whether a type has an external schema.
    const reader = module ?? (historyIn(versions).definitions.length > 0 ? deployed : undefined)
    const { pairs } = reader ? historyAfter(source, startOf(reader, false)) : historyIn(source)
    const known = reader ? knownNames(reader) : []
    this.#sourcePairs = pairs.filter(pair => !pair.every(name => known.includes(name)))
  }

  /** Returns the row to store, which lists the pairs that a process of the target may not know (SC15). Throws `InvalidRow`. */
  admit(key: string, given: TreeRow): TreeRow {
    if (!holdsActor(given)) return given
    const row = this.#withPairs(given)
    const [module, deployed, version] = [this.#module, this.#deployed, stateVersionOf(row)]
    // The import warns of a newer row.
    if (module !== undefined && version <= (module.definition.version ?? 1))
      read(module, key, row, 'Correct the row')
    const converted = deployed && this.#afterSteps(deployed, row)
    const remedy = module
      ? 'The deployed definition differs from --module: deploy that module first, or pass the one that is deployed'
      : 'Correct the row. If the deployed code generates that default, or allows that type in schema.state, add --module'
    if (converted) read(deployed, key, converted, remedy)
    return row
  }

  #withPairs(row: TreeRow): TreeRow {
    const has = (name: string): boolean => Object.hasOwn(row.state as object, name)
    const reader = this.#deployed ?? this.#module
    const all = [
      ...(row.pairs ?? []),
      ...this.#sourcePairs.filter(([added, gone]) => has(added) !== has(gone)),
      ...((reader && withPairs(reader, row, undefined).pairs) ?? []),
    ]
    return all.length === 0
      ? row
      : { ...row, pairs: [...new Map(all.map(pair => [String(pair), pair])).values()] }
  }

  /** The results of the deployed steps are unknown, so defaults stand for them. Undefined if the record has no such steps. */
  #afterSteps(deployed: Actor, stored: TreeRow): TreeRow | undefined {
    const [version, form] = [stateVersionOf(stored), deployed.definition.version ?? 1]
    if (version === form) return stored
    const steps = recordedSteps(this.versions, version, form)
    if (version > form || this.versions.some(({ migratesTo = 0 }) => migratesTo > version)) return undefined
    const [row, changed] = [decodeRow(stored), fieldsOfSteps(steps)]
    const state = {
      ...without(row.state as Fields, changed),
      ...only(initialStateOf(deployed).fields, changed),
    }
    return { ...row, state, form }
  }
}

/** A step may throw anything. */
function read(actor: Actor, key: string, row: TreeRow, typeRemedy: string): void {
  try {
    stateOf(actor, key, row)
  } catch (error) {
    if (!(error instanceof UnreadableState))
      throw new InvalidRow(`the state cannot be read: ${errorMessage(error)}`)
    throw new InvalidRow(error.kind === 'renamed' ? error.message : `${error.problem}. ${typeRemedy}`)
  }
}

/** The record has no schemas. That of a module stands for the deployed one, unless the record shows that the two differ. */
function schemaFieldsOf(
  module: Actor | undefined,
  { latest }: InitialStateRecord,
  versions: readonly VersionDefaults[],
): readonly string[] {
  if (module === undefined) return []
  const { definitions } = historyIn(versions)
  const { declared } = startOf(module, true)
  if (definitions.length > 0 && !definitions.includes(definitionDigest(module, declared))) return []
  return typesOf(module).schemaFields.filter(name =>
    valuesEqual(shapeOf(declared.initial.fields[name]), shapeOf(latest.fields[name])),
  )
}

/** An import records no definition, so the application would give its rows defaults in place of the renamed fields. */
function requireNoNewPair(module: Actor, versions: readonly VersionDefaults[]): void {
  const recorded = new Set(historyIn(versions).pairs.map(String))
  const pair = historyAfter(versions, startOf(module, true)).pairs.find(one => !recorded.has(String(one)))
  if (pair !== undefined)
    throw invalidInput(
      `--module declares ${pair[0]} instead of ${pair[1]} for ${module.type}, which looks like a rename: deploy that module first, or pass the one that is deployed`,
    )
}
