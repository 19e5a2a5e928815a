/** Measures the free space on the file system of the data folder, and how much of it must stay free. */
import { ballastBytes } from '@synod/runtime/ballast'
import { freeBytesAt } from '@synod/runtime/disk-space'
import type { StoreSpace } from '@synod/runtime/host'
import type { WorkPriority } from '@synod/runtime/protocol'
import { codeOf } from '../../process/failure.ts'
import type { DiskUse } from '../gossip/messages.ts'

/** A start moves the journal into the table of rows. Each may have 32 MB, as may the write-ahead log. */
const startBytes = 64 << 20
/** A checkpoint first writes every page that it changes to a write-ahead log: at worst one for each row. */
const maxCheckpointBytes = 128 << 20
/** Space used within this many samples may be needed again, because flushes and moves rewrite the rows. */
const windowSamples = 10

export interface StoredData {
  readonly state: StoreSpace
  readonly dirtyBytes: number
}

const noSpace: StoreSpace = { usedBytes: 0, spareBytes: 0 }
export const noData: StoredData = { state: noSpace, dirtyBytes: 0 }

export class DiskGauge {
  readonly #folder: string
  readonly #nodes: number
  #freeBytes: number
  #ballastBytes = 0
  /** Background work leaves this much, so that it never causes the rejection of new data. */
  #normalReserveBytes = startBytes
  readonly #free: number[] = []

  /** `nodes`: how many nodes keep their data on this disk, each about as much. */
  constructor(folder: string, nodes: number) {
    this.#folder = folder
    this.#nodes = nodes
    this.#freeBytes = freeBytesAt(folder)
  }

  sample(): void {
    this.#ifFolderExists(() => {
      this.#ballastBytes = this.#nodes * ballastBytes(this.#folder)
    })
    this.#free.push(this.availableBytes('reclaim') + this.#ballastBytes)
    if (this.#free.length > windowSamples) this.#free.shift()
  }

  /** The space that work of this priority may use now. It can be negative. */
  availableBytes(priority: WorkPriority): number {
    this.#ifFolderExists(() => {
      this.#freeBytes = freeBytesAt(this.#folder)
    })
    if (priority === 'reclaim') return this.#freeBytes
    return this.#freeBytes - (priority === 'recovery' ? startBytes : this.#normalReserveBytes)
  }

  /** The ballast is a part of the reserve, so less of the reserve has to be free. */
  use({ state, dirtyBytes }: StoredData): DiskUse {
    const freeBytes = this.#freeBytes
    const taken = Math.max(0, Math.max(...this.#free) - freeBytes - this.#ballastBytes)
    const reserved = startBytes + dirtyBytes + Math.min(state.usedBytes, maxCheckpointBytes)
    const withReserve = (bytes: number): number =>
      Math.max(this.#nodes * (reserved + Math.max(0, bytes)) - this.#ballastBytes, startBytes)
    this.#normalReserveBytes = withReserve(startBytes - state.spareBytes)
    return {
      freeBytes,
      // A larger reserve would reject no further write, and could exceed the size of the disk.
      lowBytes: this.#normalReserveBytes + Math.min(taken, freeBytes),
      untouchedBytes: withReserve(0),
      state,
    }
  }

  /** If the folder is gone or its disk has failed, the last measurement stays, and the next write reports the error. */
  #ifFolderExists(measure: () => void): void {
    try {
      measure()
    } catch (error) {
      if (codeOf(error) === undefined) throw error
    }
  }
}
