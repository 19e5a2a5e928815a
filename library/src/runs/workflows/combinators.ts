/** Tells which `Promise` combinator has created a promise. The hooks report the same for `race`, `all` and an async function. */
import { runInNewContext } from 'node:vm'

const combinators = ['all', 'allSettled', 'any', 'race'] as const
export type Combinator = (typeof combinators)[number]

/** The `Error` of a separate context, so that the application's settings, or a frozen `Error`, cannot hide a frame. */
const reader = `
  Error.stackTraceLimit = 5
  Error.prepareStackTrace = (_, frames) => frames
  hook => {
    const holder = {}
    Error.captureStackTrace(holder, hook)
    return holder.stack
  }`
let framesBelow: ((hook: unknown) => NodeJS.CallSite[]) | undefined

/**
 * Call it in a promise hook. Returns the combinator that is subscribing to one of its inputs, if any. Only the name of a built-in
 * function counts, so the result does not depend on the names or positions of the application's code.
 */
export function callingCombinator(hook: (...args: never[]) => unknown): Combinator | undefined {
  framesBelow ??= runInNewContext(reader) as NonNullable<typeof framesBelow>
  const caller = framesBelow(hook).find(
    frame => !frame.getFileName()?.startsWith('node:') && frame.getFunctionName() !== 'then',
  )
  return caller?.getLineNumber() === null
    ? combinators.find(name => name === caller.getFunctionName())
    : undefined
}
