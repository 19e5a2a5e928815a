/** Keeps a replay at the end of a run's history, and supplies the worker with the functions that it has requested. */

import { DefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import type { Json } from '@synod/runtime/protocol'
import { copyValue } from '../../data/model/values/value.ts'
import type { Saga } from '../journal/definition.ts'
import { ResultUnavailable } from '../journal/errors.ts'
import { isTerminal, type Journal, type StepRecord, stepNamed, type Task } from '../journal/journal.ts'
import type { JournalClient } from '../worker/journal-client.ts'
import type { LeaseScope, Planner } from '../worker/planner.ts'
import { Driver, type DriverPorts } from './driver.ts'
import type { Histories } from './histories.ts'
import { lacksArgs } from './model/moved-args.ts'
import { idempotencyKeyOf } from './model/operation-ids.ts'
import type { HistoryEntry } from './model/state.ts'
import { Replay, type Run } from './replay.ts'
import type { Loaded, ReplayCache } from './replay-cache.ts'

export interface PlannerPorts extends DriverPorts {
  readonly histories: Histories
  readonly cache: ReplayCache
  /** [WF4] Set in a simulation, which compares each replay with a fresh one. */
  readonly verifiesReplay: boolean
}

/** A history of this size stays in memory, where another replay of it is cheap. */
const retained = { entries: 32, verifiedEntries: 100, bytes: 64 << 10 } as const
const retryMs = 500

export class WorkflowPlanner implements Planner {
  readonly runType: Saga
  readonly key: string
  readonly #client: JournalClient
  readonly #ports: PlannerPorts
  /** Undefined while the replay may have seen entries that are not stored. */
  #loaded: Loaded | undefined

  constructor(runType: Saga, key: string, client: JournalClient, ports: PlannerPorts) {
    this.runType = runType
    this.key = key
    this.#client = client
    this.#ports = ports
    this.#loaded = ports.cache.take(`${runType.type}/${key}`)
  }

  get #run(): Run {
    return this.#client.journal as Run
  }

  drive(scope: LeaseScope): Promise<void> {
    // The cause may be gone under a new lease: a cancellation raises the history limit, for example.
    if (this.#loaded?.replay.problem !== undefined) this.#loaded = undefined
    return new Driver(this, scope, this.#ports).run()
  }

  /** Resolves to undefined if the lease was lost. Retries while the cluster is unavailable. */
  async load(): Promise<Loaded | undefined> {
    const client = this.#client
    while (client.holds({ owner: client.owner, attempt: client.journal.attempt })) {
      try {
        this.#loaded = await this.#catchUp(this.#run)
        return this.#loaded
      } catch (error) {
        this.#loaded = undefined
        if (!(error instanceof Unavailable)) throw error
        await this.#ports.environment.sleep(retryMs)
      }
    }
    return undefined
  }

  async #catchUp(run: Run): Promise<Loaded> {
    const { runType, key } = this
    const name = { type: runType.type, key }
    const { length, open, beganMs } = run.workflow
    if (lacksArgs(run))
      throw new DefiniteError(
        `the arguments of workflow ${runType.type} ${key} are lost: restore a backup, or cancel the run`,
      )
    await this.#ports.syncClock(name)
    let loaded = this.#loaded
    if (loaded?.replay.runType !== runType || !loaded.replay.continues(run))
      loaded = {
        replay: await Replay.start(runType, key, run, beganMs ?? this.#ports.wallMs(name)),
        entries: [],
      }
    // [WF16] The last entries are in the journal, and need no read.
    const { recent = [] } = run
    const missing = length - loaded.replay.position
    const entries =
      missing <= recent.length
        ? recent.slice(recent.length - missing)
        : this.#ports.histories.entries(name, run, loaded.replay.position)
    for await (const entry of entries) {
      await loaded.replay.deliver(entry)
      loaded = this.extended(loaded, [entry])
    }
    loaded.replay.checkOpen(open)
    return loaded
  }

  /** For a replay that has seen these further entries. */
  extended({ replay, entries }: Loaded, added: readonly HistoryEntry[]): Loaded {
    const maxEntries = this.#ports.verifiesReplay ? retained.verifiedEntries : retained.entries
    const isShort = replay.position <= maxEntries && this.#run.workflow.bytes <= retained.bytes
    return { replay, entries: entries && isShort ? [...entries, ...added] : undefined }
  }

  /** [WF2] Replaces the replay. Pass undefined before it sees an entry that is not stored. */
  retain(loaded: Loaded | undefined): void {
    this.#loaded = loaded
  }

  /** A new replay of a short history. */
  async replayOf(
    run: Run,
    beganMs: number,
    entries: readonly HistoryEntry[],
    unorderedFrom?: number,
  ): Promise<Replay> {
    const replay = await Replay.start(this.runType, this.key, run, beganMs)
    replay.unorderedFrom ??= unorderedFrom
    for (const entry of entries) await replay.deliver(entry)
    return replay
  }

  /** [WF4] A fresh replay differs from the continued one if the function is not deterministic. */
  async verify(run: Run, { replay, entries }: Loaded): Promise<void> {
    if (!this.#ports.verifiesReplay || entries === undefined || replay.problem !== undefined) return
    const fresh = await this.replayOf(run, replay.beganMs, entries, replay.unorderedFrom)
    if (fresh.problem === undefined && fresh.fingerprint === replay.fingerprint) return
    const difference =
      fresh.problem?.message ??
      `${replay.fingerprint.slice(0, 300)} became ${fresh.fingerprint.slice(0, 300)}`
    replay.park(
      `the function is not deterministic: use ctx.now, ctx.uuid or a step. In a replay, ${difference}`,
    )
  }

  /** [WF12] The compensations of a workflow are functions that only its replay provides. */
  work({ type, steps: [name = ''] }: Task): ReturnType<Planner['work']> {
    const { replay } = this.#loaded ?? {}
    const request = replay?.compensable.get(name)?.request
    if (request?.kind === 'change' && request.undo !== undefined)
      return { change: (tx, result) => request.undo?.(tx, result) }
    if (request?.kind === 'call' && type === 'execute')
      return {
        ...request.options,
        call: (_, key, context) => request.call({ ...context, key, emit: async () => undefined }),
      }
    if (request?.kind === 'call' && request.options.undo !== undefined)
      return {
        ...request.options.undoOptions,
        queue: request.options.queue,
        call: (result, key, context) => request.options.undo?.(result, { ...context, key }),
      }
    const missing = (): never => {
      throw new ResultUnavailable(
        `the code has no undo for ${name}${replay?.problem ? `: ${replay.problem.message}` : ''}`,
      )
    }
    return stepNamed(this.#run, name).kind === 'change' ? { change: missing } : { call: missing }
  }

  input(journal: Journal, step: string): never {
    const stored: Json | undefined = this.#loaded?.replay.compensable.get(step)?.entry.result
    return copyValue(stored === undefined ? stepNamed(journal, step).result : stored) as never
  }

  idempotencyKey(step: StepRecord): string {
    return idempotencyKeyOf(this.runType.type, { key: this.key, epoch: this.#run.workflow.epoch }, step)
  }

  close(): void {
    const loaded = this.#loaded
    if (
      loaded === undefined ||
      loaded.replay.problem !== undefined ||
      this.#client.isDetached ||
      isTerminal(this.#run)
    )
      return
    this.#ports.cache.put(`${this.runType.type}/${this.key}`, loaded, this.#client.payloadBytes)
  }
}
