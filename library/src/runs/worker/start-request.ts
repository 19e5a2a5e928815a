/** Validates the parameters of `run`, and decides whether its start can commit with the first step. */

import { heapSizeOf } from '@synod/actors'
import { Refused } from '@synod/cluster/client/errors.ts'
import { checkOptions } from '@synod/cluster/config/unknown-options.ts'
import { type Json, usageError } from '@synod/runtime/protocol'
import { smallRowBytes } from '../../data/budget/heap-allowance.ts'
import { runName } from '../../data/model/function-names.ts'
import { storedSizeOf } from '../../data/model/values/tags.ts'
import { copyValue } from '../../data/model/values/value.ts'
import { parseArgs, storedRequest } from '../jobs/model/arguments.ts'
import type { RunOptions, Saga, Step } from '../journal/definition.ts'
import type { Start } from '../journal/events.ts'
import { isPlain, type StepSpec, type Task } from '../journal/journal.ts'
import { runRules, runSynonyms } from '../journal/option-rules.ts'
import { maxPayloadBytes, requireStorable } from '../journal/results.ts'
import { type Queue, ticketFor } from '../queues/model/definition.ts'
import { workflowLimits } from '../workflows/model/state.ts'
import { maxDeferralMs } from './journal-client.ts'

/** Throws a `TypeError` for invalid parameters, `Invalid` if the schema rejects the arguments, and `Refused` if the arguments are too large. */
export function checkedStart(
  runType: Saga,
  key: string,
  given: object = {},
  options: RunOptions = {},
  priority?: number,
): Start {
  const { type, specs, retention } = runType
  checkOptions('run', options, runRules, runSynonyms)
  const { delayMs, withinMs, at } = options
  const atMs = at === undefined ? undefined : new Date(at).getTime()
  if (at !== undefined && delayMs !== undefined)
    throw usageError(`${runName(runType).kind} ${type}: use either delayMs or \`at\``)
  const args = requireStorable(given, `the arguments of ${type}`) as Json
  const maxBytes =
    runType.workflow === undefined ? maxPayloadBytes(specs.length) : workflowLimits.payloadBytes
  if (storedSizeOf(args) > maxBytes) {
    throw new Refused(
      'tooLarge',
      0,
      `the arguments of ${type} exceed ${maxBytes} bytes; the run did not start`,
    )
  }
  const parsed = parsedForStart(runType, args, options)
  const definition = specs.some(({ queue }) => queue)
    ? specs.map(spec => withTicket(runType, spec, key, parsed, priority))
    : specs
  return {
    args,
    definition,
    hasOnFailure: runType.onFailure !== undefined,
    delayMs,
    withinMs,
    atMs,
    retention,
    priority,
  }
}

/** Undefined if the arguments are invalid, but the run must start anyway. */
function parsedForStart(
  runType: Saga,
  args: Json,
  options: RunOptions,
): { readonly args: unknown } | undefined {
  try {
    return { args: parseArgs(runType, args) }
  } catch (error) {
    if (options === storedRequest) return undefined
    throw error
  }
}

function withTicket(
  runType: Saga,
  spec: StepSpec,
  key: string,
  parsed: { readonly args: unknown } | undefined,
  override?: number,
): StepSpec {
  if (spec.queue === undefined || spec.retired) return spec
  const { type, steps, argsSchema } = runType
  const { queue, queueKey, priority } = steps[spec.name] as Step
  const where = `${runName(runType).kind} ${type}, step ${spec.name}`
  // `queueKey` may rely on the schema, so a run that is about to fail gets a key of its own.
  if (parsed === undefined) return { ...spec, queue: ticketFor(where, queue as Queue, key, override) }
  const input = (argsSchema === undefined ? copyValue(parsed.args) : parsed.args) as never
  const given = override ?? (typeof priority === 'function' ? priority(input, key) : priority)
  return {
    ...spec,
    queue: ticketFor(where, queue as Queue, queueKey?.(input, key), given),
  }
}

export function queuesOf({ specs, steps, workflow }: Saga): readonly Queue[] {
  if (workflow !== undefined) return workflow.queues ?? []
  return specs.flatMap(({ name, queue }) =>
    queue === undefined ? [] : ((steps[name] as Step).queue as Queue),
  )
}

/** [QU26] The queue and the key of the first step, if the steps of that key run one at a time. */
export function orderedKeyOf({ steps }: Saga, { definition }: Start): string | undefined {
  const { name = '', queue } = definition.find(({ retired }) => !retired) ?? {}
  return queue && (steps[name] as Step).queue?.limits.perKey?.concurrency === 1
    ? `${queue.name} ${queue.key}`
    : undefined
}

/** Undefined if the first step is a wait, or has a condition or a queue. */
export function firstTask({ specs }: Saga): Task | undefined {
  const first = specs.find(({ retired }) => !retired)
  return first !== undefined && isPlain(first) && first.queue === undefined
    ? { type: 'execute', steps: [first.name] }
    : undefined
}

/** [SG36] Whether the start may commit together with the first step, which must be a `change`. */
export function isDeferrable({ args, definition, delayMs, withinMs, atMs }: Start): boolean {
  const first = definition.find(({ retired }) => !retired)?.kind
  return (
    (first === 'change' || first === 'workflow') &&
    definition.every(({ kind }) => kind !== 'wait') &&
    delayMs === undefined &&
    atMs === undefined &&
    (withinMs === undefined || withinMs > maxDeferralMs) &&
    heapSizeOf(args) <= smallRowBytes
  )
}
