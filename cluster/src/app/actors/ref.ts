/** A reference to an actor: an object with its methods. */
import { copyOf, copyTree } from './copy.ts'
import type { Actor, Methods, Ref } from './definition.ts'
import type { Method } from './draft.ts'

export function refTo<On extends Methods>(
  actor: Actor<On>,
  call: (method: Method) => Promise<unknown>,
): Ref<On> {
  // The method runs later. Until then, the caller may change its objects.
  const copy = actor.isInternal ? copyTree : copyOf
  const methods = Object.keys(actor.definition.on).map(name => [
    name,
    async (args?: unknown) => call({ name, args: copy(args) }),
  ])
  return Object.fromEntries(methods) as Ref<On>
}
