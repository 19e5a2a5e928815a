/** [AP110] The option names of sagas. Those of waits and `backoff` are in definition.ts. */
import { type OptionCheck, optionCheck } from '@synod/cluster/config/unknown-options.ts'
import type { RescheduleOptions, RunOptions, SagaDefinition, Step } from './definition.ts'

const work = {
  change: true,
  call: true,
  timeoutMs: true,
  maxAttempts: true,
  backoff: true,
  concurrency: true,
} as const
const workSynonyms = {
  retry: 'maxAttempts',
  retries: 'maxAttempts',
  maxRetries: 'maxAttempts',
  attempts: 'maxAttempts',
} as const

export const checkSagaOptions: OptionCheck = optionCheck<SagaDefinition>(
  'saga',
  {
    type: true,
    steps: true,
    onFailure: true,
    retention: true,
    exclusiveAttempts: true,
  },
  { onError: 'onFailure' },
)

export const checkStepOptions: OptionCheck = optionCheck<Step>(
  'a step',
  {
    ...work,
    when: true,
    undo: true,
    irreversible: true,
    retired: true,
    queue: true,
    queueKey: true,
    priority: true,
  },
  {
    ...workSynonyms,
    compensate: 'undo',
    compensation: 'undo',
    rollback: 'undo',
    condition: 'when',
    if: 'when',
  },
)

export const checkUndoOptions: OptionCheck = optionCheck<Step['undo']>(
  'undo',
  { ...work, byKey: true },
  workSynonyms,
)

export const checkRunOptions: OptionCheck = optionCheck<RunOptions>(
  'run',
  { delayMs: true, at: true, withinMs: true },
  { timeout: 'withinMs', timeoutMs: 'withinMs', deadline: 'withinMs', deadlineMs: 'withinMs' },
)

export const checkRescheduleOptions: OptionCheck = optionCheck<RescheduleOptions>('reschedule', {
  at: true,
  step: true,
})
