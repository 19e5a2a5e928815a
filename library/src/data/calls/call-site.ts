/** [AP17] Errors come from where the work is done, which is far from the caller. So their stacks also get its lines. */

/** The stacks that errors had before. */
const stacks = new WeakMap<Error, string>()

/** The caller is looked up when the call has failed, because it still waits. So calls that succeed pay nothing. */
export function withCallSite<Result>(call: () => Promise<Result>): Promise<Result> {
  try {
    return awaitCall(call())
  } catch (error) {
    return Promise.reject(error)
  }
}

/** [CQ2] Holds only the promise, so that the arguments of a rejected call are freed while a burst continues. */
async function awaitCall<Result>(result: Promise<Result>): Promise<Result> {
  try {
    return await result
  } catch (error) {
    if (error instanceof Error) addCaller(error)
    throw error
  }
}

function addCaller(error: Error): void {
  const site: { readonly stack?: string } = {}
  Error.captureStackTrace(site, awaitCall)
  const { stack } = error
  // Programs can replace how stacks are written.
  if (typeof stack !== 'string' || typeof site.stack !== 'string') return
  // Several calls may end with the same object, for example a constant. Then the lines of one would mislead the others.
  const before = stacks.get(error)
  if (before === undefined) stacks.set(error, stack)
  // An error may be frozen.
  Reflect.set(error, 'stack', before ?? withLines(stack, site.stack.split('\n').slice(1)))
}

/** Where all functions up to the caller wait for each other, the stack has some of the lines already. */
function withLines(stack: string, lines: readonly string[]): string {
  const all = stack.split('\n')
  const [first] = lines
  const known = first === undefined ? -1 : all.indexOf(first)
  return [...(known < 0 ? all : all.slice(0, known)), ...lines].join('\n')
}
