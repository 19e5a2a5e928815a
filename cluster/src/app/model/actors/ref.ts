/** A reference to an actor: an object with its methods. */
import type { CalledMethod } from './caller-error.ts'
import { captureJson, copyOf, copyTree } from './copy.ts'
import type { Actor, Methods, Ref } from './definition.ts'

/** `origin`: the caller's definition, if `actor` has replaced it. */
export function refTo<On extends Methods>(
  actor: Actor<On>,
  call: (method: CalledMethod, argumentBytes?: number) => Promise<unknown>,
  origin: Actor = actor,
): Ref<On> {
  const copy = actor.isInternal ? copyTree : copyOf
  const ref: Record<string, unknown> = {}
  for (const name of Object.keys(actor.definition.on)) {
    ref[name] = async (args?: unknown) => {
      // The method runs later. Until then, the caller may change its objects.
      const json = actor.isInternal ? undefined : captureJson(args)
      return call({ name, args: json === undefined ? copy(args) : json.value, origin }, json?.bytes)
    }
  }
  return ref as Ref<On>
}
