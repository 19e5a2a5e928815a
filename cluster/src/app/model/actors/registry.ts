/** [AP90] The current definition of each actor and saga type. A hot reload evaluates definitions again. */
import { usageError } from '@synod/runtime/protocol'
import { SynodError } from '../../../client/errors.ts'
import { runName } from '../function-names.ts'
import { declarationOf } from '../indexes/markers.ts'
import type { Saga } from '../sagas/definition.ts'
import { tag } from '../values/tags.ts'
import { isMinified, withoutVariableNames } from './bundled-source.ts'
import type { Actor } from './definition.ts'

/** Two different definitions have the same type, and would share their data. No changes were applied. */
export class DefinitionConflict extends SynodError {
  static override readonly code: string = 'SYNOD_DEFINITION_CONFLICT'
  override readonly name = 'DefinitionConflict'
}

type Defined = Actor | Saga

export interface RegistryPorts {
  warn(code: string, message: string): void
  /** A definition has replaced another one on its first use. */
  replaced(): void
  /** [SC3] The definition that this process uses in place of the given one. */
  bind<Type extends Actor>(actor: Type): Type
}

export class Registry {
  readonly actors = new Map<string, Actor>()
  readonly sagas = new Map<string, Saga>()
  /** [BA15] By type, from the definitions of `join`. One that replaces them on its first use may have other cascades, or none. */
  readonly dependentErasers = new Map<string, Actor['eraseDependents']>()
  /** Current and replaced definitions. A stale module must not bring its code back. */
  readonly #accepted = new WeakSet<Defined>()
  readonly #ports: RegistryPorts

  constructor(ports: RegistryPorts) {
    this.#ports = ports
  }

  /** The definitions of a `join`: all of them, or none. Types that it omits stay registered. */
  register(all: readonly Defined[]): void {
    for (const next of all) {
      const current = this.#current(next)
      if (current !== undefined && !this.#accepted.has(next) && !isRelated(current, next))
        throw conflict(current, next)
    }
    for (const next of all) {
      this.#set(next)
      if (isActor(next)) this.dependentErasers.set(next.type, next.eraseDependents)
    }
  }

  /** The current definition of this type. Throws if there is none, or if `given` is a different actor or saga. */
  require<Type extends Defined>(given: Type): Type {
    const current = this.#resolve(given)
    if (current instanceof DefinitionConflict) throw current
    if (current !== undefined) return current
    throw usageError(
      isActor(given)
        ? `actor type ${given.type} is not registered: add it to \`actors\` of \`join\` or \`connect\`, so that its timers fire`
        : `${runName(given as Saga).kind} ${given.type} is not registered: add it to \`runs\` of \`join\` or \`connect\`, so that other processes can resume it`,
    )
  }

  /** For transactions, lists and subscriptions, which accept unregistered definitions. */
  prefer<Type extends Actor>(given: Type): Type {
    const current = given.isInternal ? given : this.#resolve(given)
    if (!(current instanceof DefinitionConflict)) return current ?? this.#ports.bind(given)
    this.#ports.warn(current.code, current.message)
    return this.#ports.bind(given)
  }

  /** [SC3] Unlike `prefer`, it never lets the definition replace the registered one. */
  bind<Type extends Actor>(given: Type): Type {
    return this.#ports.bind(given)
  }

  #resolve<Type extends Defined>(given: Type): Type | DefinitionConflict | undefined {
    const current = this.#current(given)
    if (current === undefined || this.#accepted.has(given)) return current as Type | undefined
    if (haveSameExternalSchema(current, given)) {
      this.#accepted.add(given)
      return current as Type
    }
    if (needsJoin(current, given)) return conflict(current, given)
    if (sourceOf(current) !== sourceOf(given)) {
      if (!isEdit(current, given) && !mayBeMinifiedCopy(current, given)) return conflict(current, given)
      this.#ports.warn(
        'SYNOD_DEFINITION_REPLACED',
        `a definition of ${given.type} with different code replaced the one passed to join. This is expected after a hot reload, or with several bundles; otherwise rename one of the types.`,
      )
    }
    this.#set(given)
    this.#ports.replaced()
    return this.#current(given) as Type
  }

  #current({ type }: Defined): Defined | undefined {
    return this.actors.get(type) ?? this.sagas.get(type)
  }

  #set(next: Defined): void {
    this.#accepted.add(next)
    if (!isActor(next)) return void this.sagas.set(next.type, next)
    const bound = this.#ports.bind(next)
    this.#accepted.add(bound)
    this.actors.set(next.type, bound)
  }
}

