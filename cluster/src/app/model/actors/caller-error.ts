/**
 * [AP111] Each evaluation of a module has its own error classes, but only the latest definition of an actor runs. A
 * caller's classes are reachable only through its own code, so a failed method is repeated with that code.
 */
import { SynodError } from '@synod/runtime/protocol'
import type { Actor } from './definition.ts'
import type { Draft, Method } from './draft.ts'

/** A call, with the definition through which it was made. */
export interface CalledMethod extends Method {
  readonly origin?: Actor
}

/**
 * Returns the error that the caller of `method` receives after `current` has thrown `error`. `scratch` creates a draft
 * with the same state, which is never committed.
 */
export function errorForCaller(
  error: unknown,
  current: Actor,
  { origin = current, ...method }: CalledMethod,
  scratch: (origin: Actor) => Pick<Draft, 'run'>,
): unknown {
  if (origin === current || origin.isInternal) return error
  const type = applicationClassOf(error)
  if (type === undefined) return error
  try {
    scratch(origin).run(method)
  } catch (own) {
    const ownType = applicationClassOf(own)
    if (
      ownType !== undefined &&
      isCopyOfClass(ownType, type) &&
      hasApplicationClass(own) === hasApplicationClass(error)
    )
      return withFieldsOf(error as object, own as object)
  }
  return error
}

/** The class of the error, or else that of its cause. */
function applicationClassOf(thrown: unknown): { readonly name: string } | undefined {
  return [thrown, (thrown as Error | null | undefined)?.cause].find(hasApplicationClass)?.constructor
}

/** Built-in classes are shared, and Synod's own recognize their copies (AP93). */
function hasApplicationClass(thrown: unknown): thrown is object {
  if (typeof thrown !== 'object' || typeof thrown?.constructor !== 'function') return false
  const type = thrown.constructor
  const isSynods = thrown instanceof SynodError && Object.hasOwn(type, 'code') && /^SYNOD_/.test(thrown.code)
  return !isSynods && Reflect.get(globalThis, type.name) !== type
}

const maxMinifiedNameLength = 3

/** Bundlers turn `SoldOut` into `SoldOut2`, `SoldOut$1` or `seats_SoldOut`. A minified name can stand for any class. */
function isCopyOfClass(one: { readonly name: string }, other: { readonly name: string }): boolean {
  const names = [one, other].map(({ name }) => name.replace(/^.*_|\$\d+$|(?<!\d)\d$/g, ''))
  return one !== other && (names[0] === names[1] || names.some(name => name.length <= maxMinifiedNameLength))
}

/** The current code decides the message and the data. Fields with a class, such as `cause`, keep the caller's. */
function withFieldsOf(error: object, own: object): object {
  for (const name of Object.getOwnPropertyNames(error)) {
    if (name === 'name' || hasApplicationClass(Reflect.get(own, name))) continue
    Reflect.set(own, name, Reflect.get(error, name))
  }
  return own
}
