/**
 * [SC1 to SC3, SC9] The defaults that earlier versions of a type showed for the fields that a stored state lacks. They belong to the data
 * of one cluster, so a process uses its own copy of each definition that needs them.
 */

import { Unavailable } from '@synod/cluster/client/errors.ts'
import type { Json } from '@synod/runtime/protocol'
import type { Caller } from '../environment.ts'
import type { Actor } from './definition.ts'
import type { FieldHistory } from './field-history.ts'
import type { RecordedStep } from './steps.ts'

export type Fields = Readonly<Record<string, Json>>

/** The name of a value's type, such as `number` or `counter`, or the fields of an object. */
export type Shape = string | Shapes
export type Shapes = { readonly [name: string]: Shape }

/** What the code of one version has shown. It is stored. */
export type VersionDefaults = {
  readonly version: number
  /** [SC9] For each top-level field that this version has had, the default of the rows that lack it. */
  readonly fields: Fields
  /** [SC9] For each counter, the value of the stored actors that lack it. Only the last entry counts. */
  readonly counters?: Fields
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
  /** [SC13] The fields that rows of this version may have. */
  readonly shapes?: Shapes
  /** Of the latest definitions that have started with this version. Only 0.8.0 reads them, and would refuse any other. */
  readonly digests?: readonly number[]
  /** At most one entry has it. */
  readonly history?: FieldHistory
  /** [SC13] The fields that an earlier release has shown, although its last definition may have lacked them. */
  readonly visible?: readonly string[]
  /** [SC2] The fields that only clients have declared for the type of a member. Only the last entry counts. */
  readonly clientFields?: readonly string[]
  /** [MT5] An earlier release has run this version. It treated each version without a step as an empty step. */
  readonly impliesEmptySteps?: true
}

/** What one definition derives from the record. */
interface Loaded {
  readonly recorded: Fields
  readonly hidden: readonly string[]
  readonly varying: readonly string[]
  readonly lacking: string | undefined
  readonly history: FieldHistory
}

export class EarlierDefaults {
  /** In the order of their last starts. */
  #versions: readonly VersionDefaults[] | undefined
  /** [FI7] The record as a query last read it, after it had seen rows of newer code. */
  latest: readonly VersionDefaults[] = []

  /** [SC9] The defaults of the rows that lack a field. Undefined until `load`. */
  recorded: Fields | undefined
  /** [SC9] The values of the stored actors that lack a counter. */
  recordedCounters: Fields = {}
  /** [SC13] The fields of `removed`, and those that only other definitions declare. Undefined if there are none. */
  hidden: readonly string[] | undefined
  /** [SC9] The fields that have a default, but no fixed one. */
  varying: readonly string[] = []
  /** [SC2] Such a field that the members declare, and this definition does not. They could not read an actor that it creates. */
  lacking: string | undefined
  /** [SC14] Undefined until `load`. */
  history: FieldHistory | undefined
  isLoaded = false
  /** [SC11] In a member or a client: loads the record if the definition fits it, and otherwise throws. */
  check: ((caller: Caller) => Promise<void>) | undefined

  /** With `isNeeded` false, nothing waits for the record. */
  constructor(isNeeded = true) {
    if (isNeeded) return
    this.#versions = []
    this.isLoaded = true
  }

  /** Only the first call counts, because a migration must have one result for the life of an index entry. */
  load(versions: readonly VersionDefaults[], { recorded, hidden, varying, lacking, history }: Loaded): void {
    if (this.recorded !== undefined) return
    this.#versions = versions
    this.recorded = recorded
    this.recordedCounters = versions.at(-1)?.counters ?? {}
    if (hidden.length > 0) this.hidden = hidden
    this.varying = varying
    this.lacking = lacking
    this.history = history
    this.isLoaded = true
  }

  /** Empty until the record is loaded. */
  get loadedVersions(): readonly VersionDefaults[] {
    return this.#versions ?? []
  }

  /** The caller must copy the values. */
  versions({ type }: Actor): readonly VersionDefaults[] {
    if (this.#versions === undefined)
      throw new Unavailable(
        `the defaults of earlier versions of ${type} have not been loaded yet: retry later`,
      )
    return this.#versions
  }

  /** Like `kept`, but throws if the record is needed, and has not been loaded. */
  recordedFor(actor: Actor): Fields | undefined {
    this.versions(actor)
    return this.recorded
  }
}

/** For values that depend on the kept defaults of a definition, and so are computed again once those are loaded. */
export class DefaultsCache<Value> {
  readonly #entries = new WeakMap<Actor, { readonly recorded: Fields | undefined; readonly value: Value }>()

  get(actor: Actor): Value | undefined {
    const entry = this.#entries.get(actor)
    return entry?.recorded === actor.earlierDefaults?.recorded ? entry?.value : undefined
  }

  set(actor: Actor, value: Value): void {
    this.#entries.set(actor, { recorded: actor.earlierDefaults?.recorded, value })
  }
}

export function only(fields: Fields, names: readonly string[]): Fields {
  return Object.fromEntries(Object.entries(fields).filter(([name]) => names.includes(name)))
}

export function without(fields: Fields, names: readonly string[]): Fields {
  return Object.fromEntries(Object.entries(fields).filter(([name]) => !names.includes(name)))
}

/** The defaults that a row of this version has been read with, by its own code or by a later version. */
export function shownDefaults(versions: readonly VersionDefaults[], stored: number): Fields {
  let defaults: Fields = {}
  const copying: VersionDefaults[] = []
  for (const entry of versions.filter(({ version }) => version >= stored)) {
    const { version, excluded, coversEarlier, unmigrated = [], steps = [] } = entry
    // The row has yet to pass these steps, so the later defaults of their fields have another meaning.
    const pending = steps.filter(step => step.version > stored)
    const fields = without(
      entry.fields,
      pending.flatMap(({ from, to }) => [...from, ...to]),
    )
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

/**
 * The copy of a definition for one source of data, such as the replicas of a process. Without `mayHaveHistory`, as in a simulation,
 * a definition of version 1 does not wait for its record.
 */
export function withEarlierDefaults<Type extends Actor>(
  actor: Type,
  source: object,
  mayHaveHistory = false,
): Type {
  if (actor.isInternal) return actor
  const isNeeded = mayHaveHistory || (actor.definition.version ?? 1) > 1
  const own = copies.get(source) ?? new WeakMap<Actor, Actor>()
  const copy = own.get(actor) ?? { ...actor, earlierDefaults: new EarlierDefaults(isNeeded) }
  copies.set(source, own.set(actor, copy).set(copy, copy))
  return copy as Type
}

/** A copy of a definition that knows no record. */
export function unbound({ earlierDefaults: _, ...actor }: Actor): Actor {
  return actor
}
