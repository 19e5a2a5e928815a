/** [SC2, SC9, SC13] How a start changes the record of its type, and how the record changes what a definition reads. */
import type { Json } from '@synod/runtime/protocol'
import { historyIn } from '../../../upgrade/recorded-defaults.ts'
import { collectionsOf } from '../../collections/model/fields.ts'
import { pathOf } from '../indexes/field-values.ts'
import { declaredIndex } from '../indexes/markers.ts'
import { copyValue } from '../values/value.ts'
import type { Actor } from './definition.ts'
import { type Fields, type Shape, type VersionDefaults, without } from './earlier-defaults.ts'
import { historyAfter, maxDigests, type Start } from './field-history.ts'
import { clockFieldsOf, hasFields, initialStateOf } from './initial-state.ts'
import { knowsField } from './schema.ts'
import { digestOf, isMapKey, isOpen, mergeShapes, shapeIn, storedShapes } from './shapes.ts'
import { kindOf, schemaMismatchesIn, typesOf } from './state-types.ts'
import { fieldsOfSteps, recordOfSteps, stepsBetween } from './steps.ts'

/** The recorded defaults of these declared fields, and of the removed ones, which a later step may read. */
function recordedDefaults(actor: Actor, versions: readonly VersionDefaults[], declared: Fields): Fields {
  let recorded: Fields = {}
  for (const { version, fields, excluded } of versions) {
    // A default from the other side of a step has another meaning.
    const converted = fieldsOfSteps(stepsBetween(actor, versions, version))
    const varying = excluded.filter(name => !converted.includes(name))
    recorded = { ...without(recorded, varying), ...without(fields, converted) }
  }
  const stored = storedShapes(actor, versions)
  const kept = Object.entries(recorded).flatMap(([name, value]): [string, Json][] => {
    if (!Object.hasOwn(declared, name)) return actor.definition.removed?.includes(name) ? [[name, value]] : []
    const adapted = adapt(value, declared[name] as Json, shapeIn(stored, name))
    if (!typesOf(actor).schemaFields.includes(name)) return [[name, adapted]]
    const isReadable = (one: Json): boolean =>
      schemaMismatchesIn(actor, copyValue({ ...declared, [name]: one }) as object).every(
        ({ path }) => path[0] !== name,
      )
    return [value, adapted]
      .filter(isReadable)
      .slice(0, 1)
      .map(one => [name, one])
  })
  return Object.fromEntries(kept)
}

/**
 * No row has stored a recorded default, so its type can change freely: the parts of another type, and new nested fields, come from the
 * current default. `stored` shows whether an earlier start has already accepted a null in a field of another type.
 */
function adapt(recorded: Json, current: Json, stored: Shape | undefined): Json {
  if (hasFields(recorded) && hasFields(current)) {
    const parts = Object.entries(current).flatMap(([name, part]) => {
      if (Object.hasOwn(recorded, name))
        return [[name, adapt(recorded[name] as Json, part, shapeIn(stored, name))]]
      return isMapKey(name) || stored === 'unknown' || shapeIn(stored, name) !== undefined
        ? []
        : [[name, part]]
    })
    return { ...recorded, ...Object.fromEntries(parts) }
  }
  const isKept =
    current === null ||
    kindOf(recorded) === kindOf(current) ||
    (recorded === null && !isOpen(stored ?? 'null'))
  return isKept ? recorded : current
}

/** The recorded fields that this definition does not name. */
function foreignFields(actor: Actor, versions: readonly VersionDefaults[], initial: Fields): string[] {
  const { state, schema, index = {} } = actor.definition
  const named = [
    ...Object.keys(state()),
    ...Object.keys(index).flatMap(
      name => declaredIndex(actor, name).fields?.map(one => pathOf(one)[0]) ?? [],
    ),
    ...versions.flatMap(({ visible = [] }) => visible),
    ...(versions.at(-1)?.clientFields ?? []),
  ]
  return Object.keys(storedShapes(actor, versions) ?? {}).filter(
    name => !named.includes(name) && !knowsField(schema?.state, initial, [name]),
  )
}