function isActor(defined: Defined): defined is Actor {
  return 'definition' in defined
}

/** [BA11] An adapter derives its definitions again from its options, in which a default such as `Date.now()` may differ. */
function haveSameExternalSchema(current: Defined, next: Defined): boolean {
  const [a, b] = [current, next].map(defined => (isActor(defined) ? defined.externalSchema : undefined))
  return a !== undefined && a === b
}

interface Shape {
  readonly file?: string | undefined
  readonly version?: number | undefined
  /** Methods or steps. */
  readonly operations: readonly string[]
  readonly fields: readonly string[]
}

function shapeOf(defined: Defined): Shape {
  if (!isActor(defined)) return { operations: Object.keys(defined.steps), fields: [] }
  const { on, state, version = 1 } = defined.definition
  return { file: defined.file, version, operations: Object.keys(on), fields: Object.keys(state()) }
}

function sourceOf(defined: Defined): string {
  const code = isActor(defined)
    ? { ...defined.definition, schema: undefined }
    : { ...defined, argsSchema: undefined, workflow: undefined }
  return JSON.stringify([shapeOf(defined).fields, code], (_, part) => {
    if (typeof part !== 'function') return part
    const { target, ...markers } = declarationOf(part)
    return [withoutVariableNames(String(target)), markers]
  })
}

/** Whether both are of one kind, and have an operation in common, and a field unless the version differs. */
function isRelated(current: Defined, next: Defined): boolean {
  const [a, b] = [shapeOf(current), shapeOf(next)]
  const overlap = (one: readonly string[], other: readonly string[]): boolean =>
    one.length === 0 || one.some(name => other.includes(name))
  return (
    isActor(current) === isActor(next) &&
    overlap(a.operations, b.operations) &&
    (a.version !== b.version || overlap(a.fields, b.fields))
  )
}

/** Without a `join` that declares the replacement, an actor must also come from the same file. */
function isEdit(current: Defined, next: Defined): boolean {
  return isRelated(current, next) && shapeOf(current).file === shapeOf(next).file
}

/** [AP112] Minifiers also rewrite expressions, so only the names can be compared. */
function mayBeMinifiedCopy(current: Defined, next: Defined): boolean {
  if (!isActor(current) || !isActor(next)) return false
  const namesOf = ({ definition: { version = 1, state, on, timers = {}, index = {} } }: Actor): string =>
    JSON.stringify([version, ...[state(), on, timers, index].map(part => Object.keys(part))])
  const hasMinifiedMethods = ({ definition }: Actor): boolean =>
    Object.values(definition.on).some(method => isMinified(String(method)))
  return namesOf(current) === namesOf(next) && [current, next].some(hasMinifiedMethods)
}

/** A dropped step or another initial value changes what existing callers get, so only `join` may introduce it. */
function needsJoin(current: Defined, next: Defined): boolean {
  if (!isActor(current) || !isActor(next)) {
    return shapeOf(current).operations.some(name => !shapeOf(next).operations.includes(name))
  }
  // [BA11] Its initial values are the defaults of the adapter's options, and may differ between their evaluations.
  if (current.externalSchema !== undefined && next.externalSchema !== undefined) return false
  const valuesOf = ({ definition }: Actor): Map<string, string> =>
    new Map(
      Object.entries(definition.state()).map(([name, value]) => [
        name,
        JSON.stringify(value, (_, part) => (typeof part === 'bigint' ? tag(part) : part)),
      ]),
    )
  // A field that differs between two evaluations is nondeterministic.
  const [before, after, again] = [valuesOf(current), valuesOf(next), valuesOf(current)]
  return [...before].some(
    ([name, value]) => again.get(name) === value && (after.get(name) ?? value) !== value,
  )
}

function conflict(current: Defined, next: Defined): DefinitionConflict {
  const describe = (defined: Defined): string => {
    const { file = 'an unknown file', operations, fields } = shapeOf(defined)
    return isActor(defined)
      ? `an actor in ${file} (fields: ${fields.join(', ')}; methods: ${operations.join(', ')})`
      : `a ${runName(defined).kind} (steps: ${operations.join(', ')})`
  }
  const remedy = isRelated(current, next) ? 'call join again with it' : 'restart the process'
  return new DefinitionConflict(
    `two different definitions have the type ${next.type}, and would share their data: ${describe(current)} and ` +
      `${describe(next)}. Rename one type. If the second replaces the first, ${remedy}.`,
  )
}
