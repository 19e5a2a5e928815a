/**
 * [MG16] What the deployed definitions of a type have recorded about its fields. A default shows only one of the types that its field can
 * have, so a stored value is evidence of a mistake only if the declaration of the field has changed.
 */
import type { Actor } from '../model/actors/definition.ts'
import type { Fields, Shape, Shapes } from '../model/actors/earlier-defaults.ts'
import { type History, nextVersion } from '../model/actors/misfits.ts'
import { isMapKey, isOpen, shapeIn, shapeOf, shapesOf, typeName } from '../model/actors/shapes.ts'

export class TypeHistory {
  /** The definition accepts its changes with a higher `initialStateRevision`. */
  readonly isRevised: boolean
  readonly nextRevision: number
  readonly nextVersion: number
  readonly #versions: History['versions']
  readonly #revision: number
  /** The last type of each field, including those that were removed. */
  readonly #shapes: Shapes

  constructor(actor: Actor, { versions, revision }: History) {
    this.#revision = actor.definition.initialStateRevision ?? 1
    this.#versions = versions
    this.#shapes = Object.assign({}, ...versions.map(({ shapes }) => shapes))
    this.isRevised = versions.length > 0 && this.#revision > revision
    this.nextRevision = revision + 1
    this.nextVersion = nextVersion(actor, versions)
  }

  /** Whether the last release lacks this top-level field. */
  isNew(name: string): boolean {
    const last = this.#versions.at(-1)
    if (last === undefined || last.optional?.includes(name)) return false
    return last.retired?.includes(name) || shapeIn(last.shapes, name) === undefined
  }

  /** Whether the record has the parent of this field, but no default for the field. */
  isNewNested(path: readonly string[]): boolean {
    const [parent, own = 'undefined'] = [
      shapeAt(this.#shapes, path.slice(0, -1)),
      shapeAt(this.#shapes, path),
    ]
    return (
      !this.isRevised && typeof parent === 'object' && own === 'undefined' && !path.slice(1).some(isMapKey)
    )
  }

  /** Whether this field has had a default that was not null. */
  hadValue(name: string): boolean {
    return !isOpen(shapeIn(this.#shapes, name) ?? 'null')
  }

  /** Whether a row of this version was stored while the field had no default with the type of `initial`. */
  isRedeclared(path: readonly string[], initial: unknown, version: number): boolean {
    // A new revision accepts a changed default, but says nothing about the values of a field that the last release lacks.
    if (this.#versions.length === 0 || (this.isRevised && !this.isNew(path[0] ?? ''))) return false
    if (!hasType(this.#shapes, path, initial)) return true
    // The records of versions have no revision, so any revision may have accepted the change.
    const earlier = this.#versions.find(entry => entry.version === version)?.shapes
    return this.#revision === 1 && shapeAt(earlier, path) !== undefined && !hasType(earlier, path, initial)
  }

  /** Whether a migration may have moved this value from another field of `stored`, whose default had the type of `initial` too. */
  isRenamed(
    [field = '', ...rest]: readonly string[],
    value: unknown,
    initial: unknown,
    stored: Fields,
  ): boolean {
    const matches = (path: readonly string[]): boolean =>
      hasType(this.#shapes, path, initial) && hasType(shapesOf(stored), path, value)
    return !Object.hasOwn(stored, field) && Object.keys(this.#shapes).some(name => matches([name, ...rest]))
  }

  /** Whether a revision has accepted that this field has no fixed value (SC5). */
  acceptsVarying(name: string): boolean {
    return this.isRevised || (this.#revision > 1 && !this.isNew(name))
  }
}

function shapeAt(shapes: Shapes | undefined, path: readonly string[]): Shape | undefined {
  return path.reduce<Shape | undefined>(shapeIn, shapes)
}

function hasType(shapes: Shapes | undefined, path: readonly string[], value: unknown): boolean {
  return typeName(shapeAt(shapes, path) ?? 'undefined') === typeName(shapeOf(value))
}
