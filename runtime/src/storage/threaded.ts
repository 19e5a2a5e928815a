/**
 * [ST70] A store whose `node.db` belongs to a commit thread, so that commits do not block the event loop. This thread keeps
 * the folder's lock and the state files.
 */
import { existsSync } from 'node:fs'
import { assert, type KeyRange, type Rows } from '../actor.ts'
import type { ActorId, NodeId } from '../address.ts'
import { decode } from '../codec.ts'
import { StateDirectory } from '../state-files/sqlite/state-files.ts'
import type { HostedStateFiles } from '../state-files/state-files.ts'
import { readTurnMarker, writeTurnMarker } from '../state-files/turn-marker.ts'
import {
  type CommitRequest,
  type CommitResponse,
  type Method,
  receivedError,
  sharedClockMs,
} from './commit-protocol.ts'
import type { CommitWorker, StoreFacts } from './commit-worker.ts'
import { refillDescriptors, reserveDescriptors } from './descriptors.ts'
import { DiskFull } from './disk-space.ts'
import { entryUpTo } from './journal/entry.ts'
import { lockFolder } from './sqlite/file.ts'
import { openSqlite, type SqliteOptions, type SqliteStorage } from './sqlite/sqlite.ts'
import {
  type CommitResult,
  type Identity,
  type Sighting,
  type Storage,
  StorageError,
  type StoreSpace,
  type Write,
} from './storage.ts'
import { type StoreLimits, storeLimits } from './store-limits.ts'
import { type StorageThread, startThread, ThreadEnded } from './thread.ts'
import { mergeWrites } from './turn-writes.ts'

type CommitThread = StorageThread<CommitRequest, CommitResponse>
type Sightings = ReadonlyMap<NodeId, Sighting> | undefined
type ThreadedOptions = Omit<SqliteOptions, 'readOnly'>

/** A store in a data folder, with or without a commit thread. */
export type DiskStorage = Storage &
  Pick<
    SqliteStorage,
    | 'file'
    | 'repairs'
    | 'warning'
    | 'files'
    | 'hole'
    | 'isOlderThanState'
    | 'stateSpace'
    | 'limitBytes'
    | 'purge'
    | 'purgeState'
  >

/** Threads of closed stores. They end after a few seconds. */
let idleThreads: CommitThread[] = []

/** Like `openSqlite`. If this process cannot start a thread, the store commits on the event loop. */
export function openThreaded(folder: string, options: ThreadedOptions = {}): DiskStorage {
  const unlock = lockFolder(folder)
  idleThreads = idleThreads.filter(({ ended }) => ended === undefined)
  const thread = idleThreads.pop() ?? startThread<CommitRequest, CommitResponse>('commit')
  if (thread !== undefined) return new ThreadedStorage(thread, folder, options, unlock)
  try {
    return openSqlite(folder, options)
  } finally {
    unlock()
  }
}

class ThreadedStorage implements DiskStorage {
  readonly file: string
  readonly repairs: readonly string[]
  readonly warning: string | undefined
  readonly #thread: CommitThread
  readonly #state: StateDirectory
  readonly #limits: StoreLimits
  /** Run in reverse order. Empty once the store is closed. */
  readonly #cleanups: (() => void)[]
  /** Durable. Frames claim it (AM11), and state files are marked with it (ST42). */
  #turn = 0
  #facts: StoreFacts
  #space: StoreSpace
  #isCommitting = false
  #isMaintaining = false
  /** Thrown by the next `maintainSpace`. */
  #backgroundError: unknown
  #walks = 0

