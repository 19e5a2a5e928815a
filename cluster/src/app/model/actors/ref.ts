/** A reference to an actor: an object with its methods. */
import { rejectOptions } from '../../../config/unknown-options.ts'
import { captureJson, copyOf, copyTree } from './copy.ts'
import type { Actor, Methods, Ref } from './definition.ts'
import type { Method } from './draft.ts'

/** `actor` is the caller's definition, which need not be the latest one. */
export function refTo<On extends Methods>(
  actor: Actor<On>,
  call: (method: Method, argumentBytes?: number) => Promise<unknown>,
): Ref<On> {
  const copy = actor.sharesValues ? (args: unknown): unknown => args : actor.isInternal ? copyTree : copyOf
  const ref: Record<string, unknown> = {}
  for (const name of Object.keys(actor.definition.on)) {
    ref[name] = async (args?: unknown, surplus?: unknown) => {
      if (surplus !== undefined) rejectOptions(`${actor.type}.${name}`, surplus)
      // The method runs later. Until then, the caller may change its objects.
      const json = actor.isInternal ? undefined : captureJson(args)
      return call({ name, args: json === undefined ? copy(args) : json.value, origin: actor }, json?.bytes)
    }
  }
  return ref as Ref<On>
}
