/** Features that are functions instead of members of a client, because the members are the application's queries and mutations. */
import type { Client } from './client.ts'
import { decode, encode } from './protocol.ts'
import type { ClientControl, ConnectionRef, OptimisticStore } from './types.ts'

export type OptimisticUpdate = (store: OptimisticStore) => void

export interface Internals {
  readonly name: string
  readonly client: Client
  mutate(args: unknown, update?: OptimisticUpdate): Promise<unknown>
}

/** It is registered, because `synod` has its own copy of the client. */
export const internals = Symbol.for('synod.client')

export function internalsOf(target: object): Internals {
  const own: Internals | undefined = Object(target)[internals]
  if (own === undefined)
    throw new TypeError('expected the result of createClient, or one of its queries or mutations')
  return own
}

/** Returns the connection of a client, to show its state and its last error. In React, use `useConnection`. */
export function connectionOf(client: ClientControl): ConnectionRef {
  return internalsOf(client).client.status
}

/**
 * Returns a function that calls `mutation`, and shows its expected effect at once. `update` runs again on each new result, until
 * the results include the mutation or it has failed, so it must have no side effects. These calls are always `ordered`.
 *
 * @example
 * const rename = withOptimisticUpdate(client.rename, (store, { id, title }) =>
 *   store.update(client.lot, { id }, lot => ({ ...lot, title })),
 * )
 */
export function withOptimisticUpdate<Args extends [args?: unknown], Result>(
  mutation: (...args: Args) => Promise<Result>,
  update: (store: OptimisticStore, args: NoInfer<Args[0]>) => void,
): (...args: Args) => Promise<Result> {
  const { mutate } = internalsOf(mutation)
  return async (...[args]) => {
    // The caller may change its object after the call.
    const copy = decode(encode(args))
    return mutate(copy, store => update(store, copy)) as Promise<Result>
  }
}
