/** Gives the jobs with short journals their slots and claims, and starts them (../jobs/SPEC.md, JB84). */
import { getOrCreate } from '@synod/runtime/protocol'
import { type StoredActor, treeIn } from '../../data/model/actors/row.ts'
import type { Environment } from '../../data/model/environment.ts'
import { type Saga, workOf } from '../journal/definition.ts'
import type { StoredJournal } from '../journal/journal-format.ts'
import { definitionOf, jobTask, onClaim, shortJournalIn, stages } from '../journal/short-journal.ts'
import type { StepOrigin } from '../journal/step-spans.ts'
import { poolOf } from './concurrency.ts'
import type { Assignment, RunEngine } from './engine.ts'
import { renewIntervalOf } from './journal-client.ts'
import type { JournalStore } from './journal-store.ts'
import { hasKeyRate } from './key-rate.ts'
import { ShortRun, type ShortRunPorts } from './short-run.ts'
import type { ShortWrites } from './short-writes.ts'

export interface ShortRunsPorts {
  readonly engine: Pick<
    RunEngine,
    'assign' | 'callers' | 'canRun' | 'claimFor' | 'decline' | 'hasWorker' | 'limiter' | 'shutdown'
  >
  readonly store: JournalStore
  readonly writes: ShortWrites
  readonly environment: Environment
  /** The configured duration. */
  readonly leaseMs: number
  /** Whether a call may start without the checks of a worker. */
  isOpen(): boolean
  portsOf(runType: Saga): Omit<ShortRunPorts, 'runType' | 'work' | 'pool' | 'limiter' | 'writes' | 'active'>
}

/** What a commit has stored for a run that this process may have claimed. */
export interface StoredClaim extends StepOrigin, Pick<Assignment, 'key' | 'owner' | 'sinceMs'> {
  readonly stored: StoredActor
}

export class ShortRuns {
  /** By row. */
  readonly active = new Map<string, ShortRun>()
  readonly #ports: ShortRunsPorts
  readonly #byType = new WeakMap<Saga, ShortRunPorts>()

  constructor(ports: ShortRunsPorts) {
    this.#ports = ports
  }

  /** For a job. Undefined if this process cannot run one now. */
  reserve(runType: Saga): ShortRun | undefined {
    const { engine } = this.#ports
    return engine.canRun(runType, jobTask)
      ? ShortRun.reserve(getOrCreate(this.#byType, runType, this.#portsOf))
      : undefined
  }

  readonly #portsOf = (runType: Saga): ShortRunPorts => ({
    ...this.#ports.portsOf(runType),
    runType,
    work: workOf(runType, jobTask),
    pool: poolOf(runType, jobTask),
    limiter: this.#ports.engine.limiter,
    writes: this.#ports.writes,
    active: this.active,
  })

  /** Returns false, and releases the slot, if the job needs an ordinary worker. */
  tryStart(run: ShortRun, { key, stored, owner, sinceMs, context, isAwaited }: StoredClaim): boolean {
    const { engine, store, environment, leaseMs, isOpen } = this.#ports
    const { row, group } = store.locate({ type: run.runType.type, key })
    const job = shortJournalIn(treeIn(stored.row))
    const renewalInMs =
      sinceMs + renewIntervalOf(Math.min(job?.leaseMs || leaseMs, leaseMs)) - environment.nowMs()
    // The replica would report no change that it has applied already.
    const isCurrent = (group.changeStream.stored(row)?.version ?? 0) <= stored.version
    const isHeld = job?.stage === stages.running && job.owner === owner && isCurrent && renewalInMs > 0
    if (!isHeld || !isOpen() || engine.hasWorker(row) || hasKeyRate(run.runType)) {
      run.release()
      return false
    }
    const claim = { key, row, group, job, stored, sinceMs, context, isAwaited }
    engine.callers.runWorker(job.id, () => run.start(claim, renewalInMs))
    return true
  }

  /** Like `tryStart`, but it starts the ordinary worker too. */
  start(run: ShortRun, claim: StoredClaim): void {
    if (!this.tryStart(run, claim)) this.#ports.engine.assign(this.#assignmentOf(run.runType, claim))
  }

  #assignmentOf(runType: Saga, { stored, ...claim }: StoredClaim): Assignment {
    const { row, group } = this.#ports.store.locate({ type: runType.type, key: claim.key })
    return { ...claim, runType, journal: group.journals.decode(row, stored.row) as StoredJournal }
  }

  /** [SG41] Claims and starts a job that the leader has sent. Returns false if that needs an ordinary worker. */
  pull(runType: Saga, key: string, row: string, stored: StoredActor): boolean {
    const { engine, writes, environment } = this.#ports
    const job = shortJournalIn(treeIn(stored.row))
    if (job?.stage !== stages.waiting || job.definition !== definitionOf(runType) || engine.hasWorker(row))
      return false
    const run = ShortRun.reserve(getOrCreate(this.#byType, runType, this.#portsOf))
    if (run === undefined) return false
    const claim = { key, owner: environment.unique(), sinceMs: environment.nowMs() }
    const event = engine.claimFor(runType, claim.owner)
    // The worker has the same owner, so it continues a claim whose outcome is unknown.
    const retry = (): void => {
      run.release()
      engine.assign({ ...this.#assignmentOf(runType, { ...claim, stored }), isPulled: true })
    }
    const onClaimed = async (claimed: StoredActor | undefined): Promise<void> => {
      if (claimed === undefined) retry()
      else if (!engine.shutdown.hasDeadline) this.start(run, { ...claim, stored: claimed })
      else {
        run.release()
        await engine.decline(this.#assignmentOf(runType, { ...claim, stored: claimed }))
      }
    }
    engine.shutdown.track(writes.update(row, stored, out => onClaim(job, event, out)).then(onClaimed, retry))
    return true
  }
}
