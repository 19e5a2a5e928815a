/**
 * [AP90, AP111] The definitions that `join` and `connect` have registered. A hot reload or another bundle registers a type again.
 * The latest definition then decides all that is stored, and an earlier one contributes only the methods that its callers run.
 */
import { isDeepStrictEqual } from 'node:util'
import { SynodError } from '@synod/cluster/client/errors.ts'
import { getOrCreate, usageError } from '@synod/runtime/protocol'
import type { Saga } from '../../../runs/journal/definition.ts'
import type { Queue } from '../../../runs/queues/model/definition.ts'
import { collectionsOf } from '../../collections/model/fields.ts'
import { runName } from '../function-names.ts'
import { declaredIndex } from '../indexes/markers.ts'
import type { Actor } from './definition.ts'
import { kindsAt } from './state-types.ts'
import { countersOf } from './stored-actor.ts'

/** A definition has the type of a registered one, but was not passed to `join` or `connect`. No changes were applied. */
export class DefinitionConflict extends SynodError {
  static override readonly code: string = 'SYNOD_DEFINITION_CONFLICT'
  override readonly name = 'DefinitionConflict'
}

type Defined = Actor | Saga

export class Registry {
  /** The latest definition of each type. */
  readonly actors = new Map<string, Actor>()
  readonly runTypes = new Map<string, Saga>()
  /** The run types that are missing from `runTypes` for now. */
  readonly #suspended = new Map<string, Saga>()
  readonly #queues = new Map<string, Queue>()
  /** Weak, so that an earlier definition lasts only as long as a module can still use it. */
  readonly #registered = new WeakSet<Defined | Queue>()
  /** [SC3] Returns the copy of a definition that this process uses, whether or not it is registered. */
  readonly bind: <Type extends Actor>(actor: Type) => Type

  constructor(bind: Registry['bind']) {
    this.bind = bind
  }

