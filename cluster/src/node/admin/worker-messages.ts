/** The response of `/admin/sagas/workers`, shared by nodes and their clients. */
import type { RunKind } from './saga-messages.ts'

/** A worker that has gone stays in the list for this long after its last message. */
export const workerRetentionMs = 3_600_000

export interface WorkerType {
  readonly type: string
  /** `actor`: the worker fires the timers of this type. */
  readonly kind: RunKind | 'actor'
}

export interface WorkerProcess {
  /** The name of its node. Missing for a client. */
  readonly member?: string | undefined
  readonly host: string
  readonly pid: number
}

export interface WorkerStatus extends WorkerProcess {
  /** It changes when the process restarts. */
  readonly id: string
  readonly types: readonly WorkerType[]
  /** The time since its last message. */
  readonly silentMs: number
  readonly isGone: boolean
}

export interface WorkerList {
  readonly workers: readonly WorkerStatus[]
}

export function workerName({ member, host, pid }: WorkerStatus): string {
  return `${member ?? 'client'} (${host}, pid ${pid})`
}

/** As in `jobs: mail, digests; actors: bells`. */
export function workerTypes({ types }: WorkerStatus): string {
  const parts = Array.from(
    Map.groupBy(types, ({ kind }) => kind),
    ([kind, own]) => `${kind}s: ${own.map(({ type }) => type).join(', ')}`,
  )
  return parts.join('; ') || 'none'
}
