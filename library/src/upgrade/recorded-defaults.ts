/** Completes the record of a type's versions with what earlier releases have stored in another form. */
import {
  type Fields,
  only,
  type Shapes,
  type VersionDefaults,
  without,
} from '../data/model/actors/earlier-defaults.ts'
import type { FieldHistory } from '../data/model/actors/field-history.ts'
import { type InitialStateRecord, isBlank } from '../data/model/actors/initial-state.ts'
import { mergeShapes, shapesOf } from '../data/model/actors/shapes.ts'
import { valuesEqual } from '../data/model/values/value.ts'

/** Only 0.6.0 reads these lists, for its warnings. */
type StoredVersion = VersionDefaults & { readonly added?: unknown; readonly dropped?: unknown }

/** `current` has the defaults of the reader's own definition. */
export function completeVersions(
  versions: readonly VersionDefaults[],
  initialState: InitialStateRecord | null,
  current: Fields = {},
): VersionDefaults[] {
  const all: readonly StoredVersion[] = initialState
    ? withInitialState(versions, initialState, current)
    : versions
  return all.map(({ added: _added, dropped: _dropped, ...entry }) => ({
    // [SC8] 0.6.0 found defaults such as the current day with a shifted clock, and did not list them apart from the random ones.
    clockFields: entry.excluded,
    // [MT5] It recorded only whether the code had `migrate`, and 0.5.0 not even that.
    ...(!entry.coversEarlier && { migratesTo: entry.version }),
    ...withShapes(entry, initialState),
  }))
}

/** [SC14] The recorded history, with what 0.8.0 has recorded instead. That release may also have started since, after a rollback. */
export function historyIn(versions: readonly VersionDefaults[]): FieldHistory {
  const recorded = versions.flatMap(({ shapes = {}, steps = [] }) => [
    ...Object.keys(shapes),
    ...steps.flatMap(({ from, to }) => [...from, ...to]),
  ])
  const history = versions.find(entry => entry.history !== undefined)?.history ?? {
    names: [],
    pairs: [],
    starts: versions.map(({ version, shapes = {}, retired = [], optional = [] }) => ({
      version,
      shapes: {
        ...without(shapes, retired),
        ...Object.fromEntries(optional.map(name => [name, 'undefined'])),
      } as Shapes,
    })),
    definitions: [],
    samples: [],
  }
  return { ...history, names: [...new Set([...history.names, ...recorded])] }
}

/**
 * Describes the fields that 0.7.0 and earlier releases have recorded. 0.7.0 keeps the properties
 * that it does not know, and always writes `unmigrated`, so that property also shows a start after a rollback to it.
 */
function withShapes(entry: VersionDefaults, initialState: InitialStateRecord | null): VersionDefaults {
  const { fields, excluded, retired = [], optional = [], shapes, unmigrated } = entry
  if (shapes !== undefined && unmigrated === undefined) return entry
  const absent = Object.fromEntries(optional.map(name => [name, 'undefined']))
  const samples = initialState?.version === entry.version ? initialState.latest : undefined
  const unknown = excluded.map(name => [
    name,
    Object.hasOwn(samples?.counters ?? {}, name) ? 'counter' : 'unknown',
  ])
  const recorded = shapesOf({ ...only(samples?.fields ?? {}, excluded), ...fields })
  return {
    ...entry,
    shapes: mergeShapes(shapes ?? {}, { ...absent, ...Object.fromEntries(unknown), ...recorded }),
    ...(samples && { counters: { ...entry.counters, ...samples.counters } }),
    // [SC13] Its programs may use such a field as an optional one.
    visible: [...retired, ...excluded],
    ...(shapes === undefined && { impliesEmptySteps: true }),
  }
}

/**
 * [SC4] 0.5.0 recorded only the initial state of the latest version. That has one sample of each default, which is used only if
 * it cannot be random: if it is blank, or the same in `current`.
 */
function withInitialState(
  versions: readonly VersionDefaults[],
  { version, latest }: InitialStateRecord,
  current: Fields,
): readonly VersionDefaults[] {
  const fixed = Object.entries(latest.fields).filter(
    ([name, value]) => isBlank(value) || valuesEqual(value, current[name]),
  )
  const known = versions.find(entry => entry.version === version)
  const { excluded = Object.keys(latest.counters), coversEarlier = false } = known ?? {}
  const fields = { ...without(Object.fromEntries(fixed), excluded), ...known?.fields }
  const entry = { ...known, version, fields, excluded, coversEarlier }
  return known === undefined ? [...versions, entry] : versions.with(versions.indexOf(known), entry)
}
