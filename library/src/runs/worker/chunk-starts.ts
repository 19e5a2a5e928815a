/** Starts jobs in chunks. The starts of a transaction share them, and so do the single starts of one turn of the event loop (JB70). */
import { copyOf } from '../../data/model/actors/copy.ts'
import { type Caller, callerOf, type Defer, shareTransactionId } from '../../data/model/environment.ts'
import type { Transaction } from '../../data/model/transaction.ts'
import { batchesOf } from '../../data/store/commit-batcher.ts'
import type { RunTarget } from '../../data/transactions/drafts.ts'
import { chunkLimits, placeOf } from '../jobs/model/chunks.ts'
import type { Saga } from '../journal/definition.ts'
import { ChunkWriter, type ChunkWriterPorts, type NewJob } from './chunk-writer.ts'
import { inCallOrder } from './start-order.ts'

export interface ChunkStartPorts extends ChunkWriterPorts {
  readonly defer: Defer
  /** Gives the jobs journals, and resolves to their keys. */
  startAlone(jobs: readonly NewJob[], caller: Caller): Promise<string[]>
  /** Resolves once the queue of a job has its limits, and the clock of its group is known. */
  prepare(runType: Saga): Promise<void>
  transact<Result>(body: (tx: Transaction) => Promise<Result>, caller: Caller): Promise<Result>
}

type StartTarget = Pick<RunTarget, 'tx' | 'beforeEnd'>

interface SingleStart extends PromiseWithResolvers<string[]> {
  readonly job: NewJob
  readonly caller: Caller
}

export class ChunkStarts {
  readonly #ports: ChunkStartPorts
  readonly #writers = new WeakMap<Transaction, ChunkWriter>()
  readonly #singles = new Map<Saga, SingleStart[]>()

  constructor(ports: ChunkStartPorts) {
    this.#ports = ports
  }

  /** Resolves to the key of the job. */
  startIn(target: StartTarget, job: NewJob): Promise<string> {
    return inCallOrder(target.tx, {
      name: '',
      prepared: this.#ports.prepare(job.runType),
      prefetch: async () => undefined,
      write: async () => this.#writerOf(target).add([job])[0] as string,
    })
  }

  /** Throws if the transaction has ended. */
  #writerOf({ tx, beforeEnd }: StartTarget): ChunkWriter {
    const writer = this.#writers.get(tx) ?? new ChunkWriter(tx, this.#ports)
    this.#writers.set(tx, writer)
    beforeEnd(writer)
    return writer
  }

  /** Starts all of these jobs of one queue, or none. Resolves to their keys. */
  start(runType: Saga, jobs: readonly NewJob[], caller: Caller): Promise<string[]> {
    const [job] = jobs
    if (job === undefined || jobs.length > 1) return this.#commit(runType, jobs, caller)
    const { promise, resolve, reject } = Promise.withResolvers<string[]>()
    const single = { promise, resolve, reject, job, caller }
    if (this.#singles.get(runType)?.push(single) === undefined) {
      this.#singles.set(runType, [single])
      this.#ports.defer(() => this.#flush(runType))
    }
    return promise
  }

  #flush(runType: Saga): void {
    const singles = this.#singles.get(runType) ?? []
    this.#singles.delete(runType)
    for (const batch of batchesOf(singles, chunkLimits.jobs)) {
      const caller = callerOf(batch)
      this.#commit(
        runType,
        batch.map(({ job }) => job),
        caller,
      )
        .finally(() => shareTransactionId(batch, caller))
        .then(
          keys => batch.forEach(({ resolve }, at) => void resolve(keys.slice(at, at + 1))),
          (error: unknown) =>
            batch.forEach(({ reject }) => void reject(batch.length > 1 ? copyOf(error) : error)),
        )
    }
  }

  async #commit(runType: Saga, jobs: readonly NewJob[], caller: Caller): Promise<string[]> {
    if (jobs.length === 1) return this.#ports.startAlone(jobs, caller)
    await this.#ports.prepare(runType)
    return this.#ports.transact(async tx => {
      const writer = new ChunkWriter(tx, this.#ports)
      const keys = writer.add(jobs)
      await writer.flush()
      return keys
    }, caller)
  }

  /** [JB75] A transaction that uses the key of a job as that of a journal must promote the job first. */
  async promoteIn(target: StartTarget, key: string): Promise<void> {
    const place = placeOf(key)
    if (place !== undefined) await this.#writerOf(target).promote(key, place)
  }
}
