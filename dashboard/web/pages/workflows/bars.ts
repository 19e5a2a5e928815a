/** The periods that a step's row of the time chart shows. */
import type { SagaStep } from '../../../server/actors/saga.ts'

export interface Bar {
  readonly kind: 'attempt' | 'failed attempt' | 'queued' | 'wait' | 'child' | 'compensation'
  readonly fromMs: number
  readonly toMs: number
  readonly isOpen: boolean
}

/** `endMs` ends the open periods. An interrupted attempt counts as failed. */
export function barsOf(step: SagaStep, endMs: number): Bar[] {
  const { kind, state, attempts = [], failedAttempts, queue } = step
  const hasLastFailed =
    ['pending', 'inDoubt', 'rejected'].includes(state) && attempts.at(-1)?.endedAt !== undefined
  const failedEnd = attempts.length - (hasLastFailed ? 0 : 1)
  const bars = attempts.map(({ startedAt, endedAt }, at) => {
    if (kind === 'wait' || kind === 'child') return bar(kind, startedAt, endedAt, endMs)
    return bar(at < failedEnd ? 'failed attempt' : 'attempt', startedAt, endedAt, endMs)
  })
  const firstMs = attempts[0]?.startedAt
  // Only the latest attempts are stored. Without the first, the time in the queue is unknown.
  if (
    queue?.since === undefined ||
    queue.since >= (firstMs ?? endMs) ||
    failedAttempts > Math.max(0, failedEnd)
  )
    return bars
  return [bar('queued', queue.since, firstMs, endMs), ...bars]
}

export function undoBarsOf({ state, undoAttempts = [] }: SagaStep, endMs: number): Bar[] {
  return undoAttempts.map(({ startedAt, endedAt }, at) => {
    const hasFailed = at < undoAttempts.length - 1 || (endedAt !== undefined && state !== 'compensated')
    return bar(hasFailed ? 'failed attempt' : 'compensation', startedAt, endedAt, endMs)
  })
}

function bar(kind: Bar['kind'], fromMs: number, toMs: number | undefined, endMs: number): Bar {
  return { kind, fromMs, toMs: Math.max(fromMs, toMs ?? endMs), isOpen: toMs === undefined }
}
