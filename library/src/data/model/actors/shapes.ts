/** [SC9, SC16] The stored description of the fields that a definition declares, as far as its initial state shows them. */
import { hash32 } from '@synod/actors'
import { Collection } from '../../collections/model/collection.ts'
import { valuesEqual } from '../values/value.ts'
import { Counter } from './counter.ts'
import type { Actor } from './definition.ts'
import { type Shape, type Shapes, type VersionDefaults, without } from './earlier-defaults.ts'
import { hasFields, type InitialState, initialStateOf, varyingFields } from './initial-state.ts'
import { kindOf, typesOf } from './state-types.ts'
import { stepsBetween } from './steps.ts'

/** One evaluation of a definition's initial state. */
export interface Declared {
  readonly initial: InitialState
  /** Unlike `initial`, it has the optional fields and the collections. */
  readonly shapes: Shapes
  /** The top-level fields whose defaults differ between evaluations. */
  readonly varying: readonly string[]
}

/** `sample` is an earlier evaluation. Throws if the initial state cannot be stored. */
export function declaredBy(actor: Actor, sample: InitialState): Declared {
  const initial = initialStateOf(actor)
  const varying = varyingFields(initial, sample)
  const shapes = { ...shapesOf(actor.definition.state()) }
  // The keys of an object can be random too.
  for (const name of varying)
    if (!valuesEqual(shapeOf(initial.fields[name]), shapeOf(sample.fields[name]))) shapes[name] = 'unknown'
  for (const name of typesOf(actor).schemaFields) shapes[name] ??= 'undefined'
  return { initial, shapes, varying }
}

export function shapesOf(fields: object): Shapes {
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, shapeOf(value)]))
}

/** A nested name with a year or a timestamp can change with the clock, which must not make the same code a new definition. */
export function isMapKey(name: string): boolean {
  return /\d{4}/.test(name)
}

export function shapeOf(value: unknown): Shape {
  if (value instanceof Counter) return 'counter'
  if (value instanceof Collection) return 'collection'
  if (hasFields(value)) return shapesOf(without(value, Object.keys(value).filter(isMapKey)))
  return kindOf(value)
}

export function shapeIn(parent: Shape | undefined, name: string): Shape | undefined {
  return typeof parent === 'object' && Object.hasOwn(parent, name) ? parent[name] : undefined
}

/** Whether the shape says nothing about the type of the values. */
export function isOpen(shape: Shape): boolean {
  return shape === 'null' || shape === 'undefined' || shape === 'unknown'
}

/** The fields of both. A field that has become nullable keeps its type, because the stored values do. */
export function mergeShapes(earlier: Shapes, later: Shapes): Shapes {
  const merge = (before: Shape | undefined, after: Shape): Shape => {
    if (typeof after === 'string') return isOpen(after) && before && !isOpen(before) ? before : after
    return Object.fromEntries(
      Object.entries(after).map(([name, one]) => [name, merge(shapeIn(before, name), one)]),
    )
  }
  return { ...earlier, ...(merge(earlier, later) as Shapes) }
}

/** Identifies a definition by its fields. Their values do not count, because a default can be the current day. */
export function digestOf(shapes: Shapes, removed: readonly string[] = []): number {
  const lines = (own: Shapes, parent: string): string[] =>
    Object.entries(own).flatMap(([name, shape]) => {
      if (typeof shape === 'object') return [parent + name, ...lines(shape, `${parent}${name}.`)]
      // Earlier releases have not recorded optional nested fields.
      return shape === 'undefined' && parent !== '' ? [] : [`${parent}${name} ${shape}`]
    })
  return hash32(JSON.stringify([lines(shapes, '').sort(), removed.toSorted()]))
}

/**
 * The fields that stored rows may have once the steps of this definition have run. Undefined if no version up to its own is recorded.
 * An entry includes the fields of the versions before it, except those that a release has added after a rollback.
 */
export function storedShapes(actor: Actor, versions: readonly VersionDefaults[]): Shapes | undefined {
  const readable = versions.filter(({ version }) => version <= (actor.definition.version ?? 1))
  const [highest] = readable.toSorted((a, b) => b.version - a.version)
  if (highest === undefined) return undefined
  const converted = ({ version, shapes = {} }: VersionDefaults): Shapes => {
    const fields = new Map(Object.entries(shapes))
    for (const { from, to } of stepsBetween(actor, versions, version)) {
      for (const name of from) fields.delete(name)
      for (const name of to) fields.set(name, 'unknown')
    }
    return Object.fromEntries(fields)
  }
  return mergeShapes(converted(readable.at(-1) ?? highest), converted(highest))
}
