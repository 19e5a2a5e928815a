/**
 * Finds the breaking changes between two sets of exports. The compiler's assignability check cannot do this: it accepts
 * a removed optional property and a narrowed method parameter, and rejects two copies of one conditional type.
 *
 * No name may disappear, inputs may only widen, and outputs may only narrow. README.md lists what counts as an addition.
 */
import { type Direction, opposite, outputsOf, propertyDirection } from './direction.ts'
import type { Call, Export, Exports, External, ObjectShape, Shape, Tuple } from './shape.ts'
import {
  closest,
  describe,
  isNewVariant,
  isRemovedVariant,
  isSameVariant,
  membersOf,
  stringLiteralOf,
} from './variants.ts'

/** The path to a breaking change and its description, or `undefined` if the types are compatible. */
type Break = string | undefined

/** Returns the first breaking change of each export that has one. */
export function breakingChanges(released: Exports, current: Exports): Record<string, string> {
  const supported = new Comparer(outputsOf(supportedExports(released)), 'supported')
  const internal = new Comparer(outputsOf(released), 'internal')
  const changes: Record<string, string> = {}
  for (const [name, old] of released) {
    const found = compareExport(isInternal(name) ? internal : supported, old, current.get(name))
    if (found !== undefined) changes[name] = found.trim()
  }
  return changes
}

/**
 * Returns the first change of each supported export that breaks a wrapper or a mock: a value of the released type is no
 * longer assignable to the current type of the same name. Removed exports are left to `breakingChanges`.
 */
export function brokenImplementations(released: Exports, current: Exports): Record<string, string> {
  const supported = supportedExports(released)
  const comparer = new ImplementationComparer(supported)
  const changes: Record<string, string> = {}
  for (const [name, old] of supported) {
    // The manual has promised since their first release that these types may gain members.
    if (name.startsWith('synod/strict ')) continue
    const { type, value } = current.get(name) ?? {}
    const found =
      (old.type && type && comparer.compare(old.type, type, 'input')) ??
      (old.value && value && comparer.compare(widened(old.value), widened(value), 'output'))
    if (found !== undefined) changes[name] = found.trim()
  }
  return changes
}

function isInternal(name: string): boolean {
  return name.startsWith('@synod/')
}

function supportedExports(exports: Exports): Exports {
  return new Map([...exports].filter(([name]) => !isInternal(name)))
}

function compareExport(comparer: Comparer, old: Export, now: Export | undefined): Break {
  if (now === undefined) return 'was removed'
  if (old.value !== undefined) {
    if (now.value === undefined) return 'is no longer a value'
    const found = comparer.compare(widened(old.value), widened(now.value), 'output')
    if (found !== undefined) return found
  }
  if (old.type === undefined) return undefined
  if (now.type === undefined) return 'is no longer a type'
  // A type has no direction of its own. The functions that use it check the direction that matters.
  return comparer.compare(old.type, now.type, 'input') && comparer.compare(old.type, now.type, 'output')
}

/** The value of a constant, such as a limit or a message, can change. A constant list of names is an enumeration. */
function widened(shape: Shape): Shape {
  if (shape.kind === 'primitive') return { kind: 'primitive', text: shape.base ?? shape.text }
  if (shape.kind !== 'tuple' || !shape.elements.every(stringLiteralOf)) return shape
  return {
    kind: 'external',
    name: 'ReadonlyArray',
    typeArguments: [{ kind: 'union', members: shape.elements }],
  }
}

const supertypes: Readonly<Record<string, readonly string[]>> = {
  Array: ['ReadonlyArray', 'Iterable'],
  ReadonlyArray: ['Iterable'],
  Map: ['ReadonlyMap'],
  Set: ['ReadonlySet', 'Iterable'],
  ReadonlySet: ['Iterable'],
  Promise: ['PromiseLike'],
  Buffer: ['Uint8Array'],
}

class Comparer {
  /** The IDs of the interfaces that the library implements, such as `Context`. */
  readonly #provided: ReadonlySet<number>
  /** Inputs that can gain required properties, because the library creates them: the state of an actor, for example. */
  readonly #extensible: ReadonlySet<Shape>
  readonly #ids = new Map<Shape, number>()
  readonly #results = new Map<string, Break>()
  /** The keys of the compatible pairs in `#results`, in the order in which their comparisons started. */
  readonly #assumed: string[] = []

