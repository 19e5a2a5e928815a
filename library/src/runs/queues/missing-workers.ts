/** Names the cause in the status of a run whose queued step has no worker (QU24). Only the row of its queue records that fact. */
import { keyspace } from '../../data/model/actors/keys.ts'
import type { Caller } from '../../data/model/environment.ts'
import type { Store } from '../../data/store/store.ts'
import { missingDefinition } from '../journal/claims.ts'
import type { StoredJournal } from '../journal/journal-format.ts'
import { type AwaitedLane, awaitedLanes } from '../journal/lanes.ts'
import type { SagaStatus } from '../journal/status.ts'
import { slotsRow, stateIn } from './model/queue-actor.ts'
import { unlessTimedOut } from './ticket-sources.ts'

/** The status of a run must not depend on the group of its queue. */
const readTimeoutMs = 1_000

interface Described {
  readonly waitingFor?: string
}

/** For one request. It reads each queue once. */
export class MissingWorkers {
  readonly #store: Store
  readonly #caller: Caller
  readonly #unserved = new Map<string, Promise<readonly string[] | undefined>>()

  constructor(store: Store, caller: Caller) {
    this.#store = store
    this.#caller = caller
  }

  async explainSummary<Run extends Described>(run: Run, awaited: readonly AwaitedLane[]): Promise<Run> {
    return (await this.#among(awaited)).length === 0 ? run : withCause(run)
  }

  async explainStatus(status: SagaStatus, journal: StoredJournal): Promise<SagaStatus> {
    const names = (await this.#among(awaitedLanes(status.type, journal))).map(({ step }) => step)
    if (names.length === 0) return status
    const steps = status.steps.map(step =>
      names.includes(step.name) ? { error: missingDefinition, ...step } : step,
    )
    return withCause({ ...status, steps })
  }

  async #among(awaited: readonly AwaitedLane[]): Promise<AwaitedLane[]> {
    const unserved = await Promise.all(awaited.map(({ queue }) => this.#unservedIn(queue)))
    return awaited.filter(({ lane }, at) => unserved[at]?.includes(lane))
  }

  #unservedIn(queue: string): Promise<readonly string[] | undefined> {
    const known = this.#unserved.get(queue)
    if (known !== undefined) return known
    const dueAt = Math.min(this.#caller.dueAt, this.#store.environment.nowMs() + readTimeoutMs)
    const rows = this.#store.readRows([{ keyspace, key: slotsRow(queue) }], { ...this.#caller, dueAt })
    const lanes = unlessTimedOut(rows).then(found => stateIn(found?.[0]?.value)?.unserved)
    this.#unserved.set(queue, lanes)
    return lanes
  }
}

function withCause<Run extends Described>(run: Run): Run {
  return { ...run, waitingFor: `${run.waitingFor}; ${missingDefinition}` }
}
