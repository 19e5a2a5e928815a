/** The callers of the table benchmark in one process. A wrong result throws. */
import { setImmediate } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import type { Measured } from '../figures/figure.ts'
import { Latencies } from '../figures/latencies.ts'
import { entriesOf, type Issue, issue, keyOf, placeOf, type Table } from './issues.ts'

/** `target`: a multiple of PostgreSQL's rate. Writes run last, because `cold` and `list` expect the initial rows. */
export const tableWorkloads = {
  get: { title: 'get of any row', callers: 16, target: 1.3 },
  hot: { title: 'get among 1,000 rows', callers: 16, target: 3 },
  page: { title: 'page of 25, by an index', callers: 16, target: 1.2 },
  cold: { title: 'page of 25, from any place of an index', callers: 16, target: 0.4 },
  list: { title: 'list the whole type, in rows', callers: 1, target: 0.7 },
  update: { title: 'update an indexed field', callers: 16, target: 1 },
  insert: { title: 'insert', callers: 16, target: 0.6 },
  load: { title: 'load, 200 per transaction, in rows', callers: 2, target: 0.25 },
} as const
export type WorkloadName = keyof typeof tableWorkloads

export interface Round {
  readonly workload: WorkloadName
  readonly callers: number
  readonly seconds: number
}

/** The initial size of the table, and the position of this process among those that call it. */
export type Share = Readonly<Record<'rows' | 'at' | 'processes', number>>

export const hotRows = 1_000
const [pageRows, listRows, loadRows, verifiedRows] = [25, 1_000, 200, 300]

const below = (bound: number): number => Math.floor(Math.random() * bound)

function check(isCorrect: boolean, what: string): void {
  if (!isCorrect) throw new Error(`wrong result of ${what}`)
}

export class TableLoad {
  readonly #table: Table
  readonly #share: Share
  readonly #hotKeys = Array.from({ length: hotRows }, (_, id) => keyOf(id))
  #cursor: { after?: string; listed: number } = { listed: 0 }
  #inserted = 0
  /** The acknowledged writes since the last `verify`. */
  #written: { readonly id: number; readonly updatedAt?: Date }[] = []

  constructor(table: Table, share: Share) {
    this.#table = table
    this.#share = share
  }

  /** `done` counts the rows of `list` and `load`, and the calls of the other workloads. */
  async round({ workload, callers, seconds }: Round): Promise<Measured & { readonly done: number }> {
    const latencies = new Latencies()
    const fromMs = performance.now()
    let done = 0
    const caller = async (): Promise<void> => {
      for (let startMs = fromMs; startMs < fromMs + seconds * 1_000; startMs = performance.now()) {
        const count = await this.#operations[workload]()
        done += count
        latencies.add(performance.now() - startMs)
        // Like a request handler, a caller returns to the event loop even if its result needed no I/O.
        await setImmediate()
      }
    }
    await Promise.all(Array.from({ length: callers }, caller))
    return { ...latencies.measured(1), done, rate: (done * 1_000) / (performance.now() - fromMs) }
  }

  /** Reads a sample of the written rows back. */
  async verify(): Promise<void> {
    const written = this.#written.splice(0)
    const step = Math.ceil(written.length / verifiedRows)
    for (const { id, updatedAt } of written.filter((_, at) => at % step === 0)) {
      const [found, created] = [await this.#table.get(keyOf(id)), issue(id, this.#share.rows)]
      // Concurrent updates of a row commit in any order, so a row may have the values of another.
      const isUpdated = found?.body === created.body && found.updatedAt > created.updatedAt
      check(updatedAt ? isUpdated : isDeepStrictEqual({ ...found }, created), `reading row ${id} back`)
    }
  }

  readonly #operations: Readonly<Record<WorkloadName, () => Promise<number>>> = {
    get: () => this.#get(below(this.#share.rows)),
    hot: () => this.#get(below(hotRows)),
    page: async () => {
      const { project } = placeOf(below(this.#share.rows), this.#share.rows)
      const page = await this.#table.page(project, pageRows)
      const isInOrder = (row: Issue, at: number): boolean =>
        row.project === project && row.updatedAt.getTime() <= (page[at - 1] ?? row).updatedAt.getTime()
      check(page.length === pageRows && page.every(isInOrder), `a page of ${project}`)
      return 1
    },
    // The pages of `page` fit into the cache together, but these cover the whole table.
    cold: async () => {
      const { rows } = this.#share
      const { project } = placeOf(below(rows), rows)
      const from = below(placeOf(rows, rows).number - pageRows + 1)
      const page = await this.#table.numbered(project, from, pageRows)
      const isInOrder = (row: Issue, at: number): boolean =>
        row.project === project && row.number === from + at
      check(page.length === pageRows && page.every(isInOrder), `a page of ${project} from ${from}`)
      return 1
    },
    // It continues across rounds, so that it does not read only the first rows, which would then be cached.
    list: async () => {
      const entries = await this.#table.list(this.#cursor.after, listRows)
      for (const [key, { title }] of entries) {
        check(key > (this.#cursor.after ?? '') && title.length > 0, `list at ${key}`)
        this.#cursor.after = key
        this.#cursor.listed++
      }
      if (entries.length > 0) return entries.length
      check(this.#cursor.listed === this.#share.rows, `list: ${this.#cursor.listed} rows`)
      this.#cursor = { listed: 0 }
      return 0
    },
    update: async () => {
      const [id, updatedAt] = [below(this.#share.rows), new Date()]
      const row = await this.#table.update(keyOf(id), { priority: below(5), updatedAt })
      check(row.updatedAt.getTime() === updatedAt.getTime(), `updating row ${id}`)
      this.#written.push({ id, updatedAt })
      return 1
    },
    insert: () => this.#insert(1),
    load: () => this.#insert(loadRows),
  }

  async #get(id: number): Promise<number> {
    const row = await this.#table.get(this.#hotKeys[id] ?? keyOf(id))
    const { project, number } = placeOf(id, this.#share.rows)
    check(row?.project === project && row.number === number && row.createdAt instanceof Date, `row ${id}`)
    return 1
  }

  async #insert(length: number): Promise<number> {
    const { rows, at, processes } = this.#share
    const ids = Array.from({ length }, () => rows + at + processes * this.#inserted++)
    await this.#table.insert(entriesOf(ids, rows))
    for (const id of ids) this.#written.push({ id })
    return length
  }
}
