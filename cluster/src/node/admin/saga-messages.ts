/** The requests and responses of `/admin/sagas`, shared by nodes and their clients. */
import type { Json } from '@synod/runtime/protocol'

export const sagaCommands = ['cancel', 'retry', 'skip'] as const
export type SagaCommandName = (typeof sagaCommands)[number]

export const unfinishedStates = ['parked', 'compensating', 'running', 'waiting'] as const
/** A saga is also `stuck` if it has a parked step, or has made no progress for a minute and is not `waiting`. */
export const stateFilters = [...unfinishedStates, 'stuck'] as const
export const listLimits = { default: 100, max: 1_000 } as const

export interface SagaId {
  readonly type: string
  readonly key: string
}

export interface SagaCommandBody extends SagaId {
  /** For `cancel` only. */
  readonly reason?: string | undefined
}

export interface SagaQuery {
  readonly type?: string | undefined
  readonly state?: (typeof stateFilters)[number] | undefined
  readonly limit: number
}

export interface SagaSummary extends SagaId {
  readonly state: string
  readonly waitingFor: string
  /** The time since its last progress. */
  readonly stalledMs: number
  readonly isStuck: boolean
}

/** The counts cover all matches, including those beyond the limit. */
export interface SagaMatches {
  readonly sagas: readonly SagaSummary[]
  readonly total: number
  readonly parked: number
  /** Includes the parked ones. */
  readonly stuck: number
}

export interface ReplicaSagas extends SagaMatches {
  readonly group: string
  readonly isLeader: boolean
  /** How much of the group's log this replica has applied. */
  readonly position: number
}

export interface NodeSagas {
  /** All groups of the application. */
  readonly groups: readonly string[]
  /** Those with a replica on this node. The limit applies to each. */
  readonly replicas: readonly ReplicaSagas[]
}

/** The library's `SagaStatus`, as the lower layers know it. */
export interface SagaDetails extends SagaId {
  readonly state: (typeof unfinishedStates)[number] | 'completed' | 'compensated'
  readonly waitingFor?: string
  readonly failure?: { readonly step: string; readonly message: string; readonly cause: string }
  readonly args?: Json
  readonly unusedSignals?: Readonly<Record<string, Json>>
  readonly steps: readonly {
    readonly name: string
    readonly state:
      | 'pending'
      | 'waiting'
      | 'inDoubt'
      | 'done'
      | 'omitted'
      | 'timedOut'
      | 'rejected'
      | 'compensated'
      | 'skipped'
    readonly failedAttempts: number
    readonly isParked: boolean
    readonly result?: Json
    readonly error?: string
  }[]
}

/** Parked sagas first, then other stuck ones; within each, the longest without progress first. */
export function byUrgency(one: SagaSummary, other: SagaSummary): number {
  return (
    Number(other.state === 'parked') - Number(one.state === 'parked') ||
    Number(other.isStuck) - Number(one.isStuck) ||
    other.stalledMs - one.stalledMs
  )
}

/** The commands that can apply in this state. The journal has the final say. */
export function applicableCommands({ state, failure, steps }: SagaDetails): SagaCommandName[] {
  if (state === 'completed' || state === 'compensated') return []
  const hasParkedStep = steps.some(({ isParked }) => isParked)
  const commands: SagaCommandName[] = []
  if (hasParkedStep || steps.some(({ error }) => error !== undefined)) commands.push('retry')
  if (failure === undefined) commands.push('cancel')
  else if (hasParkedStep) commands.push('skip')
  return commands
}
