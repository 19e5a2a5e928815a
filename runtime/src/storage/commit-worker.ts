/** [ST70] The thread that owns `node.db`. It runs the ordinary store, with all its settings and checks. */
import type { KeyRange } from '../actor.ts'
import type { ActorId, NodeId } from '../address.ts'
import { encode } from '../codec.ts'
import { type CommitRequest, type CommitResponse, sentError, sharedClockMs } from './commit-protocol.ts'
import { openSqlite, type SqliteOptions, type SqliteStorage } from './sqlite/sqlite.ts'
import type { Identity, Sighting, StoreSpace, Write } from './storage.ts'
import { serve } from './thread-server.ts'

/** What changes only by `setIdentity` and `raise`. */
export interface StoreFacts {
  readonly identity: Identity | undefined
  readonly clusterVersion: number
  readonly hole: string | undefined
}

/** The values are encoded. An empty page ends the walk. */
export type Page = readonly (readonly [key: string, value: Uint8Array])[]

interface Walk {
  readonly rows: Iterator<readonly [string, unknown]>
  /** Thrown with the next page, because the caller may not read that far. */
  error?: unknown
}

const maxPage = { rows: 1_000, bytes: 1 << 20 }
/** This thread opens files only to free disk space, and to save files that were deleted. */
const spareDescriptors = 4

let store: SqliteStorage
let turn = 0
const walks = new Map<number, Walk>()

/** A view would take the encoder's whole buffer along. */
const encoded = (value: unknown): Uint8Array => new Uint8Array(encode(value))

function committing(commit: () => void): number {
  try {
    commit()
    return sharedClockMs()
  } finally {
    turn = store.turn()
  }
}

const methods = {
  open(folder: string, options: SqliteOptions): Pick<SqliteStorage, 'file' | 'repairs' | 'warning'> {
    store = openSqlite(folder, { ...options, isLocked: true, spareDescriptors })
    turn = store.turn()
    return { file: store.file, repairs: store.repairs, warning: store.warning }
  },
  /** Both commits return the time of their end. */
  commitEntry: (number: number, entry: Uint8Array): number =>
    committing(() => store.commitEntry(number, entry)),
  commit: (number: number, writes: readonly Write[], sightings?: ReadonlyMap<NodeId, Sighting>): number =>
    committing(() => store.commit(number, writes, sightings)),
  facts: (): StoreFacts => ({
    identity: store.identity(),
    clusterVersion: store.clusterVersion(),
    hole: store.hole(),
  }),
  setIdentity: (identity: Identity, sightings?: ReadonlyMap<NodeId, Sighting>): void =>
    store.setIdentity(identity, sightings),
  raise: (version: number): void => store.raise(version),
  get: (actor: ActorId, key: string): Uint8Array => encoded(store.rows(actor).get(key)),
  nextPage(id: number, actor: ActorId, range: KeyRange | undefined): Page {
    const walk = walks.get(id) ?? { rows: store.rows(actor).entries(range)[Symbol.iterator]() }
    walks.set(id, walk)
    const page: Page[number][] = []
    try {
      for (let bytes = 0; !('error' in walk) && bytes < maxPage.bytes && page.length < maxPage.rows; ) {
        const next = walk.rows.next()
        if (next.done) break
        const value = encoded(next.value[1])
        page.push([next.value[0], value])
        bytes += value.length
      }
    } catch (error) {
      walk.error = error
    }
    if (page.length === 0 && 'error' in walk) throw walk.error
    return page
  },
  endWalk: (id: number): void => void walks.delete(id),
  actors: (): ActorId[] => store.actors(),
  sightings: (): ReadonlyMap<NodeId, Sighting> => store.sightings(),
  space: (): StoreSpace => store.space(),
  maintainSpace(stateBytes: number): StoreSpace {
    store.maintainSpace(stateBytes)
    return store.space()
  },
  purge: (): boolean => store.purgeSync(),
  limitBytes: (bytes: number): void => store.limitBytes(bytes),
  close(): void {
    walks.clear()
    store.close()
  },
}
export type CommitWorker = typeof methods

function execute([method, ...parameters]: CommitRequest): CommitResponse {
  try {
    const result = (methods[method] as (...parameters: unknown[]) => unknown)(...parameters)
    return [turn, result]
  } catch (error) {
    return [turn, undefined, sentError(error)]
  }
}

serve(execute, { blockMs: 100 })
