/** What an import needs from a cluster, and how it retries. */

import { setTimeout as sleep } from 'node:timers/promises'
import type { Operation, ShardMap } from '@synod/actors'
import type { Found } from '@synod/cluster/client/optimistic-retry.ts'
import { clusterLine } from '@synod/cluster/config/command.ts'
import { exitCode, Failure } from '@synod/cluster/process/failure.ts'
import { roundedDuration } from '@synod/cluster/text/format.ts'
import type { VersionDefaults } from '@synod/library/data/model/actors/earlier-defaults.ts'
import type { InitialStateRecord } from '@synod/library/data/model/actors/initial-state.ts'
import { excerpt, type Reporter } from './record.ts'

export interface Cluster {
  readonly map: ShardMap
  readonly isApplication: boolean
  /** Of an application. */
  readonly clusterVersion: number
  /** [AP82] Undefined if no process has recorded the type. */
  initialState(type: string): Promise<InitialStateRecord | undefined>
  /** [SC1] What each version of the type has shown for the fields that a state lacks. */
  defaults(type: string): Promise<readonly VersionDefaults[]>
}

/** Each call is one attempt. It throws `Retryable`, or `Failure` if another attempt would fail too. */
export interface Target extends Cluster {
  /** Linearizable. */
  read(keyspace: string, keys: readonly string[]): Promise<readonly Found[]>
  /** All keys of a keyspace, or undefined if they exceed one page. */
  fewKeys(keyspace: string): Promise<ReadonlySet<string> | undefined>
  /** Atomic, except in a quorum keyspace, where the last operation follows all others. Returns its version. */
  commit(operations: readonly Operation[]): Promise<number>
  clock(group: string): Promise<TargetClock>
}

/** Of an application's group. */
export interface TargetClock {
  /** An upper bound of the group's clock. */
  readonly timeMs: number
  /** [WT28] The wall clock minus the steady clock. */
  readonly jumpsMs: number
}

/** A commit that fails with `unavailable` may have been applied, or may still be. */
export class Retryable extends Error {
  readonly reason: 'unavailable' | 'conflict' | 'tooLarge'

  constructor(reason: Retryable['reason'], message: string) {
    super(message)
    this.reason = reason
  }
}

export function isQuorumKeyspace({ map }: Cluster, keyspace: string): boolean {
  return map.registers !== undefined && Object.hasOwn(map.registers, keyspace)
}

export function requireKeyspace(cluster: Cluster, keyspace: string): void {
  if (Object.hasOwn(cluster.map.keyspaces, keyspace) || isQuorumKeyspace(cluster, keyspace)) return
  const remedy = cluster.isApplication
    ? 'it is an application, and stores only actors'
    : `choose others with --keyspace, or create it (${clusterLine('keyspace', 'add', keyspace)})`
  throw new Failure(`the cluster has no keyspace ${excerpt(keyspace)}: ${remedy}`, exitCode.usage)
}

export interface RetryOptions {
  readonly timeoutMs: number
  readonly reporter: Reporter
  readonly clock?: { nowMs(): number; sleep(ms: number): Promise<void> }
}

const systemClock = { nowMs: () => performance.now(), sleep }
const backoffMs = { first: 20, max: 5_000, reported: 500 } as const

/** Repeats `attempt` while it throws `Retryable`. It receives the previous error. */
export async function withRetries<Result>(
  { timeoutMs, reporter, clock = systemClock }: RetryOptions,
  attempt: (previous: Retryable | undefined) => Promise<Result>,
): Promise<Result> {
  const deadlineMs = clock.nowMs() + timeoutMs
  let previous: Retryable | undefined
  let pauseMs: number = backoffMs.first
  for (;;) {
    try {
      return await attempt(previous)
    } catch (error) {
      if (!(error instanceof Retryable)) throw error
      previous = error
    }
    if (clock.nowMs() >= deadlineMs)
      throw new Failure(`no progress for ${roundedDuration(timeoutMs)}: ${previous.message}`)
    if (pauseMs >= backoffMs.reported) reporter.progress(`waiting: ${previous.message}`)
    await clock.sleep(pauseMs * (0.5 + Math.random() / 2))
    if (previous.reason !== 'tooLarge') pauseMs = Math.min(2 * pauseMs, backoffMs.max)
  }
}