  constructor(outputs: ReadonlySet<Shape>, scope: 'supported' | 'internal') {
    this.#provided = new Set(
      [...outputs].flatMap(shape => (shape.kind === 'object' ? (shape.interfaceId ?? []) : [])),
    )
    this.#extensible = scope === 'internal' ? outputs : new Set()
  }

  compare(old: Shape, now: Shape, direction: Direction): Break {
    const key = `${this.#idOf(old)} ${this.#idOf(now)} ${direction}`
    if (this.#results.has(key)) return this.#results.get(key)
    // A cycle ends at a pair that is assumed to be compatible. If it is not, the results that relied on it are dropped.
    const position = this.#assumed.push(key) - 1
    this.#results.set(key, undefined)
    const found = this.#shapes(old, now, direction)
    if (found === undefined) return undefined
    for (const dependent of this.#assumed.splice(position)) this.#results.delete(dependent)
    this.#results.set(key, found)
    return found
  }

  #idOf(shape: Shape): number {
    const id = this.#ids.get(shape) ?? this.#ids.size
    this.#ids.set(shape, id)
    return id
  }

  #shapes(old: Shape, now: Shape, direction: Direction): Break {
    const [source, target] = flow(old, now, direction)
    if (isPrimitive(target, 'unknown', 'any')) return undefined
    if (old.kind === 'generic' && now.kind === 'generic') {
      // As an output, it is the program's own type argument.
      return direction === 'output' ? undefined : this.compare(old.constraint, now.constraint, direction)
    }
    if (now.kind === 'generic' && !membersOf(old).some(({ kind }) => kind === 'generic'))
      return this.compare(old, now.constraint, direction)
    if (old.kind === 'generic' && !old.isParameter && now.kind !== 'union')
      return this.compare(old.constraint, now, direction)
    if (old.kind === 'union' || now.kind === 'union') return this.#unions(old, now, direction)
    if (old.kind === 'object' && now.kind === 'object') return this.#objects(old, now, direction)
    if (old.kind === 'tuple' && now.kind === 'tuple') return this.#tuples(old, now, direction)
    if (old.kind === 'external' && now.kind === 'external') return this.#externals(old, now, direction)
    if (
      direction === 'output' &&
      old.kind === 'external' &&
      old.name === 'ReadonlyArray' &&
      now.kind === 'object'
    ) {
      // An array that has gained properties.
      const element = now.properties.has('flatMap') ? now.properties.get('[number]') : undefined
      if (element !== undefined) return this.#pairwise(old.typeArguments, [element.shape], direction)
    }
    const fits =
      source.kind === 'primitive'
        ? isPrimitive(target, source.text, source.base)
        : source.kind !== 'generic' && isPrimitive(target, 'object')
    return fits ? undefined : changed(old, now)
  }

  #unions(old: Shape, now: Shape, direction: Direction): Break {
    const [sources, targets] = flow(membersOf(old), membersOf(now), direction)
    for (const source of sources) {
      if (direction === 'output' && isNewVariant(source, targets)) continue
      const against = (target: Shape): Break => this.compare(...flow(source, target, direction), direction)
      const similar = targets.filter(target => isSameVariant(source, target))
      const wider = targets.filter(({ kind }) => kind === 'primitive' || kind === 'generic')
      if ([...similar, ...wider].some(target => against(target) === undefined)) continue
      const verb = direction === 'input' ? 'no longer accepts' : 'can now be'
      return deepest(closest(source, similar).map(against)) ?? ` ${verb} ${describe(source)}`
    }
    if (direction === 'input') return undefined
    const removed = targets.find(member => isRemovedVariant(member, sources))
    return removed && ` can no longer be ${describe(removed)}`
  }

  #objects(old: ObjectShape, now: ObjectShape, given: Direction): Break {
    const isProvided = old.interfaceId !== undefined && this.#provided.has(old.interfaceId)
    const direction = old.isOpaque || isProvided ? 'output' : given
    for (const [name, before] of old.properties) {
      const after = now.properties.get(name)
      if (after === undefined) return `.${name} was removed`
      const [source, target] = flow(before, after, direction)
      if (source.isOptional && !target.isOptional)
        return `.${name} became ${after.isOptional ? 'optional' : 'required'}`
      const found = this.compare(before.shape, after.shape, propertyDirection(old, name, direction))
      if (found !== undefined) return `.${name}${found}`
    }
    return (
      (this.isCreatedByPrograms(old, now, direction) ? newRequirement(old, now) : undefined) ??
      this.overloads(old.calls, now.calls, direction) ??
      this.overloads(old.constructors, now.constructors, direction)
    )
  }

  protected isCreatedByPrograms(old: ObjectShape, _now: ObjectShape, direction: Direction): boolean {
    return direction === 'input' && !this.#extensible.has(old)
  }

  protected overloads(old: readonly Call[], now: readonly Call[], direction: Direction): Break {
    for (const before of old) {
      const found = now.map(after => this.call(before, after, direction))
      if (!found.includes(undefined)) return deepest(found) ?? ' is no longer callable'
    }
    return undefined
  }

  protected call(old: Call, now: Call, direction: Direction): Break {
    const [before, after] = [old.parameters, now.parameters]
    if (direction === 'output' && after.minLength > before.minLength)
      return `(argument ${after.minLength}) became required`
    if (before.hasRest && !after.hasRest) return '(rest arguments) were removed'
    for (const [i, parameter] of before.elements.entries()) {
      const successor = after.elements[i] ?? (after.hasRest ? after.elements.at(-1) : undefined)
      const found =
        successor === undefined
          ? ' was removed'
          : this.parameter(parameter, successor, opposite(direction), now)
      if (found !== undefined) return `(argument ${i + 1})${found}`
    }
    const [, expected] = flow(old.result, now.result, direction)
    const found = isPrimitive(expected, 'void') ? undefined : this.compare(old.result, now.result, direction)
    return found && `(result)${found}`
  }

  protected parameter(old: Shape, now: Shape, direction: Direction, _owner: Call): Break {
    return this.compare(old, now, direction)
  }

  #tuples(old: Tuple, now: Tuple, direction: Direction): Break {
    const [source, target] = flow(old, now, direction)
    const fits =
      source.minLength >= target.minLength &&
      now.elements.length >= old.elements.length &&
      old.hasRest === now.hasRest
    return fits ? this.#pairwise(old.elements, now.elements, direction) : ' changed its length'
  }

  #externals(old: External, now: External, direction: Direction): Break {
    const [source, target] = flow(old, now, direction)
    const fits = source.name === target.name || supertypes[source.name]?.includes(target.name)
    return fits ? this.#pairwise(old.typeArguments, now.typeArguments, direction) : changed(old, now)
  }

  #pairwise(old: readonly Shape[], now: readonly Shape[], direction: Direction): Break {
    for (const [i, before] of old.entries()) {
      const after = now[i]
      const found = after && this.compare(before, after, direction)
      if (found !== undefined) return old.length > 1 ? `[${i}]${found}` : found
    }
    return undefined
  }
}

