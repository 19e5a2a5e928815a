/** A reference to an actor: an object with its methods. */
import { rejectOptions } from '@synod/cluster/config/unknown-options.ts'
import { captureJson, copyOf, copyTree } from './copy.ts'
import type { Actor, Methods, Ref } from './definition.ts'
import type { Method } from './draft.ts'
import { onlyStoresArguments } from './records.ts'

/** `actor` is the caller's definition, which need not be the latest one. */
export function refTo<On extends Methods>(
  actor: Actor<On>,
  call: (method: Method, argumentBytes?: number) => Promise<unknown>,
): Ref<On> {
  const ref: Record<string, unknown> = {}
  for (const name of Object.keys(actor.definition.on)) {
    // An async function would add a promise and two microtasks to each call.
    ref[name] = (given?: unknown, surplus?: unknown): Promise<unknown> => {
      try {
        if (surplus !== undefined) rejectOptions(`${actor.type}.${name}`, surplus)
        // The method runs later. Until then, the caller may change its objects.
        if (actor.isInternal)
          return call({ name, args: actor.sharesValues ? given : copyTree(given), origin: actor })
        const json = captureJson(given, onlyStoresArguments(actor, name))
        return call(
          { name, args: json === undefined ? copyOf(given) : json.value, origin: actor },
          json?.bytes,
        )
      } catch (error) {
        return Promise.reject(error)
      }
    }
  }
  return ref as Ref<On>
}
