/** A store whose commits end later while its disk is slow. */
import type { Rows } from '../actor.ts'
import type { ActorId, NodeId } from '../address.ts'
import { newestClusterVersion } from '../cluster-version.ts'
import type { HostedStateFiles } from '../state-files/state-files.ts'
import type { CommitResult, Identity, Sighting, Storage, StoreSpace, Write } from '../storage/storage.ts'
import type { SlowDisk } from './slow-disk.ts'

/** A delayed commit notices within this time that its fault has ended. */
const pollMs = 50

export class SlowedStorage implements Storage {
  readonly #storage: Storage
  readonly #disk: SlowDisk
  readonly #monotonicMs: () => number
  /** Ends the delay of the running commit. */
  #finish: (() => void) | undefined

  constructor(storage: Storage, disk: SlowDisk, monotonicMs: () => number) {
    this.#storage = storage
    this.#disk = disk
    this.#monotonicMs = monotonicMs
  }

  commit(turn: number, writes: readonly Write[], sightings?: ReadonlyMap<NodeId, Sighting>): void {
    this.#storage.commit(turn, writes, sightings)
  }

  beginCommit(
    turn: number,
    writes: readonly Write[],
    sightings: ReadonlyMap<NodeId, Sighting> | undefined,
    done: (result: CommitResult) => void,
  ): void {
    const beganMs = this.#monotonicMs()
    if (this.#storage.beginCommit !== undefined) {
      this.#storage.beginCommit(turn, writes, sightings, result => {
        const extraMs = this.#disk.extraMs(beganMs)
        if ('error' in result || extraMs === 0) done(result)
        else this.#delay(beganMs + result.tookMs, extraMs, result.tookMs, done)
      })
      return
    }
    this.#storage.commit(turn, writes, sightings)
    const endedMs = this.#monotonicMs()
    this.#delay(endedMs, this.#disk.extraMs(beganMs), endedMs - beganMs, done)
  }

  awaitCommit(): void {
    this.#storage.awaitCommit?.()
    this.#finish?.()
  }

  setIdentity(identity: Identity, sightings?: ReadonlyMap<NodeId, Sighting>): void {
    this.#storage.setIdentity(identity, sightings)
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

  files(actor: ActorId): HostedStateFiles {
    return this.#storage.files(actor)
  }

  actors(): ActorId[] {
    return this.#storage.actors()
  }

  sightings(): ReadonlyMap<NodeId, Sighting> {
    return this.#storage.sightings()
  }

  clusterVersion(): number {
    return this.#storage.clusterVersion?.() ?? newestClusterVersion
  }

  raise(version: number): void {
    this.#storage.raise?.(version)
  }

  hole(): string | undefined {
    return this.#storage.hole?.()
  }

  space(): StoreSpace {
    return this.#storage.space?.() ?? { usedBytes: 0, spareBytes: 0 }
  }

  close(): void {
    this.awaitCommit()
    this.#storage.close()
  }

  #delay(fromMs: number, extraMs: number, tookMs: number, done: (result: CommitResult) => void): void {
    const remainingMs = (): number => fromMs + extraMs - this.#monotonicMs()
    const finish = (): void => {
      clearTimeout(timer)
      this.#finish = undefined
      done({ tookMs: tookMs + Math.min(extraMs, this.#monotonicMs() - fromMs) })
    }
    const poll = (): void => {
      if (remainingMs() <= 0 || !this.#disk.isSlow(this.#monotonicMs())) finish()
      else timer = setTimeout(poll, Math.min(pollMs, remainingMs()))
    }
    let timer = setTimeout(poll, Math.max(0, Math.min(pollMs, remainingMs())))
    this.#finish = finish
  }
}
