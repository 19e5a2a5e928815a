/**
 * All use of a store's file goes through this guard. Its errors say what was being done, and after a failed write it
 * refuses any further use.
 */
import { DiskFull } from '../disk-space.ts'
import { StorageError } from '../storage.ts'
import { explained } from './file.ts'

export class Guard {
  readonly file: string
  #failure: Error | undefined

  constructor(file: string) {
    this.file = file
  }

  get hasFailed(): boolean {
    return this.#failure !== undefined
  }

  /**
   * `work` is one durable transaction. After a failure, memory may be ahead of the disk, so nothing more is written.
   */
  write(doing: string, work: () => void): void {
    this.#refuseAfterFailure()
    try {
      work()
    } catch (error) {
      if (error instanceof DiskFull) throw error
      this.#failure = explained(error, this.file, doing) as Error
      throw this.#failure
    }
  }

  /** After a failure, rows that were being moved may be in neither place, so nothing is read. */
  read<T>(doing: string, work: () => T): T {
    this.#refuseAfterFailure()
    try {
      return work()
    } catch (error) {
      throw explained(error, this.file, doing)
    }
  }

  #refuseAfterFailure(): void {
    if (this.#failure === undefined) return
    throw new StorageError(
      `${this.file}: an earlier write failed; restart the node (${this.#failure.message})`,
    )
  }
}
