/** [BU47] Keeps backups, exports and temporary files from filling a disk. */
import { stat, statfs } from 'node:fs/promises'
import { type Activities, Budget } from '@synod/runtime/protocol'
import { codeOf, Failure } from '../process/failure.ts'

export interface Volume {
  readonly device: number
  /** 0 if the file system does not report its size. */
  readonly totalBytes: number
  readonly freeBytes: number
}

/** The data folder of a running node, and the budget for its disk. */
export interface DataDisk {
  readonly folder: string
  readonly budget: Pick<Budget, 'of'>
}

export interface ReservationOptions {
  /** The activity that operators see. */
  readonly name: string
  readonly folder: string
  /** Absent in a command, and before a node has started. */
  readonly dataDisk?: DataDisk | undefined
  /** On a data disk, this much is reserved before the first write. */
  readonly estimatedBytes?: number | undefined
  readonly measure?: (folder: string) => Promise<Volume>
}

export class DiskShortage extends Failure {}

/** A command cannot know whether a node uses the disk, so it always leaves a reserve. */
const commandReserve = { maxBytes: 128 << 20, share: 1 / 8 } as const

let lastId = 0

export async function volumeOf(folder: string): Promise<Volume> {
  const { dev: device } = await stat(folder)
  try {
    const { blocks, bavail, bsize } = await statfs(folder)
    return { device, totalBytes: blocks * bsize, freeBytes: bavail * bsize }
  } catch (error) {
    if (!['ENOSYS', 'ENOTSUP'].includes(codeOf(error))) throw error
    return { device, totalBytes: 0, freeBytes: 0 }
  }
}

export class DiskReservation {
  readonly #options: ReservationOptions
  readonly #work: Activities
  #isLimited: boolean | undefined
  #availableBytes = 0
  #writtenBytes = 0

  constructor(options: ReservationOptions) {
    this.#options = options
    const budget = options.dataDisk?.budget ?? new Budget({ diskBytes: () => this.#availableBytes })
    this.#work = budget.of(`#${++lastId}`)
  }

  /** Call it before each write. Throws `DiskShortage`. */
  async take(bytes: number): Promise<void> {
    const { name, folder, dataDisk, estimatedBytes = 0 } = this.#options
    if (dataDisk === undefined || this.#isLimited === undefined) await this.#measure()
    if (!this.#isLimited) return
    const diskBytes = Math.max(1, bytes, dataDisk ? estimatedBytes - this.#writtenBytes : 0)
    if (!this.#work.reserve(name, { diskBytes })) {
      const needed = Math.ceil((this.#writtenBytes + diskBytes) / 1e6)
      const error = new DiskShortage(
        `${folder}: the disk is full, or would be after the ${name} (at least ${needed} MB, plus the disk reserve); ` +
          'free some space, or use a folder on another disk',
      )
      this.#work.release(name, error.message)
      throw error
    }
    this.#writtenBytes += bytes
  }

  release(): void {
    this.#work.release(this.#options.name)
  }

  async #measure(): Promise<void> {
    const { folder, dataDisk, measure = volumeOf } = this.#options
    const { device, totalBytes, freeBytes } = await measure(folder)
    this.#availableBytes = freeBytes - Math.min(commandReserve.maxBytes, commandReserve.share * totalBytes)
    if (dataDisk === undefined) {
      this.#isLimited = totalBytes > 0
      return
    }
    const data = await volumeOf(dataDisk.folder)
    // Subvolumes and overlays have their own device numbers, but report the space that they share.
    const sharesSpace =
      data.totalBytes === totalBytes && Math.abs(data.freeBytes - freeBytes) < totalBytes / 100
    this.#isLimited = data.device === device || sharesSpace
  }
}
