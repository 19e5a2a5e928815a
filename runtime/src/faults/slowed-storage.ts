/**
 * A store on a disk that may be slow. SQLite waits for the disk on the thread that runs the turns, and so does this: a
 * node with a slow disk does nothing else meanwhile.
 */
import type { Rows } from '../actor.ts'
import type { ActorId, NodeId } from '../address.ts'
import { newestLevel } from '../levels.ts'
import type { HostedStateFiles } from '../state/state-files.ts'
import type { Identity, Sighting, Storage, StoreSpace, Write } from '../storage/storage.ts'
import type { SlowDisk } from './slow-disk.ts'

const clock = new Int32Array(new SharedArrayBuffer(4))

export class SlowedStorage implements Storage {
  readonly files?: (actor: ActorId) => HostedStateFiles
  readonly #storage: Storage
  readonly #disk: SlowDisk
  readonly #monotonicMs: () => number

  constructor(storage: Storage, disk: SlowDisk, monotonicMs: () => number) {
    this.#storage = storage
    if (storage.files) this.files = storage.files.bind(storage)
    this.#disk = disk
    this.#monotonicMs = monotonicMs
  }

  commit(turn: number, writes: readonly Write[], sightings?: ReadonlyMap<NodeId, Sighting>): void {
    this.#storage.commit(turn, writes, sightings)
    this.#wait()
  }

  setIdentity(identity: Identity, sightings?: ReadonlyMap<NodeId, Sighting>): void {
    this.#storage.setIdentity(identity, sightings)
    this.#wait()
  }

  identity(): Identity | undefined {
    return this.#storage.identity()
  }

  turn(): number {
    return this.#storage.turn()
  }

  rows(actor: ActorId): Rows {
    return this.#storage.rows(actor)
  }

  actors(): ActorId[] {
    return this.#storage.actors()
  }

  sightings(): ReadonlyMap<NodeId, Sighting> {
    return this.#storage.sightings()
  }

  level(): number {
    return this.#storage.level?.() ?? newestLevel
  }

  raise(level: number): void {
    this.#storage.raise?.(level)
    this.#wait()
  }

  hole(): string | undefined {
    return this.#storage.hole?.()
  }

  space(): StoreSpace {
    return this.#storage.space?.() ?? { usedBytes: 0, spareBytes: 0 }
  }

  close(): void {
    this.#storage.close()
  }

  #wait(): void {
    const extraMs = this.#disk.extraMs(this.#monotonicMs())
    if (extraMs > 0) Atomics.wait(clock, 0, 0, extraMs)
  }
}
