/** A reference to an actor: an object with its methods. */
import type { CalledMethod } from './caller-error.ts'
import { copyOf, copyTree } from './copy.ts'
import type { Actor, Methods, Ref } from './definition.ts'

/** `origin`: the caller's definition, if `actor` has replaced it. */
export function refTo<On extends Methods>(
  actor: Actor<On>,
  call: (method: CalledMethod) => Promise<unknown>,
  origin: Actor = actor,
): Ref<On> {
  // The method runs later. Until then, the caller may change its objects.
  const copy = actor.isInternal ? copyTree : copyOf
  const methods = Object.keys(actor.definition.on).map(name => [
    name,
    async (args?: unknown) => call({ name, args: copy(args), origin }),
  ])
  return Object.fromEntries(methods) as Ref<On>
}
