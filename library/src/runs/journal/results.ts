/** The values that pass between steps: which results a journal can store, and what later steps and callers receive. */
import { transactionLimits } from '@synod/actors'
import { Refused } from '@synod/cluster/client/errors.ts'
import { type Json, usageError } from '@synod/runtime/protocol'
import { needsTags, storedSizeOf } from '../../data/model/values/tags.ts'
import { copyValue, maxDepth, storableCopy } from '../../data/model/values/value.ts'
import type { Saga } from './definition.ts'
import { maxMessageLength, messageOf, ResultUnavailable } from './errors.ts'
import type { Succeeded } from './events.ts'
import { isPassed, type Journal, runLimits, stepNamed } from './journal.ts'
import { stepFor } from './waits.ts'

/** The depth of a row is limited, and a value lies this many levels down. */
const enclosingLevels = 5
export const maxValueDepth: number = maxDepth - enclosingLevels

/** Returns a copy. Throws a `TypeError` if a record cannot store the value. `what` names it. */
export function requireStorable(value: unknown, what: string): Json | undefined {
  return storableCopy(value, what, maxValueDepth) as Json | undefined
}

/** The limit for arguments and results together. The rest of the row is reserved, so that errors can always be recorded. */
export function maxPayloadBytes(stepCount: number): number {
  const { valueBytes } = transactionLimits
  return valueBytes - Math.min((stepCount + 4) * 2 * maxMessageLength, valueBytes / 4)
}

/** [SG24] Includes the space that is reserved for signals, which may arrive while a worker checks the size of a result. */
export function payloadBytes(journal: Journal): number {
  const { args, steps, signals = [], failure } = journal
  let bytes = journal.workflow?.movedArgs?.heapBytes ?? storedSizeOf(args)
  for (const { result } of steps) if (result !== undefined) bytes += storedSizeOf(result)
  // The result of a job replaces its records.
  if (journal.transactions !== undefined && !steps[0]?.isJob)
    bytes += storedSizeOf(journal.transactions as unknown as Json)
  for (const { value } of signals) if (value !== undefined) bytes += storedSizeOf(value)
  for (const step of steps) {
    const isExpected = step.signal !== undefined && failure === null && !isPassed(step)
    if (isExpected && !signals.some(signal => stepFor(journal, signal) === step))
      bytes += runLimits.maxSignalBytes
  }
  return bytes
}

/** Whether the journal has space for transaction records of this total size. */
export function fitsInRow(journal: Journal, recordBytes: number): boolean {
  return (
    payloadBytes({ ...journal, transactions: undefined }) + recordBytes <=
    maxPayloadBytes(journal.steps.length)
  )
}

/** Throws unless a new journal can store the value of each of its signals under the name of its step. */
export function requireSignalSpace(type: string, journal: Journal): void {
  for (const { name, signal } of journal.steps) {
    if (signal === undefined || !Object.hasOwn(Object(journal.args), name)) continue
    throw usageError(`the signal of step ${name} of ${type} would replace the argument ${name}: rename one`)
  }
  const excess = payloadBytes(journal) - maxPayloadBytes(journal.steps.length)
  if (excess <= 0) return
  throw new Refused(
    'tooLarge',
    0,
    `the arguments of ${type} are ${excess} bytes too large to leave space for its signals; the saga did not start`,
  )
}

/** Throws a `TypeError` if the journal cannot store the result. */
export function requireResult(
  { type }: Saga,
  journal: Journal,
  step: string,
  value: unknown,
): Json | undefined {
  if (value === undefined) return undefined
  const what = `the result of step ${step} of ${type}`
  if (!journal.steps[0]?.isJob && Object.hasOwn(Object(journal.args), step)) {
    throw usageError(`${what} would replace the argument ${step}: rename one, or return nothing`)
  }
  const result = requireStorable(value, what) as Json
  const maxBytes = maxPayloadBytes(journal.steps.length)
  if (payloadBytes(journal) + storedSizeOf(result) <= maxBytes) return result
  throw usageError(
    `${what} is too large: arguments and results may have ${maxBytes} bytes in total; return a reference instead`,
  )
}

/** [SG13] The event for a call that has returned. Never throws, because the call has happened. */
export function callSucceeded(runType: Saga, journal: Journal, step: string, value: unknown): Succeeded {
  try {
    return { type: 'succeeded', result: requireResult(runType, journal, step, value) }
  } catch (error) {
    return { type: 'succeeded', resultError: messageOf(error), result: jsonForm(journal, value) }
  }
}

export function jsonForm(journal: Journal, value: unknown): Json | undefined {
  try {
    const text = JSON.stringify(value)
    const json = requireStorable(JSON.parse(text), 'the result') as Json
    const fits = payloadBytes(journal) + storedSizeOf(json) <= maxPayloadBytes(journal.steps.length)
    return fits && text !== '{}' && !needsTags(json) ? json : undefined
  } catch {
    // It has none. `resultError` already gives the cause to any code that reads the result.
    return undefined
  }
}

/** The results by step name. Reading one that was not stored throws `ResultUnavailable`. */
export function resultsOf({ steps }: Journal): Record<string, unknown> {
  const results: Record<string, unknown> = {}
  for (const { name, state, result, resultError } of steps) {
    if (resultError !== undefined) defineUnavailable(results, name, resultError)
    else if (state === 'done' || result !== undefined) results[name] = copyValue(result)
  }
  return results
}

/**
 * The first parameter of a step or of its compensation: the arguments of the saga, and the results so far. `unstored`:
 * results that only the memory of this worker has.
 */
export function inputFor(
  { specs }: Saga,
  journal: Journal,
  step: string,
  unstored: ReadonlyMap<string, unknown>,
): never {
  const own = stepNamed(journal, step)
  if (own.isJob) return copyValue(journal.args) as never
  const input = resultsOf(journal)
  const ownResult = own.resultError && (unstored.get(step) ?? copyValue(own.result))
  // [SG5] The current code expects the results of all steps that it lists earlier.
  for (const { name } of specs) {
    if (name === step) break
    if (journal.steps.some(one => one.name === name && one.state !== 'pending')) continue
    // [SG25] A wait can be compensated before the steps that precede it have run.
    const cause =
      own.kind === 'wait' && journal.failure !== null ? 'it failed first' : 'it started with other steps'
    const message = `step ${step} reads the result of ${name}, which this saga has not run: ${cause}`
    defineUnavailable(input, name, message)
  }
  for (const [name, value] of Object.entries(copyValue(journal.args) ?? {})) defineValue(input, name, value)
  // After the arguments: a compensation must not take one with the step's name for the result.
  if (ownResult !== undefined) defineValue(input, step, ownResult)
  else if (own.resultError !== undefined) defineUnavailable(input, step, own.resultError)
  return input as never
}

function defineValue(target: object, name: string, value: unknown): void {
  Object.defineProperty(target, name, { value, configurable: true, enumerable: true, writable: true })
}

/** Not enumerable, so that spreading the object omits it. */
function defineUnavailable(target: object, name: string, message: string): void {
  const get = (): never => {
    throw new ResultUnavailable(message)
  }
  Object.defineProperty(target, name, { get, configurable: true, enumerable: false })
}
