/**
 * The option `args` of jobs and workflows (../SPEC.md, JB13). A run stores the input of the schema, and each
 * reader parses that input. So no transform is applied to its own output, whichever code has started the run.
 */
import type { Json } from '@synod/runtime/protocol'
import { checked, type Schema } from '../../../data/model/actors/schema.ts'
import { copyValue } from '../../../data/model/values/value.ts'

/** A synchronous Standard Schema that accepts `Input` and returns `Output`. */
export type ArgsSchema<Input, Output> = Schema & {
  readonly '~standard': { readonly types?: { readonly input: Input; readonly output: Output } | undefined }
}

/** What a start accepts: the input of the schema, or without one, the arguments of the function. */
export type StartArgs<Args, Input> = unknown extends Input ? Args : NoInfer<Input>

/** Returns the arguments as the function receives them, or throws `Invalid`. It does not change `stored`. @internal */
export function parseArgs(
  { type, argsSchema }: { readonly type: string; readonly argsSchema?: Schema | undefined },
  stored: Json,
): unknown {
  return argsSchema === undefined ? stored : checked(argsSchema, copyValue(stored), `the argument of ${type}`)
}

/**
 * The options of `tx.run` for a request that a schedule or an outbox has stored. No caller is left to receive `Invalid`,
 * so the run starts, and its worker reports the cause. If its key is unavailable, it is parked under another one. @internal
 */
export const storedRequest: Record<never, never> = Object.freeze({})
