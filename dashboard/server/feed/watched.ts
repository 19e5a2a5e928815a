/** One view with one query, read for everybody who watches it, as long as somebody does. */
import { errorMessage, logToStderr } from '@synod/cli/edge'
import { difference, type Value } from '../../shared/merge-patch.ts'
import type { Sources, View } from '../views/view.ts'
import { Unreadable } from '../views/view.ts'
import type { Turns } from './turns.ts'

interface Problem {
  readonly problem: string
  /** The role may not read the view, so it is not tried again. */
  readonly isForbidden?: true
}

export type News =
  | { readonly number: number; readonly value: Value }
  | { readonly number: number; readonly patch: Value }
  /** The view cannot be read now. The last value stays. */
  | ({ readonly number: number } & Problem)

export interface Watcher {
  /** Returns false if the watcher has not taken the news before. It gets a whole value later. */
  tell(news: News): boolean
}

/** A view that never changes is tried again so often if it cannot be read. */
const tryAgainMs = 2_000
/** Of an old moment, there is news only when a node that was down can tell of it again. */
const oldMoment = { afterMs: 30_000, everyMs: 30_000 } as const

export class Watched {
  readonly #view: View
  readonly #query: object
  readonly #sources: Sources
  readonly #turns: Turns
  /** Whether each watcher has the last value. */
  readonly #watchers = new Map<Watcher, boolean>()
  #value: Value | undefined
  #problem: Problem | undefined
  #number = 0
  #timer: NodeJS.Timeout | undefined
  #isReading = false

  /** `turns`: for the first read, shared by all queries of a view. */
  constructor(view: View, query: object, sources: Sources, turns: Turns) {
    this.#view = view
    this.#query = query
    this.#sources = sources
    this.#turns = turns
  }

  get isWatched(): boolean {
    return this.#watchers.size > 0
  }

  add(watcher: Watcher): void {
    this.#watchers.set(watcher, this.#value !== undefined && this.#sendWholeValue(watcher))
    if (this.#problem !== undefined) watcher.tell({ number: this.#number, ...this.#problem })
    if (this.#timer === undefined && !this.#isReading) void this.#begin()
  }

  delete(watcher: Watcher): void {
    this.#watchers.delete(watcher)
    if (this.isWatched) return
    clearTimeout(this.#timer)
    this.#timer = undefined
  }

  #sendWholeValue(watcher: Watcher): boolean {
    return this.#value !== undefined && watcher.tell({ number: this.#number, value: this.#value })
  }

  /** Somebody who holds a key asks for another moment many times a second, and no longer wants those before. */
  async #begin(): Promise<void> {
    this.#isReading = true
    const end = await this.#turns.take()
    if (this.isWatched) await this.#read()
    else this.#isReading = false
    end()
  }

  async #read(): Promise<void> {
    const beganAt = performance.now()
    this.#isReading = true
    try {
      this.#take((await this.#view.read(this.#query, this.#sources)) as Value)
    } catch (error) {
      this.#fail(error)
    }
    this.#isReading = false
    if (!this.isWatched) return
    const everyMs = this.#everyMs()
    if (everyMs === undefined || this.#isFinal()) return
    // A slow cluster is not asked more often than it can answer.
    const tookMs = performance.now() - beganAt
    this.#timer = setTimeout(() => void this.#read(), Math.max(everyMs - tookMs, tookMs, 10))
  }

  #everyMs(): number | undefined {
    const { everyMs } = this.#view
    if (this.#problem !== undefined) return this.#problem.isForbidden ? undefined : (everyMs ?? tryAgainMs)
    const { at = Number.POSITIVE_INFINITY }: { readonly at?: number } = this.#query
    const isOld = Date.now() - at > oldMoment.afterMs
    return everyMs !== undefined && isOld ? Math.max(everyMs, oldMoment.everyMs) : everyMs
  }

  #isFinal(): boolean {
    return (
      this.#value !== undefined &&
      this.#problem === undefined &&
      this.#view.isFinal?.(this.#value, this.#query) === true
    )
  }

  #take(value: Value): void {
    const patch = this.#value === undefined ? value : difference(this.#value, value)
    const isFirst = this.#value === undefined
    const isBack = this.#problem !== undefined
    this.#problem = undefined
    if (patch !== undefined || isBack) this.#number += 1
    this.#value = value
    for (const [watcher, isUpToDate] of this.#watchers) {
      if (isFirst || !isUpToDate || isBack) this.#watchers.set(watcher, this.#sendWholeValue(watcher))
      else if (patch !== undefined) this.#watchers.set(watcher, watcher.tell({ number: this.#number, patch }))
    }
  }

  #fail(error: unknown): void {
    const problem = errorMessage(error)
    if (!(error instanceof Unreadable)) logToStderr(`cannot read a view: ${problem}`)
    if (problem === this.#problem?.problem) return
    const isForbidden = error instanceof Unreadable && error.status === 403
    this.#problem = { problem, ...(isForbidden && { isForbidden }) }
    this.#number += 1
    for (const watcher of this.#watchers.keys()) watcher.tell({ number: this.#number, ...this.#problem })
  }
}
