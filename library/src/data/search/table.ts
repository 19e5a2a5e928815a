/** The words of one search index and prefix. It loads the stored actors once, and then applies their changes. */

import { detached } from '@synod/cluster/client/tracing.ts'
import { rangeError } from '@synod/runtime/protocol'
import { Pace, type TimeSlicer } from '../budget/time-slices.ts'
import type { Listing } from '../model/reads.ts'
import type { RowChange } from '../replica/change-stream.ts'
import type { Ranking, RankRequest, SearchScope } from '../snapshots/search.ts'
import type { DeclaredSearch } from './model/definition.ts'
import { changedTexts, searchIndexOf, type Texts, textsIn } from './model/texts.ts'
import { TaskQueue } from './task-queue.ts'
import { type Steps, WordIndex } from './word-index.ts'

export interface TablePorts {
  readonly slicer: TimeSlicer
  readonly limits: { readonly actors: number; readonly bytes: number }
  /** These two include every change that the table has received. */
  count(): Promise<number>
  page(after: string | undefined): Promise<Listing<object>>
  /** `bytes` or `size` may have changed. */
  onResize(): void
}

/** Estimates of the heap that each takes, without its characters. */
const overheadBytes = { table: 3_000, key: 150 } as const

export class SearchTable {
  readonly scope: SearchScope
  /** Set once it is closed. A `RangeError` means that the prefix exceeds a limit. */
  error: Error | undefined
  isBuilt = false
  readonly #ports: TablePorts
  readonly #declared: DeclaredSearch
  /** Loads, changes and searches pause, and must not overlap. */
  readonly #tasks = new TaskQueue()
  /** The tasks share it, because many short ones can follow each other in one turn. */
  readonly #pace: Pace
  readonly #pending = new Map<string, Texts>()
  readonly #unreadable = new Set<string>()
  #index = new WordIndex()
  /** Of `#pending` and `#unreadable`. */
  #otherBytes = 0
  #isUpdateQueued = false
  #building: Promise<void> | undefined
  #total: number | undefined
  /** The last key that it has loaded. */
  #after: string | undefined

  constructor(scope: SearchScope, ports: TablePorts) {
    this.scope = scope
    this.#ports = ports
    this.#pace = new Pace(ports.slicer)
    this.#declared = searchIndexOf(scope.actor, scope.index)
  }

  get size(): number {
    return this.#index.size + this.#unreadable.size
  }

  get bytes(): number {
    return overheadBytes.table + 4 * this.scope.prefix.length + this.#index.bytes + this.#otherBytes
  }

  get isBuilding(): boolean {
    return this.#building !== undefined && !this.isBuilt
  }

  get name(): string {
    const { actor, index, prefix } = this.scope
    return `the search index ${index} of ${actor.type}${prefix && ` with the prefix ${prefix}`}`
  }

  get progress(): string {
    const counts = this.#total === undefined ? '' : `, and has ${this.size} of ${this.#total} actors`
    return `${this.name} is still being built${counts}: retry later, or call prepareSearch at startup`
  }

  /** Callers share one build. After an error, the next call continues it. */
  build(): Promise<void> {
    if (this.error !== undefined) return Promise.reject(this.error)
    this.#building ??= detached(() => this.#load()).catch((error: unknown) => {
      this.#building = undefined
      throw error
    })
    return this.#building
  }

  /** Called while a replica applies the change, so the words are indexed later. */
  onChange(key: string, change: RowChange): void {
    if (this.error !== undefined) return
    const texts = changedTexts(this.scope.actor, this.scope.index, change)
    if (texts === false) return
    this.#takePending(key)
    this.#pending.set(key, texts)
    this.#otherBytes += bytesOf(key, texts)
    this.#onResize()
    if (this.#isUpdateQueued) return
    this.#isUpdateQueued = true
    void detached(() => this.#tasks.run(() => this.#paced(this.#update())))
  }

  /** The result includes every change that the table has received. */
  rank(request: RankRequest): Promise<Ranking> {
    return this.#tasks.run(async () => {
      await this.#paced(this.#update())
      this.#requireOpen()
      const unreadable = [...this.#unreadable].slice(0, request.limit)
      return { ...(await this.#paced(this.#index.rank(request))), unreadable }
    })
  }

  close(error: Error): void {
    this.error ??= error
    this.#index = new WordIndex()
    this.#pending.clear()
    this.#unreadable.clear()
    this.#otherBytes = 0
  }

  async #load(): Promise<void> {
    const { count, page, limits } = this.#ports
    this.#total ??= await count()
    if (this.#total > limits.actors) this.#reject(`has more than ${limits.actors} actors`)
    while (!this.isBuilt) {
      // A change that arrives during the read waits for this task, so an older page never replaces it.
      await this.#tasks.run(async () => {
        this.#requireOpen()
        const actors = await page(this.#after)
        await this.#paced(this.#addPage(actors))
        this.#requireOpen()
        this.#after = actors.next
        this.isBuilt = actors.next === undefined
      })
    }
  }

  *#addPage(actors: Listing<object>): Steps<void> {
    const { actor, index } = this.scope
    for (const { key } of actors.unreadable) yield* this.#set(key, null)
    for (const { key, state } of actors) {
      yield* this.#set(key, textsIn(actor, index, state))
      this.#onResize()
    }
    this.#onResize()
  }

  /** Later changes queue another update, so constant writes cannot keep a search waiting. */
  *#update(): Steps<void> {
    this.#isUpdateQueued = false
    if (this.#pending.size === 0) return
    for (const key of [...this.#pending.keys()]) yield* this.#set(key, this.#takePending(key))
    if (this.#index.isMostlyDeleted) {
      const compacted = yield* this.#index.compacted()
      if (this.error === undefined) this.#index = compacted
    }
    this.#onResize()
  }

  #takePending(key: string): Texts {
    const texts = this.#pending.get(key)
    if (this.#pending.delete(key)) this.#otherBytes -= bytesOf(key, texts)
    return texts
  }

  *#set(key: string, texts: Texts): Steps<void> {
    yield
    if (this.error !== undefined) return
    this.#index.delete(key)
    if (this.#unreadable.delete(key)) this.#otherBytes -= bytesOf(key)
    if (texts) yield* this.#index.add(key, texts, this.#declared)
    if (texts !== null) return
    this.#unreadable.add(key)
    this.#otherBytes += bytesOf(key)
  }

  async #paced<Result>(steps: Steps<Result>): Promise<Result> {
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done) return step.value
      const pause = this.#pace.pause()
      if (pause !== undefined) await pause
    }
  }

  /** The cache would drop a table of this size, and the next search would repeat the build. */
  #onResize(): void {
    const { limits, onResize } = this.#ports
    if (this.isBuilt || this.bytes <= limits.bytes) onResize()
    else this.#reject(`needs more than ${limits.bytes >> 20} MiB of memory`)
  }

  /** The cache keeps the closed table, so that further searches get its error without a build. */
  #reject(problem: string): void {
    const remedy = 'search a longer prefix, or fill a search server with a feed (docs/how-to/feeds.md)'
    this.close(rangeError(`${this.name} ${problem}: ${remedy}`))
    this.#ports.onResize()
  }

  #requireOpen(): void {
    if (this.error !== undefined) throw this.error
  }
}

function bytesOf(key: string, content?: Texts): number {
  const strings = content ? [...content.texts, ...content.filterWords] : []
  return strings.reduce((sum, text) => sum + 2 * text.length, overheadBytes.key + 2 * key.length)
}
