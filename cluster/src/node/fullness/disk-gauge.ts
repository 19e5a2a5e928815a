/** Measures the free space on the file system of the data folder, and how much of it must stay free. */
import { type StatsFs, statfsSync } from 'node:fs'
import { statfs } from 'node:fs/promises'
import type { StoreSpace } from '@synod/runtime/host'
import type { DiskUse } from './judgement.ts'

/**
 * The space that a start needs: it moves the journal into the table of rows, and both may have 32 MB, as may the
 * write-ahead log.
 */
const startBytes = 64 << 20
/** A checkpoint first writes every page that it changes to a write-ahead log: at worst one for each row. */
const maxCheckpointBytes = 128 << 20
/**
 * The space that a sweep of the data writes before it erases anything, as a multiple of the data; it includes changes
 * in the meantime (actors/src/replica/legacy/sweep.ts).
 */
const sweepTimes = 1.5
/**
 * Space used within these last looks may be used once more, because rows are written again when they are flushed and
 * moved.
 */
const looksBack = 10

export interface StoredData {
  /** `node.db`. */
  readonly store: StoreSpace
  readonly state: StoreSpace
  readonly dirtyBytes: number
  /** 0 once an upgrade is finalized. */
  readonly segmentBytes: number
}

const noSpace: StoreSpace = { usedBytes: 0, spareBytes: 0 }
export const noData: StoredData = { store: noSpace, state: noSpace, dirtyBytes: 0, segmentBytes: 0 }

export class DiskGauge {
  readonly #folder: string
  readonly #nodes: number
  #found: StatsFs
  readonly #free: number[] = []

  /** `nodes`: how many nodes keep their data on this disk, each about as much. */
  constructor(folder: string, nodes: number) {
    this.#folder = folder
    this.#nodes = nodes
    this.#found = statfsSync(folder)
  }

  /** Never fails: if the folder is gone, the next write there reports it. */
  async look(): Promise<void> {
    this.#found = await statfs(this.#folder).catch(() => this.#found)
    this.#free.push(freeOf(this.#found))
    if (this.#free.length > looksBack) this.#free.shift()
  }

  use({ store, state, dirtyBytes, segmentBytes }: StoredData): DiskUse {
    const freeBytes = freeOf(this.#found)
    const taken = Math.max(freeBytes, ...this.#free) - freeBytes
    const reserved = startBytes + dirtyBytes + Math.min(state.usedBytes, maxCheckpointBytes)
    const withReserve = (bytes: number): number => this.#nodes * (reserved + Math.max(0, bytes))
    return {
      freeBytes,
      lowBytes: withReserve(startBytes - state.spareBytes) + taken,
      untouchedBytes: withReserve(0),
      // The segments also contain replaced values, which a sweep does not write again.
      sweepBytes: withReserve(sweepTimes * Math.min(segmentBytes, state.usedBytes) - store.spareBytes),
      state,
    }
  }
}

function freeOf({ bavail, bsize }: StatsFs): number {
  return bavail * bsize
}
