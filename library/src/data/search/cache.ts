/**
 * The search tables of one application. They share one stream of changes from each group, and one memory limit. A table is a
 * cache in the process that searches, so nothing is stored or replicated.
 *
 * A search includes every write that was acknowledged before its call:
 * 1. A table follows the changes of its type before it lists the actors.
 * 2. A search first awaits a read point.
 * 3. A table is dropped if changes are lost, or if its definition is replaced.
 */

import { Unavailable } from '@synod/cluster/client/errors.ts'
import { oldLimitBytes } from '@synod/cluster/node/capacity/heap-limit.ts'
import { getOrCreate } from '@synod/runtime/protocol'
import type { TimeSlicer } from '../budget/time-slices.ts'
import type { Group } from '../groups/groups.ts'
import { actorIn } from '../model/actors/keys.ts'
import type { Listing } from '../model/reads.ts'
import { count } from '../queries/count.ts'
import { pageOf } from '../queries/list.ts'
import type { OffsetPorts } from '../queries/offset.ts'
import { listQuery } from '../queries/query.ts'
import { merge } from '../queries/selection.ts'
import { type ListPorts, select } from '../queries/sources.ts'
import type { Commit } from '../replica/change-stream.ts'
import type { Ranker, Ranking, RankRequest, SearchScope } from '../snapshots/search.ts'
import { type Source, type SourcePorts, SourceSet } from '../snapshots/source.ts'
import { SearchTable } from './table.ts'
import { TaskQueue } from './task-queue.ts'

export const searchLimits = {
  /** Of one prefix. */
  actors: 200_000,
  /** Of all tables. */
  bytes: Math.min(256 << 20, oldLimitBytes() / 3),
  /** For this long, a prefix that exceeds a limit is rejected without another attempt. */
  rejectionMs: 300_000,
  pageRows: 500,
}

const readTimeoutMs = 10_000

interface Entry {
  readonly table: SearchTable
  /** Its share of `SearchCache.bytes`. */
  bytes: number
  expiresAtMs?: number
}

export class SearchCache implements Ranker {
  bytes = 0
  readonly #lists: ListPorts
  readonly #slicer: TimeSlicer
  readonly #sources: SourceSet
  /** By `idOf`. The least recently searched is first. */
  readonly #entries = new Map<string, Entry>()
  /** By type: the indexes that have had a table. */
  readonly #indexes = new Map<string, Set<string>>()
  /** Concurrent reads share a read point, so the pages of many builds would all be decoded in one turn. */
  readonly #pageQueues = new Map<Source | undefined, TaskQueue>()
  /** It is not evicted while it is being built, so that builds cannot evict each other forever. */
  #firstBuild: SearchTable | undefined
  #hasEnded = false

