/** [MG12] The requests of one call of `check` or `migrate`: passes over the keyspace, retries, and progress reports. */

import {
  AccessDenied,
  DefiniteError,
  IndefiniteError,
  Refused,
  Unavailable,
} from '@synod/cluster/client/errors.ts'
import type { Found } from '@synod/cluster/client/optimistic-retry.ts'
import * as is from '@synod/cluster/config/option-rules.ts'
import type { OptionRules } from '@synod/cluster/config/unknown-options.ts'
import { isStorageFull } from '../budget/storage-pause.ts'
import { Pace, type TimeSlicer } from '../budget/time-slices.ts'
import { loadDefaults } from '../calls/version-record.ts'
import type { Actor } from '../model/actors/definition.ts'
import { NewerState } from '../model/actors/row.ts'
import { UnreadableState } from '../model/actors/unreadable.ts'
import type { Caller } from '../model/environment.ts'
import { count } from '../queries/count.ts'
import { listQuery } from '../queries/query.ts'
import { select } from '../queries/sources.ts'
import type { ScanPorts } from '../transactions/duplicate-scan.ts'

/** The progress of `check` or `migrate`. */
export interface DataProgress {
  /** `check` has the phases `checking`, `duplicates` and `runs`. The others belong to `migrate`. */
  readonly phase: 'checking' | 'duplicates' | 'runs' | 'rewriting' | 'verifying' | 'enforcing'
  /** The actors that the current pass over the data has read. */
  readonly done: number
  /** The actors that were stored at the start. */
  readonly total: number
  /** Present while a request is being retried: its last error. */
  readonly waitingFor?: string
}

/** The options that `check` and `migrate` have in common. */
export interface DataScanOptions {
  /** Called after each page of data, and before each retry. */
  readonly onProgress?: ((progress: DataProgress) => void) | undefined
  /** How long one request is retried while the cluster is unavailable, overloaded or full. Default: 60,000. */
  readonly timeoutMs?: number | undefined
  /** Stops the call, which then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined
}

/** With a `timeoutMs` of 0, no request is retried. */
export const scanRules: OptionRules<DataScanOptions> = {
  onProgress: is.callback,
  timeoutMs: is.delay,
  signal: is.signal,
}

export interface ScannerPorts extends ScanPorts {
  readonly slicer: TimeSlicer
  /** Whether the application has left or closed. */
  hasEnded(): boolean
}

export interface ScannedRow extends Found {
  readonly key: string
}

const defaultTimeoutMs = 60_000
const backoffMs = { first: 50, max: 5_000 } as const

export class Scanner {
  /** The actors that the current pass has read. Its visitor counts them. */
  done = 0
  readonly lists: ScannerPorts['lists']
  readonly #ports: ScannerPorts
  readonly #options: DataScanOptions
  readonly #timeoutMs: number
  readonly #pace: Pace
  #phase: DataProgress['phase']
  #total = 0
  #isClosed = false

  constructor(ports: ScannerPorts, options: DataScanOptions, phase: DataProgress['phase']) {
    this.lists = ports.lists
    this.#ports = ports
    this.#options = options
    this.#timeoutMs = options.timeoutMs ?? defaultTimeoutMs
    this.#pace = new Pace(ports.slicer)
    this.#phase = phase
  }

  /** Requests that are still in flight when `work` fails are not retried. */
  async run<Result>(actors: readonly Actor[], work: () => Promise<Result>): Promise<Result> {
    try {
      for (const actor of actors)
        if (actor.earlierDefaults?.isLoaded === false)
          await this.call(async caller => loadDefaults(this.lists.store, actor, caller))
      if (this.#options.onProgress !== undefined)
        for (const actor of actors) this.#total += await this.#count(actor)
      return await work()
    } finally {
      this.#isClosed = true
    }
  }

  /** Unlike `app.count`, it never lets a definition replace the registered one. */
  #count(actor: Actor): Promise<number> {
    return count(listQuery(actor, '', {}), (query, limit, skip) =>
      this.call(async caller => {
        const request = { query, limit, skip, bound: undefined, caller }
        return (await select(this.lists, request)).selections
      }),
    )
  }

  enter(phase: DataProgress['phase']): void {
    this.#phase = phase
    this.#report()
  }

  /** Visits every row in key order. The next page is read meanwhile. */
  async pass(
    phase: DataProgress['phase'],
    visit: (row: ScannedRow) => Promise<void> | undefined,
    afterPage?: () => Promise<void>,
  ): Promise<void> {
    const read = (after?: string) =>
      inBackground(this.call(caller => this.lists.store.scan('', after, caller)))
    this.done = 0
    this.enter(phase)
    for (let next: ReturnType<typeof read> | undefined = read(); next !== undefined; ) {
      const { entries, more }: Awaited<typeof next> = await next
      next = more ? read(entries.at(-1)?.key) : undefined
      for (const row of entries) {
        // On a member, the application's functions share the event loop with its node.
        const pause = visit(row) ?? this.#pace.pause()
        if (pause !== undefined) await pause
      }
      await afterPage?.()
      this.#report()
    }
  }

  /** Returns a promise if the caller has used up its time slice. */
  pause(): Promise<void> | undefined {
    return this.#pace.pause()
  }

  /** `step` must be safe to repeat after an unknown outcome. */
  readonly call = <Result>(step: (caller: Caller) => Promise<Result>): Promise<Result> =>
    this.retry(() => this.#ports.call(step))

  async retry<Result>(attempt: () => Promise<Result>): Promise<Result> {
    const { environment } = this.lists.store
    let dueAt: number | undefined
    for (let pauseMs: number = backoffMs.first; ; pauseMs = Math.min(2 * pauseMs, backoffMs.max)) {
      this.#options.signal?.throwIfAborted()
      try {
        return await attempt()
      } catch (error) {
        dueAt ??= environment.nowMs() + this.#timeoutMs
        if (!isTransient(error) || this.#hasEnded || environment.nowMs() >= dueAt) throw error
        this.#report(error.message)
        await environment.sleep(pauseMs * (1 - environment.random() / 2))
        if (this.#hasEnded) throw error
      }
    }
  }

  get #hasEnded(): boolean {
    return this.#isClosed || this.#ports.hasEnded()
  }

  #report(waitingFor?: string): void {
    const progress = { phase: this.#phase, done: this.done, total: this.#total }
    this.#options.onProgress?.(waitingFor === undefined ? progress : { ...progress, waitingFor })
  }
}

function isTransient(error: unknown): error is Error {
  return error instanceof Unavailable || error instanceof IndefiniteError || isStorageFull(error)
}

/** Whether the rows of a request have caused its error, so that requests for other rows can still succeed. */
export function isDataError(error: unknown): boolean {
  if (isTransient(error) || error instanceof AccessDenied) return false
  if (error instanceof Refused) return error.reason !== 'unsupported'
  return error instanceof DefiniteError || error instanceof NewerState || error instanceof UnreadableState
}

/** For a promise that is awaited later, or not at all after another error. Its rejection must not end the process. */
export function inBackground<Result>(promise: Promise<Result>): Promise<Result> {
  promise.catch(() => undefined)
  return promise
}
