/** Decides whose limits apply when the code of several processes disagrees (../SPEC.md, QU6 and QU22). Pure. */
import { valuesEqual } from '../../../data/model/values/value.ts'
import { withinBytes } from './bounded-list.ts'
import type { QueueLimits } from './definition.ts'

export type PublisherRole = 'worker' | 'producer'

export interface Publications {
  /** The distinct limits that were published, the newest first. Only the first publication of each counts. */
  readonly history: readonly QueueLimits[]
  /** The limits of the workers. While present, they take precedence over `limits`. */
  readonly ofWorkers?: QueueLimits | undefined
  /** Present from a request for other limits until one of those workers publishes again, which shows that it is alive. */
  readonly challenge?: { readonly silentMs: number; readonly renewedMs: number } | undefined
}

export interface Published {
  /** Null until a process has published them. */
  limits: QueueLimits | null
  publications?: Publications | undefined
}

export const publishing = {
  producerIntervalMs: 60_000,
  workerIntervalMs: 15_000,
  /** The workers are gone when a challenge has had no response for this long. */
  timeoutMs: 60_000,
  /** Of a longer gap between renewals, only this much counts, because nobody can respond during an outage of the cluster. */
  maxGapMs: 20_000,
}

export function publishedLimits({ limits, publications }: Published): QueueLimits | null {
  return publications?.ofWorkers ?? limits
}

/** It changes nothing while all processes agree, so their repeated publications cost no write. */
export function afterPublication(
  { limits: stored, publications }: Published,
  limits: QueueLimits,
  role: PublisherRole,
  nowMs: number,
): Required<Published> {
  const { ofWorkers, challenge, history: earlier = [] } = publications ?? {}
  const known = ofWorkers === undefined && stored !== null ? including(earlier, stored) : earlier
  const history = including(known, limits)
  const adopted = { limits, publications: { history, ...(role === 'worker' && { ofWorkers: limits }) } }
  if (ofWorkers === undefined) return adopted
  if (role === 'producer') return { limits: stored, publications: { ...publications, history } }
  if (role === 'worker' && ageOf(history, limits) <= ageOf(history, ofWorkers)) return adopted
  const gapMs = Math.min(Math.max(nowMs - (challenge?.renewedMs ?? nowMs), 0), publishing.maxGapMs)
  const silentMs = (challenge?.silentMs ?? 0) + gapMs
  if (silentMs >= publishing.timeoutMs) return adopted
  return { limits: stored, publications: { history, ofWorkers, challenge: { silentMs, renewedMs: nowMs } } }
}

function including(history: readonly QueueLimits[], limits: QueueLimits): readonly QueueLimits[] {
  return ageOf(history, limits) < history.length ? history : withinBytes([limits, ...history])
}

/** Limits that have left the history are the oldest. */
function ageOf(history: readonly QueueLimits[], limits: QueueLimits): number {
  const at = history.findIndex(one => valuesEqual(one, limits))
  return at < 0 ? history.length : at
}
