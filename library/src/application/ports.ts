/** What a host supplies to an application, and what the parts of an application supply to each other. */

import type { Attributes } from '@opentelemetry/api'
import type { WorkerProcess } from '@synod/cluster/node/admin/worker-messages.ts'
import type { Log } from '@synod/cluster/node/logging/log.ts'
import type { Budget } from '@synod/runtime/protocol'
import type { CallLog } from '../data/calls/call-log.ts'
import type { CountsListener } from '../data/calls/function-stats.ts'
import type { GroupPorts } from '../data/groups/groups.ts'
import type { ResponderPorts } from '../data/groups/remote/responder.ts'
import type { IdempotencyLimits, IdempotencyOptions } from '../data/idempotency/model/records.ts'
import type { Actor } from '../data/model/actors/definition.ts'
import type { Caller, CapacityCheck, Environment, SessionNode } from '../data/model/environment.ts'
import type { ListPorts } from '../data/queries/sources.ts'
import type { Replica } from '../data/replica/replicas.ts'
import type { Drafts } from '../data/transactions/drafts.ts'
import type { TransactionPorts } from '../data/transactions/execution.ts'
import type { Saga } from '../runs/journal/definition.ts'
import type { WorkerOptions } from '../runs/worker/worker-options.ts'
import type { PlannerPorts } from '../runs/workflows/planner.ts'
import type { BackgroundPorts } from './background.ts'

export interface ApplicationPorts extends WorkerOptions {
  /** [SC11] Whether calls wait until their definitions are known to fit. A simulation has no data of earlier code. */
  readonly checksDefinitions?: boolean | undefined
  /** [SC16] A client whose token cannot write records nothing, and scans no rows when it starts. */
  readonly isReadOnly?: boolean | undefined
  /** [WF4] Whether each replay of a workflow is compared with a fresh one, as in a simulation. */
  readonly verifiesReplay?: boolean | undefined
  /** [SG54] Writes the queued requests to the network without waiting for the event loop. */
  readonly flush?: (() => void) | undefined
  /** Whether the kernel of this process's node is in a turn. */
  readonly isInTurn?: (() => boolean) | undefined
  readonly actors: readonly Actor[]
  readonly runs?: readonly Saga[] | undefined
  readonly sessionNodes: readonly SessionNode[]
  readonly environment: Environment
  /** One for each group. */
  readonly replicas: readonly Replica[]
  /** Whether a process may lack the replica of a group. */
  readonly isPartial: boolean
  /** Why the node of this process is not ready yet. */
  readonly waits?: (() => string | undefined) | undefined
  /** Whether it fires the timers of the groups that its node leads; by default it does. */
  readonly mayLead?: boolean | undefined
  /** Whether it executes the steps of runs; by default it does. */
  readonly worker?: boolean | undefined
  /** [WK1] A simulation has none, and neither announces its workers nor reports missing ones. */
  readonly process?: WorkerProcess | undefined
  /** Only in a client. The signal is aborted while the members reject its token. */
  readonly access?: (() => AbortSignal) | undefined
  readonly clockReading?: GroupPorts['clockReading']
  /** In a client: whether its member has announced a handover. */
  readonly expectsHandover?: (() => boolean) | undefined
  readonly runPause?: (() => string | undefined) | undefined
  /** [CF11] On a member, the time of the latest restore that may have lost writes. */
  readonly rewoundAtMs?: (() => number | undefined) | undefined
  /** Timers fire and runs resume only after this. Their code may use variables that are set once `join` has resolved. */
  readonly started?: Promise<void> | undefined
  readonly deadlineMs?: number | undefined
  readonly capacityError?: CapacityCheck | undefined
  /** That of the node, if this process has one. */
  readonly budget?: Budget | undefined
  /** Records the calls. */
  readonly log?: (Pick<CallLog, 'run'> & Partial<Pick<CallLog, 'sample' | 'countRejected'>>) | undefined
  /** Without it, the functions are not counted, as in a simulation. */
  readonly onFunctionCounts?: CountsListener | undefined
  /** The attributes of all spans. Without them it creates no spans, as in a simulation (OT9). */
  readonly spanAttributes?: Attributes | undefined
  /** Writes to the log of the process. */
  readonly logger?: Log | undefined
  readonly onTimerError?: BackgroundPorts['onTimerError']
  /** Shows a warning to the developer; by default it is logged. */
  readonly warn?: ((code: string, message: string) => void) | undefined
  readonly idempotency?: IdempotencyOptions | undefined
  /** In a client, in place of `idempotency`. */
  readonly memberLimits?: (() => IdempotencyLimits) | undefined
  /** The cluster version whose formats this process may write. By default, it is the newest one. */
  readonly clusterVersion?: (() => number) | undefined
  /** A restored cluster has a new ID. Undefined until this process knows it. */
  readonly clusterId?: (() => string | undefined) | undefined
  /** The same object for all applications of this cluster that share a process, as in a simulation. */
  readonly cluster?: object | undefined
}

export type Transact = <Result>(
  body: (tx: Drafts) => Promise<Result>,
  options?: Pick<TransactionPorts, 'skipsQueue' | 'yieldsToBacklog'>,
) => (caller: Caller) => Promise<Result>

/** The calls from a component to one that is built after it. No constructor may make them. */
export interface Upcalls
  extends Required<Pick<ResponderPorts, 'renew' | 'onWorkerWanted' | 'onWorkQuery' | 'withRecordedIndexes'>> {
  readonly transact: Transact
  lists(): ListPorts
  begin(waitedMs?: number): Promise<number>
  requireChecked(actor: Actor, caller: Caller): Promise<void>
  expireResult(row: string): Promise<unknown>
  renewLeasesIfBlocked(): void
  plannerPorts(): PlannerPorts
  announceIfDue(): void
  /** Whether the caller is a running step, and this process has not abandoned its steps. */
  isInStep(): boolean
  stepEnd(): Promise<void> | undefined
  /** Whether the shutdown has begun. */
  hasEnded(): boolean
}
