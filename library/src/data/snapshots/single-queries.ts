/** [SN5] Runs the functions of `app.query`. They share one stream of changes from each group, which ends when none has run for a second. */

import type { CallResult } from '@synod/cluster/client/bodies.ts'
import { Unavailable } from '@synod/cluster/client/errors.ts'
import { oldLimitBytes } from '@synod/cluster/node/capacity/heap-limit.ts'
import { rangeError, usageError } from '@synod/runtime/protocol'
import { Pace, type TimeSlicer } from '../budget/time-slices.ts'
import { asBody } from '../calls/nested-calls.ts'
import { maxSnapshotBytes } from '../groups/range.ts'
import type { Caller, CallUsage } from '../model/environment.ts'
import type { Database } from '../model/reads.ts'
import type { Searchable } from '../search/model/definition.ts'
import type { Ticket } from '../watch/freshness.ts'
import { type DatabasePorts, databaseOf } from './database.ts'
import { Pass, type PassPorts } from './pass.ts'
import { SourceSet } from './source.ts'

export interface SingleQueryPorts extends DatabasePorts {
  readonly reads: PassPorts['reads']
  readonly slicer: TimeSlicer
  readonly cluster: object
}

type Body<Result> = (db: Database & Searchable) => Result | PromiseLike<Result>

interface Run {
  pass: Pass
  /** Whether changes have invalidated one of its passes. */
  isContended: boolean
  readonly usage: CallUsage | undefined
  /** Resolves at the deadline. */
  readonly expired: Promise<undefined>
}

/** Each further pass reads more spare rows, so the query then starts again without its cache. */
const maxPasses = 6
const backoffMs = { first: 10, max: 500 } as const
/** Of the rows of all concurrent queries. */
const maxTotalBytes = oldLimitBytes() / 8

const contention =
  'the rows that it reads or counts keep changing. Read fewer of them, give their keys one prefix, or use app.transaction, which briefly delays their writers'

export class SingleQueries {
  readonly #ports: SingleQueryPorts
  readonly #passPorts: PassPorts
  readonly #runs = new Set<Run>()
  readonly #sources: SourceSet
  #hasRunSinceTick = false

  constructor(ports: SingleQueryPorts) {
    const { reads } = ports
    const maxReadBytes = maxSnapshotBytes()
    this.#sources = new SourceSet(reads, {
      changed: commit => {
        for (const { pass } of this.#runs) pass.record(commit)
      },
      lost: group => {
        for (const { pass } of this.#runs)
          pass.failure ??= new Unavailable(`the changes of ${group.name} are no longer retained`)
      },
      isIdle: () => {
        const isIdle = this.#runs.size === 0 && !this.#hasRunSinceTick
        this.#hasRunSinceTick = false
        return isIdle
      },
    })
    this.#ports = ports
    this.#passPorts = {
      reads,
      maxReadBytes,
      sources: new Map(this.#sources.all.map(source => [source.group, source])),
      sizeError: () =>
        rangeError(
          `the query reads more than ${maxReadBytes >> 20} MiB: use smaller pages, or raise the heap limit`,
        ),
      memoryError: pass => this.#memoryError(pass),
    }
  }

  /** Throws the error of the function, or `Unavailable` at the deadline. */
  async run<Result>(body: Body<Result>, caller: Caller): Promise<Result> {
    const { dueAt } = caller
    if (typeof body !== 'function') throw usageError('query needs a function: use app.query(db => …)')
    const { freshness, store } = this.#ports.reads
    const { environment } = store
    const since = freshness.now()
    const { promise: expired, resolve } = Promise.withResolvers<undefined>()
    const cancel = environment.schedule(dueAt - environment.nowMs(), () => resolve(undefined))
    this.#hasRunSinceTick = true
    this.#sources.activate()
    const run: Run = { pass: new Pass(this.#passPorts), isContended: false, usage: caller.usage, expired }
    this.#runs.add(run)
    try {
      for (let pauseMs: number = backoffMs.first; ; pauseMs = Math.min(2 * pauseMs, backoffMs.max)) {
        const outcome = await this.#attempt(run, body, since)
        if (!(outcome instanceof Error))
          return 'value' in outcome ? outcome.value : Promise.reject(outcome.error)
        if (!(outcome instanceof Unavailable)) throw outcome
        if (environment.nowMs() + pauseMs >= dueAt)
          throw new Unavailable(
            `the query has no result by its deadline: ${run.isContended ? contention : outcome.message}`,
          )
        run.pass.discard()
        await environment.sleep(pauseMs)
        run.pass = new Pass(this.#passPorts)
      }
    } finally {
      run.pass.discard()
      this.#runs.delete(run)
      cancel()
    }
  }

  /** Resolves to an error if the reads have not formed a snapshot. */
  async #attempt<Result>(run: Run, body: Body<Result>, since: Ticket): Promise<CallResult<Result> | Error> {
    for (let count = 0; count < maxPasses; count++) {
      const { pass, usage, expired } = run
      if (count > 0 && usage) usage.retries += 1
      const pace = new Pace(this.#ports.slicer)
      const called = this.#call(body, databaseOf(pass, this.#ports, pace, usage), pace)
      const outcome = await Promise.race([called, expired])
      pass.close()
      pace.close(0)
      if (pass.failure !== undefined) return pass.failure
      if (outcome === undefined)
        return new Unavailable(
          pass.searchProgress ?? 'its function has not returned, or its reads have had no response',
        )
      const verified = pass.verify(since).then(
        () => pass.failure ?? true,
        (error: Error) => error,
      )
      const verdict = await Promise.race([verified, expired])
      if (verdict !== true) return verdict ?? new Unavailable('no quorum has confirmed its reads')
      const snapshotAt = pass.snapshotAt()
      if (snapshotAt === 'now' || (snapshotAt ?? 0) > since) return outcome
      run.isContended ||= snapshotAt === undefined && count > 0
      run.pass = pass.next()
    }
    return new Unavailable(contention)
  }

  #call<Result>(body: Body<Result>, db: Database & Searchable, pace: Pace): Promise<CallResult<Result>> {
    return asBody(this.#ports.cluster, pace, async () => body(db), true).then(
      value => ({ value }),
      (error: unknown) => ({ error }),
    )
  }

  /** The largest query always continues, so that one of them finishes. */
  #memoryError({ heldBytes }: Pass): Unavailable | undefined {
    const { maxReadBytes } = this.#passPorts
    // Small queries are bounded by admission control, like other calls.
    if (heldBytes < maxReadBytes / 256) return undefined
    const sizes = Array.from(this.#runs, ({ pass }) => pass.heldBytes)
    const isOverLimit = sizes.reduce((sum, size) => sum + size, 0) > maxTotalBytes
    return isOverLimit && sizes.some(size => size > heldBytes)
      ? new Unavailable('concurrent queries hold too much memory')
      : undefined
  }
}
