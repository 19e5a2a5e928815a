/** Stores validated starts in chunks or journals, and passes the runs that this process can begin to the engine. */

import { IndefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import type { CallSpan } from '@synod/cluster/client/tracing.ts'
import { requireNotErased, requireRunNotErased } from '../../data/erasure/model/tombstones.ts'
import type { Caller } from '../../data/model/environment.ts'
import type { Drafts, RunTarget } from '../../data/transactions/drafts.ts'
import { placeOf } from '../jobs/model/chunks.ts'
import { dedupeActor } from '../jobs/model/rows.ts'
import { type Saga, workOf } from '../journal/definition.ts'
import type { Start } from '../journal/events.ts'
import { isSafeToRepeat, type Task } from '../journal/journal.ts'
import type { StartRequest } from '../journal/journal-actor.ts'
import type { StoredJournal } from '../journal/journal-format.ts'
import { readinessOf } from '../journal/lanes.ts'
import { newShortJournal } from '../journal/short-journal.ts'
import { spanContextOf, storedTraceOf } from '../journal/step-spans.ts'
import { preview } from '../journal/transitions.ts'
import { slotsRow } from '../queues/model/queue-actor.ts'
import type { QueueStore } from '../queues/queue-store.ts'
import { type ChunkStartPorts, ChunkStarts } from './chunk-starts.ts'
import { fitsChunk, type NewRun } from './chunk-writer.ts'
import { dedupeKey, follow, latestRunOf } from './dedupe.ts'
import type { StartPorts } from './deferred-start.ts'
import type { Assignment, RunEngine } from './engine.ts'
import type { ShortRun } from './short-run.ts'
import type { ShortStart, ShortWrites } from './short-writes.ts'
import { inCallOrder } from './start-order.ts'
import { checkedStart, firstTask, queuesOf } from './start-request.ts'

export interface StartWriterPorts extends StartPorts, Pick<ChunkStartPorts, 'settings' | 'defer'> {
  /** Undefined if this process knows the clock of the row's group. */
  syncClock(row: string): Promise<void> | undefined
  readonly shortWrites: Pick<ShortWrites, 'insert'>
  readonly queues: Pick<QueueStore, 'publish'>
}

/** Whether a start may claim its first step, does so for a caller that waits, must leave it waiting, or replaces a waiting run. */
type StartMode = 'claim' | 'await' | 'wait' | 'replace'

export class StartWriter {
  readonly chunks: ChunkStarts
  readonly #engine: RunEngine
  readonly #ports: StartWriterPorts

  constructor(engine: RunEngine, ports: StartWriterPorts) {
    this.#engine = engine
    this.#ports = ports
    const prepare = async (runType: Saga): Promise<void> => {
      await this.publishQueues(runType)
      for (const { name } of queuesOf(runType)) await ports.syncClock(slotsRow(name))
    }
    this.chunks = new ChunkStarts({
      ...ports,
      prepare,
      startAlone: (jobs, caller) => this.#commitJournals(jobs, caller),
      startAloneIn: (tx, { runType, start, span }, key) =>
        tx.get(ports.store.actor(runType.type), key).start(this.#requestFor(runType, key, start, span)),
    })
  }

  /** Starts all of these runs of one type, or none. Resolves to their keys. */
  commit(runs: readonly NewRun[], caller: Caller): Promise<string[]> {
    return runs[0] !== undefined && runs.every(fitsChunk)
      ? this.chunks.start(runs[0].runType, runs, caller)
      : this.#commitJournals(runs, caller)
  }

  async #commitJournals(runs: readonly NewRun[], caller: Caller): Promise<string[]> {
    if (await this.#insert(runs, caller)) return runs.map(({ key }) => key)
    return this.#ports.transact(
      tx => Promise.all(runs.map(run => this.#write((tx as Drafts).target(run.runType, run.key), run))),
      caller,
    )
  }

  /** [JB83] Resolves to false, without an effect, unless all runs are new jobs with short journals. */
  async #insert(runs: readonly NewRun[], caller: Caller): Promise<boolean> {
    const { environment, shortWrites } = this.#ports
    const isPlain = ({ key, options }: NewRun): boolean =>
      (options.dedupe ?? options.debounce) === undefined && placeOf(key) === undefined
    const [first] = runs
    if (!first?.runType.specs[0]?.isJob || !runs.every(isPlain)) return false
    await this.publishQueues(first.runType)
    const sinceMs = environment.nowMs()
    const starts: (ShortStart & { readonly slot: ShortRun | undefined })[] = []
    try {
      for (const { runType, key, start, span } of runs) {
        const { short, ...request } = this.#requestFor(runType, key, start, span)
        if (short === undefined) return false
        const slot = mayClaimShort(start) ? this.#engine.shortRuns.reserve(runType) : undefined
        const claim = slot && this.#engine.claimFor(runType, request.id)
        starts.push({ type: runType.type, key, slot, request: { ...request, short, claim } })
      }
      const rows = await shortWrites.insert(starts, caller)
      for (const [at, { key, request, slot }] of starts.entries()) {
        const [stored, context] = [rows?.[at], runs[at]?.span?.context]
        if (slot && stored)
          this.#engine.shortRuns.start(slot, { key, stored, owner: request.id, sinceMs, context })
      }
      return rows !== undefined
    } finally {
      for (const { slot } of starts) slot?.release()
    }
  }

  #requestFor(runType: Saga, key: string, start: Start, span: CallSpan | undefined): StartRequest {
    const { environment, store } = this.#ports
    const trace = span && storedTraceOf(span)
    const { allowsShortJournals } = store.locate({ type: runType.type, key }).group
    const short = allowsShortJournals ? newShortJournal(runType, start, trace) : undefined
    return { ...start, id: environment.unique(), claim: undefined, trace, short }
  }

  /** Adds a start to the transaction of the application, and resolves to the key of the run. */
  add(target: Omit<RunTarget, 'key'>, run: NewRun): Promise<string> {
    return fitsChunk(run) ? this.chunks.startIn(target, run) : this.#write(target, run)
  }

  async #write(
    target: Omit<RunTarget, 'key'>,
    { runType, key, start, options, span }: NewRun,
  ): Promise<string> {
    const [{ store }, { type }, { tx }] = [this.#ports, runType, target]
    const { key: _, priority, dedupe, debounce, maxWaitMs, ...timing } = options
    const id = dedupe ?? debounce
    const startAs = async (key: string, start: Start, mode: StartMode): Promise<string> => {
      await this.startIn({ ...target, runType, key }, start, span, mode)
      return key
    }
    const read = async (one: string): Promise<void> => {
      await Promise.all([requireNotErased(tx, type, one), tx.get(store.actor(type), one).read()])
    }
    if (id === undefined) {
      return inCallOrder(tx, {
        name: `${type} ${key}`,
        prepared: this.publishQueues(runType),
        prefetch: () => read(key),
        write: () => startAs(key, start, 'claim'),
      })
    }
    const name = dedupeKey(type, id)
    return inCallOrder(tx, {
      name,
      prepared: this.publishQueues(runType),
      prefetch: async () => read((await latestRunOf(tx, store, name)).joinableKey ?? key),
      async write() {
        const latest = await latestRunOf(tx, store, name)
        const { joinableKey } = latest
        // A saga or workflow can wait for days, so with `dedupe` its successor does not wait.
        const isOrdered = debounce !== undefined || runType.specs[0]?.isJob
        if (joinableKey === undefined) {
          const waiting = isOrdered
            ? await follow(tx, store, latest, key, debounce === undefined ? 'dedupe' : 'debounce')
            : undefined
          await startAs(key, { ...start, maxWaitMs, predecessor: waiting?.after }, 'wait')
          await tx.get(dedupeActor, name).set({ run: { type, key }, waiting })
        } else if (debounce !== undefined) {
          const replacement = checkedStart(runType, joinableKey, start.args as object, timing, priority)
          await startAs(
            joinableKey,
            { ...replacement, place: start.place, maxWaitMs, hasGeneratedKey: true },
            'replace',
          )
        }
        return joinableKey ?? key
      },
    })
  }

  /** Stores the journal of a run, or finds the one with this key. */
  async startIn(
    target: RunTarget,
    start: Start,
    span?: CallSpan,
    mode: StartMode = 'claim',
  ): Promise<Assignment> {
    const [{ environment, store }, { tx, runType, key }] = [this.#ports, target]
    const [actor, sinceMs] = [store.actor(runType.type), environment.nowMs()]
    const isAwaited = mode === 'await'
    const request = this.#requestFor(runType, key, start, span)
    const { id: owner, short } = request
    const mayClaim = (mode === 'claim' || isAwaited) && start.parent === undefined
    const claim =
      mayClaim && !short && this.#canStartAtOnce(runType) ? this.#engine.claimFor(runType, owner) : undefined
    if (placeOf(key) !== undefined) await this.chunks.promoteIn(target, key)
    await requireRunNotErased(tx, actor, key)
    const method = mode === 'replace' ? 'replace' : 'start'
    const journal = linked(span, await tx.get(actor, key)[method]({ ...request, claim }))
    const context = journal.id === owner ? span?.context : undefined
    const started = { runType, key, owner, sinceMs, journal, context, isAwaited }
    // [SG41] Children go through their lane, so that a fan-out uses all workers. So does a job that has found no slot.
    const usesLane = start.parent !== undefined || (short !== undefined && !isAwaited)
    const assign = (): void => {
      if (!usesLane || readinessOf(runType.type, journal) === undefined) this.#engine.assign(started)
    }
    if (mayClaim && short && journal.id === owner && mayClaimShort(start))
      this.#claimAtEnd(target, started, assign)
    else target.afterCommit(assign)
    return started
  }

  /** [JB84] A slot that was reserved while the body runs would keep other jobs waiting for a slow one. */
  #claimAtEnd(target: RunTarget, started: Assignment, onUnclaimed: () => void): void {
    const [{ environment, store }, engine] = [this.#ports, this.#engine]
    const { runType, key, owner, journal } = started
    const flush = async (): Promise<void> => {
      const slot = engine.shortRuns.reserve(runType)
      if (slot === undefined) return target.afterCommit(onUnclaimed)
      target.afterAttempt(() => slot.release())
      const [claim, sinceMs] = [engine.claimFor(runType, owner), environment.nowMs()]
      const isClaimed = await target.tx.get(store.actor(runType.type), key).claimShort(claim)
      target.afterCommit(storedAs => {
        const stored = storedAs(store.locate({ type: runType.type, key }).row)
        if (stored && engine.shortRuns.tryStart(slot, { ...started, sinceMs, stored })) return
        slot.release()
        if (isClaimed) engine.assign({ ...started, sinceMs, journal: preview(journal, claim) ?? journal })
        else onUnclaimed()
      })
    }
    target.beforeEnd({ flush })
  }

  /** [SG9] A full journal reserves no slot for its start, so a step with a limit claims later. */
  #canStartAtOnce(runType: Saga): boolean {
    return (
      this.#engine.canRunFirstStep(runType) &&
      workOf(runType, firstTask(runType) as Task).concurrency === undefined
    )
  }

  /** [QU6] The limits are stored before the run starts, because no worker may have published them yet. */
  async publishQueues(runType: Saga): Promise<void> {
    try {
      for (const queue of queuesOf(runType)) await this.#ports.queues.publish(queue)
    } catch (error) {
      if (!(error instanceof IndefiniteError)) throw error
      throw new Unavailable(
        `the limits of a queue of ${runType.type} could not be stored in time; the run did not start`,
      )
    }
  }
}

/** [JB84] If the outcome of a start is unknown, its claim may be lost before the job has run. That must not use its only attempt. */
function mayClaimShort({ definition: [step], delayMs, atMs }: Start): boolean {
  if (step === undefined || step.queue !== undefined || (delayMs ?? atMs) !== undefined) return false
  return isSafeToRepeat({ ...step, state: 'pending' })
}

/** [OT5] Links the span of a call to the one that started the run. */
export function linked(span: CallSpan | undefined, journal: StoredJournal): StoredJournal {
  if (journal.trace !== undefined) span?.link(spanContextOf(journal.trace), 'saga_start')
  return journal
}
