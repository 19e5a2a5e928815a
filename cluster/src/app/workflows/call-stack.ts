/** Reads from the call stack where a workflow's function is, and which built-in function has created a promise. */
import { digestOf } from '../model/sagas/digest.ts'

type AnyFunction = (...args: never[]) => unknown

const combinators = ['all', 'allSettled', 'any', 'race'] as const
export type Combinator = (typeof combinators)[number]

export interface CallSite {
  /** The lines and columns of all callers. File names are omitted, because they differ between machines. */
  readonly path: string
  /** The indexes of the enclosing branches of `Promise.all`. */
  readonly branch: string
}

const maxFrames = { callSite: 64, combinator: 5 } as const

/** Empty if the application has frozen `Error`. */
function framesAbove(callee: AnyFunction, limit: number): readonly NodeJS.CallSite[] {
  const { prepareStackTrace, stackTraceLimit } = Error
  const holder: { stack?: unknown } = {}
  Reflect.set(Error, 'prepareStackTrace', (_: Error, frames: NodeJS.CallSite[]) => frames)
  Reflect.set(Error, 'stackTraceLimit', limit)
  try {
    Error.captureStackTrace(holder, callee)
    const frames: NodeJS.CallSite[] = Array.isArray(holder.stack) ? holder.stack : []
    return frames.filter(frame => !frame.getFileName()?.startsWith('node:'))
  } finally {
    Reflect.set(Error, 'prepareStackTrace', prepareStackTrace)
    Reflect.set(Error, 'stackTraceLimit', stackTraceLimit)
  }
}

/** Undefined if the stack is unavailable. */
export function callSite(): CallSite | undefined {
  const frames = framesAbove(callSite, maxFrames.callSite)
  if (frames.length === 0) return undefined
  const positions = frames
    .filter(frame => frame.getLineNumber() !== null)
    .map(frame => `${frame.getLineNumber()}:${frame.getColumnNumber()}`)
  return {
    path: digestOf(positions.join()).slice(0, 12),
    branch: frames.flatMap(frame => frame.getPromiseIndex() ?? []).join(),
  }
}

/** Call it in a promise hook. Returns the combinator that is subscribing to one of its inputs, if any. */
export function callingCombinator(hook: AnyFunction): Combinator | undefined {
  const caller = framesAbove(hook, maxFrames.combinator).find(frame => frame.getFunctionName() !== 'then')
  return caller?.getLineNumber() === null
    ? combinators.find(name => name === caller.getFunctionName())
    : undefined
}
