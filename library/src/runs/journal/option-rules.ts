/** [AP110] The options that sagas, jobs and workflows share. Each has one rule, so it means the same in all of them. */
import * as is from '@synod/cluster/config/option-rules.ts'
import { type OptionCheck, type OptionRules, optionCheck } from '@synod/cluster/config/unknown-options.ts'
import { priorityRule, queueRule } from '../queues/model/definition.ts'
import type { RescheduleOptions, RunOptions, SagaDefinition, Step, StepOptions } from './definition.ts'

/** A caller on another process needs time to read the outcome. */
const retention = is.milliseconds(1_000)

export const runTypeRules: OptionRules<Omit<SagaDefinition, 'steps'>> = {
  type: true,
  onFailure: is.callback,
  retention: is.object({ completedMs: retention, failedMs: retention }),
  exclusiveAttempts: is.boolean,
}
export const runTypeSynonyms = { onError: 'onFailure' } as const

export const retryRules: OptionRules<Omit<StepOptions, 'concurrency'>> = {
  timeoutMs: is.timeout,
  maxAttempts: is.either(is.count, is.oneOf(Number.POSITIVE_INFINITY)),
  backoff: is.object({ initialMs: is.timeout, factor: is.number(1), maxMs: is.timeout }),
}
export const retrySynonyms = {
  retry: 'maxAttempts',
  retries: 'maxAttempts',
  maxRetries: 'maxAttempts',
  attempts: 'maxAttempts',
} as const

/** JSON has no `Infinity`, so a journal omits the limit instead. Every release reads that as unlimited. */
export function storedAttempts({ maxAttempts }: StepOptions = {}): number | undefined {
  return maxAttempts === Number.POSITIVE_INFINITY ? undefined : maxAttempts
}

const workRules = { change: is.callback, call: is.callback, ...retryRules, concurrency: is.count }

export const undoRules: OptionRules<Step['undo']> = { ...workRules, byKey: is.boolean }

export const stepRules: OptionRules<Step> = {
  ...workRules,
  when: is.callback,
  undo: true,
  irreversible: is.boolean,
  retired: is.boolean,
  queue: queueRule,
  queueKey: is.callback,
  priority: is.either(priorityRule, is.callback),
}
export const stepSynonyms = {
  ...retrySynonyms,
  compensate: 'undo',
  compensation: 'undo',
  rollback: 'undo',
  condition: 'when',
  if: 'when',
} as const

/** Of an operation or a signal. An empty ID usually comes from a missing value, and would make all of them the same. */
export const idRule = is.either(
  is.rule('a number', Number.isFinite),
  is.text('a string that is not empty', /./s),
)

export const runRules: OptionRules<RunOptions> = { delayMs: is.delay, at: is.date, withinMs: is.delay }
export const runSynonyms = {
  timeout: 'withinMs',
  timeoutMs: 'withinMs',
  deadline: 'withinMs',
  deadlineMs: 'withinMs',
} as const

export const checkRescheduleOptions: OptionCheck = optionCheck<RescheduleOptions>('reschedule', {
  at: is.required(is.date),
  step: is.text('the name of a step'),
})
