/** Validates the parameters of `run`, and decides whether its start can commit with the first step. */
import { heapSizeOf, sizeOf } from '@synod/actors'
import { type Json, milliseconds, usageError } from '@synod/runtime/protocol'
import { Refused } from '../../client/errors.ts'
import { smallRowBytes } from '../budget/heap-allowance.ts'
import type { RunOptions, Saga } from '../model/sagas/definition.ts'
import { unixMsOf } from '../model/sagas/evaluation.ts'
import type { Start } from '../model/sagas/events.ts'
import { isPlain, type Task } from '../model/sagas/journal.ts'
import { checkRunOptions } from '../model/sagas/option-names.ts'
import { maxPayloadBytes, requireJson } from '../model/sagas/results.ts'
import { maxDeferralMs } from './journal-client.ts'

/** Throws a `TypeError` for invalid parameters, and `Refused` if the arguments are too large. */
export function checkedStart(saga: Saga, given: object = {}, options: RunOptions = {}): Start {
  const { type, specs: definition } = saga
  checkRunOptions(options)
  const { delayMs, withinMs, at } = options
  if (delayMs !== undefined) milliseconds('delayMs', delayMs, { least: 0 })
  if (withinMs !== undefined) milliseconds('withinMs', withinMs, { least: 0 })
  const atMs = at === undefined ? undefined : unixMsOf(`the start date of ${type}`, at)
  if (at !== undefined && delayMs !== undefined)
    throw usageError(`saga ${type}: use either delayMs or \`at\``)
  const args = requireJson(given, `the arguments of ${type}`) as Json
  const maxBytes = maxPayloadBytes(definition.length)
  if (sizeOf(args) > maxBytes) {
    throw new Refused(
      'tooLarge',
      0,
      `the arguments of ${type} exceed ${maxBytes} bytes; the saga did not start`,
    )
  }
  return { args, definition, hasOnFailure: saga.onFailure !== undefined, delayMs, withinMs, atMs }
}

/** Undefined if the first step is a wait, or has a condition. */
export function firstTask({ specs }: Saga): Task | undefined {
  const first = specs.find(({ retired }) => !retired)
  return first !== undefined && isPlain(first) ? { type: 'execute', steps: [first.name] } : undefined
}

/** [SG36] */
export function isDeferrable({ args, definition, delayMs, withinMs, atMs }: Start): boolean {
  return (
    definition.find(({ retired }) => !retired)?.kind === 'change' &&
    definition.every(({ kind }) => kind !== 'wait') &&
    delayMs === undefined &&
    atMs === undefined &&
    (withinMs === undefined || withinMs > maxDeferralMs) &&
    heapSizeOf(args) <= smallRowBytes
  )
}
