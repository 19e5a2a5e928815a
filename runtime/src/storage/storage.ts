/**
 * The contract of a node's durable store, whichever engine it uses: SQLite in production, memory in the simulator.
 */
import type { KeyRange, Rows } from '../actor.ts'
import type { ActorId, NodeId } from '../address.ts'
import type { HostedStateFiles } from '../state-files/state-files.ts'

/** One change to an actor's rows. `erase` with a range removes every key in it. */
export type Write =
  | { readonly actor: ActorId; readonly key: string; readonly value: unknown }
  | { readonly actor: ActorId; readonly erase: string | KeyRange }

/** The node's name, and its incarnation, under which it can prove what it remembers (membership/SPEC.md). */
export interface Identity {
  readonly cluster: string
  readonly node: NodeId
  readonly incarnation: string
  /** Whether this incarnation follows a loss of memory. */
  readonly amnesiac: boolean
}

/** The highest durable turn that a peer was seen to claim, and its incarnation. */
export interface Sighting {
  readonly incarnation: string
  readonly turn: number
  /** Told by another node, not by the peer itself, to a node that had lost its memory (membership, AM14). */
  readonly hearsay?: true
}

/** The size of the store's file. `spareBytes` are free pages, which are reused or returned to the disk. */
export interface StoreSpace {
  readonly usedBytes: number
  readonly spareBytes: number
}

/** `tookMs` ends when the commit was durable, however late the caller learns of it. */
export type CommitResult = { readonly tookMs: number } | { readonly error: unknown }

export interface Storage {
  /** Undefined in a new store. */
  identity(): Identity | undefined
  /** Durable when it returns, together with the sightings of peers. */
  setIdentity(identity: Identity, sightings?: ReadonlyMap<NodeId, Sighting>): void
  /** The number of the last committed turn; 0 before the first. */
  turn(): number
  rows(actor: ActorId): Rows
  /** The actor's state files; the same object at every call. */
  files(actor: ActorId): HostedStateFiles
  /** Every actor that has rows. */
  actors(): ActorId[]
  /**
   * Writes a whole turn in one transaction, durable when it returns. `turn` must be `turn() + 1`. Later writes to the
   * same key win. Throws `StorageError`: then nothing of the turn was written, and the caller must stop.
   */
  commit(turn: number, writes: readonly Write[], sightings?: ReadonlyMap<NodeId, Sighting>): void
  /**
   * [ST70] Like `commit`, but in the background. `done` is called once, after `turn()` has advanced, and never before this
   * call returns. Only one commit may run at a time. Reads and other writes block until it has ended.
   */
  beginCommit?(
    turn: number,
    writes: readonly Write[],
    sightings: ReadonlyMap<NodeId, Sighting> | undefined,
    done: (result: CommitResult) => void,
  ): void
  /** Blocks until the running commit, if there is one, has called `done`. */
  awaitCommit?(): void
  sightings(): ReadonlyMap<NodeId, Sighting>
  /** The cluster version whose format the store has (../cluster-version.ts). Missing in a store that has none. */
  clusterVersion?(): number
  /** Adopts the format of a later cluster version. Durable when it returns. Releases that do not know it refuse the store. */
  raise?(version: number): void
  /**
   * The file that notes that turns were lost which the store had acknowledged. Undefined if it knows of none, or if an
   * identity was set since.
   */
  hole?(): string | undefined
  /** Missing in a store that uses no disk. */
  space?(): StoreSpace
  /** [ST60, ST62] A running node calls it about once a second, between turns. */
  maintainSpace?(): void
  close(): void
}

export class StorageError extends Error {
  override readonly name: string = 'StorageError'
  /** The affected file, if it is known. */
  declare readonly path?: string
}

/** The store is or may be corrupt, so a salvage of its intact rows is worth trying. */
export class StoreDamaged extends StorageError {}

/** Another process or connection has locked the store. */
export class StoreInUse extends StorageError {}

/** The format of the store can be read only after an upgrade, which needs write access. */
export class StoreOutdated extends StorageError {}

/** A file cannot be opened because the process or the system has too many open. No data is damaged: try again later. */
export class DescriptorsExhausted extends StorageError {}