/** Gives the copy of a definition the record of its type. */
export function loadVersions(actor: Actor, versions: readonly VersionDefaults[]): void {
  const { fields } = initialStateOf(actor)
  // Its library selects the columns.
  const foreign = actor.hasExternalSchema ? [] : foreignFields(actor, versions, fields)
  const hidden = [...new Set([...(actor.definition.removed ?? []), ...foreign])]
  const recorded = without(recordedDefaults(actor, versions, fields), hidden)
  const { excluded = [], clockFields = [] } =
    versions.find(entry => entry.version === (actor.definition.version ?? 1)) ?? {}
  const varying = excluded.filter(name => Object.hasOwn(fields, name) && !clockFields.includes(name))
  const history = historyIn(versions)
  const { shapes } = history.starts.find(({ version }) => version === (actor.definition.version ?? 1)) ?? {}
  const lacking = excluded.find(
    name =>
      !typesOf(actor).names.includes(name) &&
      !['counter', 'collection', 'undefined'].includes((shapeIn(shapes, name) as string) ?? 'undefined'),
  )
  const names = [...new Set([...history.names, ...typesOf(actor).names, ...hidden])]
  actor.earlierDefaults?.load(versions, {
    recorded,
    hidden,
    varying,
    lacking,
    history: { ...history, names },
  })
}

/** The versions once this definition has started, as its process reads them. */
export function withDefinition(
  versions: readonly VersionDefaults[],
  start: Start,
): readonly VersionDefaults[] {
  const { version = 1 } = start.actor.definition
  const entry = { ...entryOf(versions, start), history: historyAfter(versions, start) }
  return [
    ...versions.filter(other => other.version !== version).map(({ history: _, ...other }) => other),
    entry,
  ]
}

/**
 * [SC2] The versions to store. A client stores its own fields in each actor that it writes, so it adds them to the version that started
 * last. It adds no version and no step, because it may run code that is never released, and it never replaces a field.
 */
export function versionsToRecord(
  versions: readonly VersionDefaults[],
  start: Start,
): readonly VersionDefaults[] {
  const [all, last] = [withDefinition(versions, start), versions.at(-1)]
  const own = all.at(-1)
  if (!start.isClient || last === undefined || own?.history === undefined) return all
  const { names, pairs } = historyIn(versions)
  // The fields of a version that no member has must still be new when a member declares them.
  const isAhead = versions.every(({ version }) => version < own.version)
  const added = isAhead ? [] : Object.keys(start.declared.shapes).filter(name => !names.includes(name))
  const merged = own.version === last.version && {
    ...own,
    fields: without({ ...own.fields, ...last.fields }, own.excluded),
    shapes: { ...own.shapes, ...last.shapes },
  }
  const entry = {
    ...last,
    ...merged,
    clientFields: [...(last.clientFields ?? []), ...added],
    history: isAhead ? { ...own.history, names, pairs } : own.history,
  }
  return [...versions.slice(0, -1).map(({ history: _, ...other }) => other), entry]
}

function entryOf(versions: readonly VersionDefaults[], { actor, declared }: Start): VersionDefaults {
  const { version = 1, removed, alwaysStore = true } = actor.definition
  const { initial, varying, shapes } = declared
  const known = versions.find(entry => entry.version === version)
  const retained = recordedDefaults(actor, versions, initial.fields)
  const clockFields = clockFieldsOf(versions, initial.fields, varying)
  const unfixed = [...varying, ...clockFields].filter(name => !Object.hasOwn(retained, name))
  // [SC2] A field stays when a definition lacks it, because that may be the previous release during a deployment.
  const earlier = known?.excluded.filter(name => !Object.hasOwn(initial.fields, name)) ?? []
  const excluded = [
    ...new Set([...unfixed, ...Object.keys(initial.counters), ...collectionsOf(actor), ...earlier]),
  ].sort()
  const fields = without({ ...known?.fields, ...initial.fields, ...retained }, excluded)
  const optional = Object.keys(shapes).filter(name => shapes[name] === 'undefined')
  const clientFields = versions.at(-1)?.clientFields?.filter(name => !Object.hasOwn(shapes, name))
  const recordedCounters = versions.at(-1)?.counters
  // Without `alwaysStore`, a new actor can lack a counter too, and must get the current default.
  const counters = { ...recordedCounters, ...initial.counters, ...(alwaysStore && recordedCounters) }
  const {
    unmigrated: _,
    counters: _counters,
    digests = [],
    ...others
  }: Partial<VersionDefaults> = known ?? {}
  return {
    ...others,
    version,
    fields,
    ...(Object.keys(counters).length > 0 && { counters }),
    excluded,
    coversEarlier: true,
    clockFields,
    retired: Object.keys(without(fields, Object.keys(initial.fields))).sort(),
    ...((optional.length > 0 || known?.optional) && { optional }),
    ...(clientFields && { clientFields }),
    ...recordOfSteps(actor, known),
    shapes: mergeShapes(storedShapes(actor, versions) ?? {}, shapes),
    digests: [...new Set([...digests, digestOf(shapes, removed)])].slice(-maxDigests),
  }
}
