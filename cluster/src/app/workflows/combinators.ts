/** Tells which `Promise` combinator has created a promise. The hooks report the same for `race`, `all` and an async function. */
const combinators = ['all', 'allSettled', 'any', 'race'] as const
export type Combinator = (typeof combinators)[number]

const maxFrames = 5

/**
 * Call it in a promise hook. Returns the combinator that is subscribing to one of its inputs, if any. Only the name of a built-in
 * function counts, so the result does not depend on the names or positions of the application's code.
 */
export function callingCombinator(hook: (...args: never[]) => unknown): Combinator | undefined {
  const { prepareStackTrace, stackTraceLimit } = Error
  const holder: { stack?: unknown } = {}
  Reflect.set(Error, 'prepareStackTrace', (_: Error, frames: NodeJS.CallSite[]) => frames)
  Reflect.set(Error, 'stackTraceLimit', maxFrames)
  try {
    Error.captureStackTrace(holder, hook)
    // The stack is a text if the application has frozen `Error`.
    const frames: NodeJS.CallSite[] = Array.isArray(holder.stack) ? holder.stack : []
    const caller = frames.find(
      frame => !frame.getFileName()?.startsWith('node:') && frame.getFunctionName() !== 'then',
    )
    return caller?.getLineNumber() === null
      ? combinators.find(name => name === caller.getFunctionName())
      : undefined
  } finally {
    Reflect.set(Error, 'prepareStackTrace', prepareStackTrace)
    Reflect.set(Error, 'stackTraceLimit', stackTraceLimit)
  }
}
