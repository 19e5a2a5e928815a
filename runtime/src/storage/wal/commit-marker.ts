/**
 * [ST51] `node.commit` records the last durable turn outside the write-ahead log, because SQLite takes a damaged log for
 * a shorter one. It is written after the commit, so it is a lower bound whenever it reaches the disk.
 */
import { closeSync, constants, fstatSync, openSync, readFileSync, statSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { syncData } from '../fsync.ts'
import type { Identity } from '../storage.ts'

/** `contended`: another program took the log away during commits, and may not have seen the last ones. */
const states = ['open', 'closed', 'contended'] as const
const at = { owner: 4, turn: 8, inode: 16, walHeader: 24, state: 56, end: 57 }

export interface CommitRecord {
  readonly state: (typeof states)[number]
  readonly turn: number
  /** See `ownerOf`. */
  readonly owner: number
  readonly walHeader: Buffer
}

export interface StoredCommit extends CommitRecord {
  readonly isCopy: boolean
  readonly modifiedMs: number
}

export const commitMarkerPath = (folder: string): string => join(folder, 'node.commit')

/** The marker may outlive a store that was replaced. */
export function ownerOf(identity: Identity | undefined): number {
  return identity === undefined ? 0 : crc32(`${identity.cluster} ${identity.node} ${identity.incarnation}`)
}

/** Undefined if the marker is missing or corrupt. */
export function readCommitMarker(folder: string): StoredCommit | undefined {
  const path = commitMarkerPath(folder)
  const stats = statSync(path, { throwIfNoEntry: false })
  if (stats === undefined || stats.size < at.end) return undefined
  const data = readFileSync(path)
  if (data.readUInt32LE(0) !== crc32(data.subarray(at.owner, at.end))) return undefined
  return {
    state: states[data.readUInt8(at.state)] ?? 'open',
    turn: data.readDoubleLE(at.turn),
    owner: data.readUInt32LE(at.owner),
    walHeader: data.subarray(at.walHeader, at.state),
    isCopy: data.readDoubleLE(at.inode) !== stats.ino,
    modifiedMs: stats.mtimeMs,
  }
}

export class CommitMarker {
  readonly descriptor: number
  readonly #data = Buffer.alloc(at.end)
  readonly #body = this.#data.subarray(at.owner)
  #isDirty = false
  #isSyncing = false
  #isClosed = false

  constructor(folder: string) {
    this.descriptor = openSync(commitMarkerPath(folder), constants.O_WRONLY | constants.O_CREAT, 0o600)
    this.#data.writeDoubleLE(fstatSync(this.descriptor).ino, at.inode)
  }

  write({ state, turn, owner, walHeader }: CommitRecord): void {
    const data = this.#data
    data.writeUInt32LE(owner, at.owner)
    data.writeDoubleLE(turn, at.turn)
    data.set(walHeader, at.walHeader)
    data[at.state] = states.indexOf(state)
    data.writeUInt32LE(crc32(this.#body), 0)
    try {
      writeSync(this.descriptor, data, 0, data.length, 0)
      this.#isDirty = true
    } catch (error) {
      // A new marker must not keep a node from starting on a full disk. The next commit tries again.
      if (!/^(ENOSPC|EDQUOT)$/.test((error as NodeJS.ErrnoException).code ?? '')) throw error
    }
  }

  /** After a failure, the marker on the disk is still a lower bound, and the next call tries again. */
  syncInBackground(): void {
    if (!this.#isDirty || this.#isSyncing) return
    this.#isDirty = false
    this.#isSyncing = true
    syncData(this.descriptor, error => {
      this.#isSyncing = false
      if (error) this.#isDirty = true
      if (this.#isClosed) closeSync(this.descriptor)
    })
  }

  close(): void {
    this.#isClosed = true
    if (!this.#isSyncing) closeSync(this.descriptor)
  }
}