  constructor(
    thread: CommitThread,
    folder: string,
    { state, ...options }: ThreadedOptions,
    unlock: () => void,
  ) {
    this.file = folder
    this.#thread = thread
    this.#limits = { ...storeLimits, ...options.limits }
    thread.acquire()
    thread.onEnd = end => (this.#backgroundError = new StorageError(end.messageFor(this.file)))
    this.#cleanups = [unlock, () => thread.release(), () => idleThreads.push(thread)]
    try {
      ;({
        file: this.file,
        repairs: this.repairs,
        warning: this.warning,
      } = this.#call('open', folder, options))
      this.#facts = this.#call('facts')
      this.#space = this.#call('space')
    } catch (error) {
      this.#cleanUp()
      throw error
    }
    this.#state = new StateDirectory(folder, state)
    this.#state.beforeCommit = () => writeTurnMarker(this.#state.dataFolder, this.#turn)
    this.#cleanups.push(reserveDescriptors(this.#state.dataFolder))
  }

  beginCommit(
    turn: number,
    writes: readonly Write[],
    sightings: Sightings,
    done: (result: CommitResult) => void,
  ): void {
    const beganMs = sharedClockMs()
    this.#requireOpen()
    this.#thread.send(...this.#commitRequest(turn, writes, sightings), response => {
      this.#isCommitting = false
      let result: CommitResult
      try {
        result = { tookMs: (this.#resultOf(response) as number) - beganMs }
      } catch (error) {
        result = { error: this.#repeatable(error, turn, writes, sightings) }
      }
      done(result)
    })
    this.#isCommitting = true
  }

  awaitCommit(): void {
    if (this.#isCommitting) this.#thread.flush()
  }

  commit(turn: number, writes: readonly Write[], sightings?: Sightings): void {
    this.#requireOpen()
    try {
      this.#resultOf(this.#thread.call(...this.#commitRequest(turn, writes, sightings)))
    } catch (error) {
      throw this.#repeatable(error, turn, writes, sightings)
    }
  }

  identity(): Identity | undefined {
    return this.#facts.identity
  }

  setIdentity(identity: Identity, sightings?: Sightings): void {
    this.#call('setIdentity', identity, sightings)
    this.#facts = this.#call('facts')
  }

  turn(): number {
    return this.#turn
  }

  isOlderThanState(): boolean {
    return this.#turn < readTurnMarker(this.#state.dataFolder)
  }

  rows(actor: ActorId): Rows {
    const rows: Rows = {
      get: key => decoded(this.#call('get', actor, key)),
      entries: range => this.#entries(actor, range),
    }
    return Object.defineProperty(rows, 'files', { get: () => this.files(actor) })
  }

  files(actor: ActorId): HostedStateFiles {
    return this.#state.files(actor)
  }

  actors(): ActorId[] {
    return this.#call('actors')
  }

  sightings(): ReadonlyMap<NodeId, Sighting> {
    return this.#call('sightings')
  }

  clusterVersion(): number {
    return this.#facts.clusterVersion
  }

  raise(version: number): void {
    if (version <= this.#facts.clusterVersion) return
    this.#call('raise', version)
    this.#facts = this.#call('facts')
  }

  hole(): string | undefined {
    const { hole } = this.#facts
    return hole !== undefined && existsSync(hole) ? hole : undefined
  }

  limitBytes(bytes: number): void {
    this.#call('limitBytes', bytes)
  }

  /** Runs in the background, so it throws the error of the previous call, or that of a thread that has ended. */
  maintainSpace(): void {
    refillDescriptors()
    const error = this.#backgroundError
    this.#backgroundError = undefined
    if (error !== undefined) throw error
    if (this.#isMaintaining || this.#cleanups.length === 0) return
    this.#isMaintaining = true
    this.#thread.send(['maintainSpace', this.stateSpace().usedBytes], [], response => {
      this.#isMaintaining = false
      try {
        this.#space = this.#resultOf(response) as StoreSpace
      } catch (error) {
        this.#backgroundError = error
      }
    })
  }

  async purge(): Promise<boolean> {
    this.#requireOpen()
    return await new Promise((resolve, reject) => {
      // Responses set the durable turn, so they must be read in order, before any promise settles.
      this.#thread.send(['purge'], [], response => {
        try {
          resolve(this.#resultOf(response) as boolean)
        } catch (error) {
          reject(error)
        }
      })
    })
  }

  purgeState(actor: ActorId): () => boolean {
    return this.#state.purge(actor)
  }

  /** As of the last maintenance. */
  space(): StoreSpace {
    return this.#space
  }

  stateSpace(): StoreSpace {
    return this.#state.space()
  }

  /** Waits for the running commits before it releases the folder's lock. */
  close(): void {
    if (this.#cleanups.length === 0) return
    try {
      this.#state.close()
    } finally {
      try {
        if (this.#thread.ended === undefined) this.#call('close')
      } finally {
        this.#cleanUp()
      }
    }
  }

  #cleanUp(): void {
    this.#thread.onEnd = undefined
    for (const cleanup of this.#cleanups.splice(0).reverse()) cleanup()
  }

  /** Encodes here, so that a value that cannot be stored throws before anything is written (ST8). */
  #commitRequest(
    turn: number,
    writes: readonly Write[],
    sightings: Sightings,
  ): [CommitRequest, ArrayBuffer[]] {
    assert(!this.#isCommitting, `turn ${turn} cannot begin while another commit runs`)
    assert(turn === this.#turn + 1, `turn ${turn} cannot follow turn ${this.#turn}`)
    const entry = entryUpTo(this.#limits.turnBytes, this.#limits.rowBytes, mergeWrites(writes), sightings)
    if (entry === undefined) return [['commit', turn, writes, sightings], []]
    // A view would take the encoder's whole buffer along.
    const copy = new Uint8Array(entry)
    return [['commitEntry', turn, copy], copy.length < minTransferBytes ? [] : [copy.buffer]]
  }

  /** [ST64] After `DiskFull`, the node repeats the commit with backoff. */
  #repeatable(error: unknown, turn: number, writes: readonly Write[], sightings: Sightings): unknown {
    if (error instanceof DiskFull && this.#turn < turn)
      error.repeatCommit = () => this.commit(turn, writes, sightings)
    return error
  }

  *#entries(actor: ActorId, range: KeyRange | undefined): Generator<readonly [string, unknown]> {
    const walk = ++this.#walks
    try {
      for (;;) {
        const page = this.#call('nextPage', walk, actor, range)
        if (page.length === 0) return
        for (const [key, value] of page) yield [key, decoded(value)]
      }
    } finally {
      if (this.#cleanups.length > 0) this.#thread.send(['endWalk', walk], [], () => {})
    }
  }

  #call<Name extends Method>(
    method: Name,
    ...parameters: Parameters<CommitWorker[Name]>
  ): ReturnType<CommitWorker[Name]> {
    this.#requireOpen()
    return this.#resultOf(this.#thread.call([method, ...parameters])) as ReturnType<CommitWorker[Name]>
  }

  /** After `close`, the thread may serve another store. */
  #requireOpen(): void {
    if (this.#cleanups.length === 0) throw new StorageError(`${this.file}: the store is closed`)
  }

  #resultOf(response: CommitResponse | ThreadEnded): unknown {
    if (response instanceof ThreadEnded) throw new StorageError(response.messageFor(this.file))
    const [turn, result, error] = response
    this.#turn = turn
    if (error !== undefined) throw receivedError(error)
    return result
  }
}

/** A shorter buffer is copied faster than it is transferred. */
const minTransferBytes = 16 << 10

function decoded({ buffer, byteOffset, length }: Uint8Array): unknown {
  return decode(Buffer.from(buffer, byteOffset, length))
}