/** Treats every type as one that programs implement, and follows the compiler's rules for that. */
class ImplementationComparer extends Comparer {
  /** The declared names of the exported types. */
  readonly #exported: ReadonlySet<string>

  constructor(released: Exports) {
    super(new Set(), 'supported')
    this.#exported = new Set(
      [...released.values()].flatMap(({ type }) => (type?.kind === 'object' ? (type.name ?? []) : [])),
    )
  }

  /**
   * An output may become a subtype with another name. An exported type is checked under its export, so that its
   * declaration can grow behind an alias. Programs reach any other type through `ReturnType` or `Parameters`.
   */
  protected override isCreatedByPrograms(old: ObjectShape, now: ObjectShape, direction: Direction): boolean {
    // A brand can be optional, and `Pick<T, keyof T>` removes private members.
    if (old.isOpaque) return old.name === now.name
    return direction === 'input' || (old.name === now.name && !this.#exported.has(old.name ?? ''))
  }

  /** An implementation must satisfy every overload. */
  protected override overloads(old: readonly Call[], now: readonly Call[], direction: Direction): Break {
    const isImplemented = (after: Call): boolean =>
      old.some(before => this.call(before, after, direction) === undefined)
    return (
      super.overloads(old, now, direction) ??
      (direction === 'input' && !now.every(isImplemented) ? ' has a new overload' : undefined)
    )
  }

  /** A method of a mock still compiles if the interface widens a parameter, unless that is a callback. */
  protected override parameter(old: Shape, now: Shape, direction: Direction, owner: Call): Break {
    const found = this.compare(old, now, direction)
    const isCallback = old.kind === 'object' && old.calls.length > 0
    if (found === undefined || !owner.isMethod || isCallback) return found
    return this.compare(old, now, opposite(direction)) && found
  }
}

function newRequirement(old: ObjectShape, now: ObjectShape): Break {
  if (now.isOpaque && !old.isOpaque) return ' can no longer be created by a program'
  for (const [name, { isOptional }] of now.properties) {
    const before = old.properties.get(name)
    if (!isOptional && before?.isOptional !== false)
      return `.${name} ${before === undefined ? 'is new and required' : 'became required'}`
  }
  return undefined
}

/** Orders an old and a new type as the source and the target of an assignment, or the reverse. */
function flow<T>(old: T, now: T, direction: Direction): [T, T] {
  return direction === 'input' ? [old, now] : [now, old]
}

function isPrimitive(shape: Shape, ...texts: readonly (string | undefined)[]): boolean {
  return shape.kind === 'primitive' && texts.includes(shape.text)
}

function changed(old: Shape, now: Shape): string {
  return ` changed from ${describe(old)} to ${describe(now)}`
}

/** Among several candidates, the one with the longest path is most likely the successor. */
function deepest(breaks: readonly Break[]): Break {
  const depth = (found: Break): number => found?.split(/[.(]/).length ?? 0
  return breaks.toSorted((a, b) => depth(b) - depth(a))[0]
}