  constructor(reads: SourcePorts, lists: ListPorts, slicer: TimeSlicer) {
    this.#lists = lists
    this.#slicer = slicer
    this.#sources = new SourceSet(reads, {
      changed: commit => this.#onCommit(commit),
      lost: group => this.#onLost(group),
      isIdle: () => this.#entries.size === 0,
    })
  }

  /** Resolves when the table is built, however long that takes. */
  async prepare(scope: SearchScope): Promise<void> {
    await this.#build(this.#open(scope))
  }

  async rank(request: RankRequest, dueAt: number): Promise<Ranking> {
    const { scope } = request
    const { environment } = this.#lists.store
    const table = this.#open(scope)
    if (!table.isBuilt) {
      const expired = Promise.withResolvers<never>()
      const expire = (): void => expired.reject(new Unavailable(table.progress))
      const cancel = environment.schedule(Math.max(0, dueAt - environment.nowMs()), expire)
      await Promise.race([this.#build(table), expired.promise]).finally(cancel)
    }
    await Promise.all(this.#sourcesOf(scope).map(source => source.sync()))
    return table.rank(request)
  }

  progressOf(scope: SearchScope): string | undefined {
    const table = this.#entries.get(idOf(scope.actor.type, scope.index, scope.prefix))?.table
    return table?.isBuilt === false ? table.progress : undefined
  }

  end(): void {
    this.#hasEnded = true
    for (const id of this.#entries.keys()) this.#drop(id, 'the process is leaving')
    this.#sources.stop()
  }

  async #build(table: SearchTable): Promise<void> {
    // The table must receive every change that its pages can lack.
    for (const source of this.#sourcesOf(table.scope)) {
      await source.probe.starting
      if (table.error === undefined) source.follow([table.scope.actor.type], true)
    }
    await table.build()
  }

  #open(scope: SearchScope): SearchTable {
    if (this.#hasEnded) throw new Unavailable('the process has left the cluster')
    const { actor, index, prefix } = scope
    const id = idOf(actor.type, index, prefix)
    const known = this.#entries.get(id)
    // Another definition may have other fields, filters, stems, defaults or migration steps.
    if (known !== undefined && known.table.scope.actor !== actor) this.#drop(id, 'its definition has changed')
    if ((known?.expiresAtMs ?? Number.POSITIVE_INFINITY) <= this.#lists.store.environment.nowMs())
      this.#drop(id, 'it exceeded a limit')
    const entry = this.#entries.get(id) ?? this.#newEntry(id, scope)
    this.#entries.delete(id)
    this.#entries.set(id, entry)
    getOrCreate(this.#indexes, actor.type, () => new Set()).add(index)
    this.#onResize(id, entry)
    this.#sources.activate()
    return entry.table
  }

  #newEntry(id: string, scope: SearchScope): Entry {
    const queue = getOrCreate(this.#pageQueues, this.#sourcesOf(scope)[0], () => new TaskQueue())
    const table = new SearchTable(scope, {
      slicer: this.#slicer,
      limits: searchLimits,
      count: () => count(listQuery(scope.actor, scope.prefix, {}), this.#select),
      page: after => queue.run(() => this.#readPage(scope, after)),
      onResize: () => this.#onResize(id, entry),
    })
    const entry: Entry = { table, bytes: 0 }
    return entry
  }

  async #readPage({ actor, prefix }: SearchScope, after: string | undefined): Promise<Listing<object>> {
    const { pageRows } = searchLimits
    const query = listQuery(actor, prefix, { after })
    const merged = merge(await this.#select(query, pageRows, undefined), query.interval)
    return pageOf(query, merged, pageRows, undefined, undefined, true)
  }

  readonly #select: OffsetPorts['read'] = async (query, limit, skip) => {
    const caller = { dueAt: this.#lists.store.environment.nowMs() + readTimeoutMs }
    return (await select(this.#lists, { query, limit, skip, bound: undefined, caller })).selections
  }

  #sourcesOf({ actor, prefix }: SearchScope): readonly Source[] {
    const own = this.#lists.groups.ofKeys(actor.type, prefix)
    return this.#sources.all.filter(({ group }) => own.includes(group))
  }

  #onCommit({ changes }: Commit): void {
    for (const change of changes) {
      const { type = '', key = '' } = actorIn(change.row) ?? {}
      for (const index of this.#indexes.get(type) ?? [])
        for (const prefix of prefixesOf(key))
          this.#entries.get(idOf(type, index, prefix))?.table.onChange(key, change)
    }
  }

  #onLost(lost: Group): void {
    for (const [id, { table }] of this.#entries)
      if (this.#sourcesOf(table.scope).some(({ group }) => group === lost))
        this.#drop(id, `the changes of ${lost.name} are no longer retained`)
  }

  #onResize(id: string, entry: Entry): void {
    if (this.#entries.get(id) !== entry) return
    const { table } = entry
    this.bytes += table.bytes - entry.bytes
    entry.bytes = table.bytes
    if (table.error !== undefined)
      entry.expiresAtMs ??= this.#lists.store.environment.nowMs() + searchLimits.rejectionMs
    // The next build tells whether the stored actors exceed a limit.
    if (table.size > searchLimits.actors || table.bytes > searchLimits.bytes)
      this.#drop(id, 'it has grown too large')
    if (!this.#firstBuild?.isBuilding) this.#firstBuild = table.isBuilding ? table : undefined
    for (const [oldest, other] of this.#entries) {
      if (this.bytes <= searchLimits.bytes) break
      if (other.table !== this.#firstBuild)
        this.#drop(oldest, 'the search indexes of this process need too much memory')
    }
  }

  #drop(id: string, reason: string): void {
    const entry = this.#entries.get(id)
    if (entry === undefined) return
    this.#entries.delete(id)
    this.bytes -= entry.bytes
    entry.table.close(new Unavailable(`${entry.table.name} was dropped, because ${reason}`))
  }
}

function idOf(type: string, index: string, prefix: string): string {
  return `${type} ${index.length} ${index}${prefix}`
}

/** `acme/7/a` → `''`, `acme/` and `acme/7/` */
function prefixesOf(key: string): string[] {
  const prefixes = ['']
  for (let slash = key.indexOf('/'); slash >= 0; slash = key.indexOf('/', slash + 1))
    prefixes.push(key.slice(0, slash + 1))
  return prefixes
}