  /** Registers all of them, or none. Omitted types stay registered. Returns whether a latest definition has changed. */
  register(all: readonly Defined[], queues: readonly Queue[] = []): boolean {
    for (const next of all) {
      if (!(isActor(next) ? this.runTypes : this.actors).has(next.type)) continue
      throw new DefinitionConflict(
        `the type ${next.type} cannot be both an actor and a run: rename one, or restart the process if it has changed`,
      )
    }
    const bound = all.map(next => (isActor(next) ? this.bind(next) : next))
    const isChanged = bound.some(next => next !== this.#latest(next))
    for (const next of [...all, ...bound, ...queues]) this.#registered.add(next)
    for (const next of bound) {
      if (isActor(next)) this.actors.set(next.type, next)
      else (this.#suspended.has(next.type) ? this.#suspended : this.runTypes).set(next.type, next)
    }
    for (const queue of queues) this.#queues.set(queue.name, queue)
    return isChanged
  }

  get allRunTypes(): Saga[] {
    return [...this.runTypes.values(), ...this.#suspended.values()]
  }

  /** [CF15] While a run type is suspended, this process takes none of its work, as if it lacked the code. */
  suspend(type: string, isSuspended: boolean): void {
    const [from, to] = isSuspended ? [this.runTypes, this.#suspended] : [this.#suspended, this.runTypes]
    const runType = from.get(type)
    if (runType !== undefined) to.set(type, runType)
    from.delete(type)
  }

  /** The latest definition of this type. Throws unless `given` is registered. */
  require<Type extends Defined>(given: Type): Type {
    const latest = this.lookUp(given)
    if (latest !== undefined) return latest
    throw usageError(
      isActor(given)
        ? `actor type ${given.type} is not registered: add it to \`actors\` of \`join\` or \`connect\`, so that its timers fire`
        : `${runName(given as Saga).kind} ${given.type} is not registered: add it to \`runs\` of \`join\` or \`connect\`, so that other processes can resume it`,
    )
  }

  /** For transactions, lists and subscriptions, which also accept a type that is not registered at all. */
  prefer<Type extends Actor>(given: Type): Type {
    return given.isInternal ? given : (this.lookUp(given) ?? this.bind(given))
  }

  /** Undefined if the type is not registered. Throws if it is, but `given` is not. */
  lookUp<Type extends Defined>(given: Type): Type | undefined {
    const latest = this.#latest(given) as Type | undefined
    if (latest === undefined || this.#registered.has(given)) return latest
    if (!isExternal(given) || !isExternal(latest)) throw unregistered(given.type)
    requireSameLayout(latest, given)
    return latest
  }

  /** The latest definition of a queue. One that no registered run names needs no registration. */
  queue(given: Queue): Queue {
    const latest = this.#queues.get(given.name) ?? given
    if (this.#registered.has(given) || isDeepStrictEqual(given.limits, latest.limits)) return latest
    throw unregistered(`queue ${given.name}`)
  }

  #latest({ type }: Defined): Defined | undefined {
    return this.actors.get(type) ?? this.runTypes.get(type) ?? this.#suspended.get(type)
  }
}

function isActor(defined: Defined): defined is Actor {
  return 'definition' in defined
}

function unregistered(subject: string): DefinitionConflict {
  return new DefinitionConflict(
    `this definition of ${subject} is not the registered one. If they are different types, rename one. After a hot reload or ` +
      'in another bundle, call join or connect again with it, instead of caching the application.',
  )
}

/** An adapter derives such a definition from its own options, and uses it only to name the registered one. */
function isExternal(defined: Defined): defined is Actor {
  return isActor(defined) && defined.hasExternalSchema === true
}

/** Otherwise the adapter would store duplicates, or read and search the wrong columns. */
function requireSameLayout(registered: Actor, derived: Actor): void {
  const conflict = (part: string): DefinitionConflict =>
    new DefinitionConflict(
      `the adapter needs the ${part} of ${derived.type}, which the registered definition lacks or defines differently: ` +
        'pass the same options to authActors and betterAuth',
    )
  const [{ indexes, columns }, own] = [layoutOf(registered), layoutOf(derived)]
  for (const [name, declaration] of own.indexes)
    if (indexes.has(name) ? indexes.get(name) !== declaration : declaredIndex(derived, name).isUnique)
      throw conflict(`index ${name}`)
  for (const [field, column] of own.columns)
    if ((columns.get(field) ?? column) !== column) throw conflict(`field ${field}`)
}

/** What the methods of a definition assume about its data. */
interface Layout {
  /** The version, the indexes, the counters and the collections. */
  readonly signature: string
  readonly indexes: ReadonlyMap<string, string>
  readonly fields: readonly string[]
  /** For each field of an external schema, its column and its kinds. */
  readonly columns: ReadonlyMap<string, string>
}

const layouts = new WeakMap<Actor['definition'], Layout>()

function layoutOf(actor: Actor): Layout {
  return getOrCreate(layouts, actor.definition, () => {
    const { version = 1, state, index = {}, indexIds, indexVersions } = actor.definition
    const declarationOf = (name: string): string => {
      const { fields, isUnique, isMultiEntry } = declaredIndex(actor, name)
      return JSON.stringify([fields, isUnique, isMultiEntry, indexIds?.[name], indexVersions?.[name] ?? 1])
    }
    const indexes = new Map(Object.keys(index).map(name => [name, declarationOf(name)]))
    const parts = [[...indexes], countersOf(actor), collectionsOf(actor)].map(part => part.toSorted())
    const columns = new Map(
      Object.entries(actor.columns ?? {}).map(([field, name]) => [
        field,
        `${name} ${kindsAt(actor, [name])}`,
      ]),
    )
    return { signature: JSON.stringify([version, parts]), indexes, columns, fields: Object.keys(state()) }
  })
}

/** [AP111] The definition whose method a call runs: that of the caller, if it fits the data of the latest one. */
export function definitionForCall(latest: Actor, caller: Actor = latest): Actor['definition'] {
  if (caller.definition === latest.definition || caller.isInternal || caller.hasExternalSchema)
    return latest.definition
  const [own, stored] = [layoutOf(caller), layoutOf(latest)]
  const fits = own.signature === stored.signature && own.fields.every(name => stored.fields.includes(name))
  return fits ? caller.definition : latest.definition
}
