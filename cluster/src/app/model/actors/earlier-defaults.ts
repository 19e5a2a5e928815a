/**
 * [SC1 to SC3] The defaults that earlier versions of a type showed for the fields that a stored state lacks. They belong to the data
 * of one cluster, so a process uses its own copy of each definition that needs them.
 */
import type { Json } from '@synod/runtime/protocol'
import { Unavailable } from '../../../client/errors.ts'
import type { Actor } from './definition.ts'
import type { RecordedStep } from './steps.ts'

export type Fields = Readonly<Record<string, Json>>

/** What the code of one version has shown. It is stored. */
export type VersionDefaults = {
  readonly version: number
  /** The latest default of each top-level field that this version has had. */
  readonly fields: Fields
  /** The fields without a fixed default: random ones, counters and collections. */
  readonly excluded: readonly string[]
  /** The code also added its defaults to the states of earlier versions. False only if it had a `migrate` function. */
  readonly coversEarlier: boolean
  /** [SC8] The fields that are excluded because they were found to vary slowly, like the current day. */
  readonly clockFields?: readonly string[]
  /** Without `coversEarlier`: the fields whose defaults it showed for the states of earlier versions nevertheless. */
  readonly unmigrated?: readonly string[]
  /** The fields that its latest start lacked. */
  readonly retired?: readonly string[]
  /** The fields whose initial value is undefined. */
  readonly optional?: readonly string[]
  /** [MT4] The steps that any start of this version has had. */
  readonly steps?: readonly RecordedStep[]
  /** [MT5] The highest version to which a `migrate` function of this version has converted states. */
  readonly migratesTo?: number
}

export class EarlierDefaults {
  /** In the order of their last starts. */
  #versions: readonly VersionDefaults[] | undefined
  /** [FI7] The record as a query last read it, after it had seen rows of newer code. */
  latest: readonly VersionDefaults[] = []

  /** With `isNeeded` false, the type has no earlier version, so nothing waits for its record. */
  constructor(isNeeded = true) {
    if (!isNeeded) this.#versions = []
  }

  get isLoaded(): boolean {
    return this.#versions !== undefined
  }

  /** Only the first call counts, because a migration must have one result for the life of an index entry. */
  load(versions: readonly VersionDefaults[]): void {
    this.#versions ??= versions
  }

  /** The caller must copy the values. */
  versions({ type }: Actor): readonly VersionDefaults[] {
    if (this.#versions === undefined)
      throw new Unavailable(
        `the defaults of earlier versions of ${type} have not been loaded yet: retry later`,
      )
    return this.#versions
  }
}

export function only(fields: Fields, names: readonly string[]): Fields {
  return Object.fromEntries(Object.entries(fields).filter(([name]) => names.includes(name)))
}

export function without(fields: Fields, names: readonly string[]): Fields {
  return Object.fromEntries(Object.entries(fields).filter(([name]) => !names.includes(name)))
}

/** [XP16] The defaults that a row of this version has been read with, by its own code or by a later version. */
export function shownDefaults(versions: readonly VersionDefaults[], stored: number): Fields {
  let defaults: Fields = {}
  const copying: VersionDefaults[] = []
  for (const entry of versions.filter(({ version }) => version >= stored)) {
    const { version, fields, excluded, coversEarlier, unmigrated = [] } = entry
    if (version === stored || coversEarlier) defaults = { ...without(defaults, excluded), ...fields }
    else copying.push({ ...entry, fields: only(fields, unmigrated) })
  }
  // An eager migration would have stored the default of the first version that has the field.
  let added: Fields = {}
  for (const { fields, retired = [] } of copying.sort((a, b) => b.version - a.version))
    added = { ...fields, ...added, ...without(fields, retired) }
  return { ...added, ...defaults }
}

const copies = new WeakMap<object, WeakMap<Actor, Actor>>()

/** The copy of a definition for one source of data, such as the replicas of a process. */
export function withEarlierDefaults<Type extends Actor>(actor: Type, source: object): Type {
  const { version = 1, index = {} } = actor.definition
  const hasEarlierVersions = version > 1
  if (actor.isInternal || !(hasEarlierVersions || Object.keys(index).length > 0)) return actor
  const own = copies.get(source) ?? new WeakMap<Actor, Actor>()
  const copy = own.get(actor) ?? { ...actor, earlierDefaults: new EarlierDefaults(hasEarlierVersions) }
  copies.set(source, own.set(actor, copy).set(copy, copy))
  return copy as Type
}
