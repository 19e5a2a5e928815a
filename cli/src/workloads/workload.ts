/** The steps of a workload's users, and how a step ends. */
import type { Finding } from '../verify/finding.ts'
import type { NodeAt } from '../verify/snapshot.ts'
import type { HistoryWriter } from './history-writer.ts'

/**
 * `ok`: done, and counted in the rate. `refused`: for a reason in the request. `unavailable`: nothing happened, and
 * trying again is safe. `unknown`: it may have happened.
 */
export type StepOutcome = 'ok' | 'refused' | 'unavailable' | 'unknown'

export interface WorkloadStep {
  readonly outcome: StepOutcome
  /** The name under which the step is counted: `paid`, `outOfStock`, `503`. */
  readonly reason: string
  /** The measured part of the step, if not all of it is measured. */
  readonly ms?: number
}

export interface Workload {
  /** The result of a step that is `ok`, for example `newly paid orders`. */
  readonly unit: string
  prepare?(): Promise<void>
  /** Runs one step of one user. Returns undefined if there is nothing left to do. Never rejects. */
  step(user: number): Promise<WorkloadStep> | undefined
  /** The findings when all users have ended. */
  finish?(): Promise<readonly Finding[]>
  close(): void
}

export interface TargetNode extends NodeAt {
  /** For a cluster that requires a token. */
  readonly token?: string | undefined
}

export interface Setup {
  readonly nodes: readonly TargetNode[]
  readonly users: number
  /** How many things the users share: items, accounts, registers, lists. */
  readonly keys: number
  /** How many orders the shop starts with. */
  readonly orders: number
  /**
   * The ids of this run's users, items and orders begin with it. If it is empty, the run replaces 0, 1, 2, … of each.
   */
  readonly prefix: string
  /** Whether each order is created during the run instead. */
  readonly create: boolean
  readonly history: HistoryWriter | undefined
  /** For `presence`: the keyspace, the share of reads, and how long a request is tried. */
  readonly keyspace?: string | undefined
  readonly reads?: number | undefined
  readonly deadlineMs?: number | undefined
  /** Reads data that only an administrator may see. Undefined if that access is missing. */
  readonly admin: ((url: string, withinMs?: number) => Promise<unknown>) | undefined
}
