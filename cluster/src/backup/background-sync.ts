/** [BU50] Syncs a large file while it is written, so that the final sync has little left to wait for. */
import { open } from 'node:fs/promises'
import { syncHandle } from '@synod/runtime/fsync'

const defaultStepBytes = 32 << 20

export class BackgroundSync {
  readonly #sync: () => Promise<void>
  readonly #stepBytes: number
  #unsyncedBytes = 0
  #running: Promise<void> | undefined
  /** The operating system reports a failed write only once, so the final sync would succeed. */
  #failure: { readonly error: unknown } | undefined

  constructor(sync: () => Promise<void>, stepBytes: number = defaultStepBytes) {
    this.#sync = sync
    this.#stepBytes = stepBytes
  }

  /** Counts written bytes. Throws the error of an earlier sync. */
  add(bytes: number): void {
    if (this.#failure) throw this.#failure.error
    this.#unsyncedBytes += bytes
    if (this.#running !== undefined || this.#unsyncedBytes < this.#stepBytes) return
    this.#unsyncedBytes = 0
    this.#running = this.#sync().then(
      () => {
        this.#running = undefined
      },
      (error: unknown) => {
        this.#failure = { error }
      },
    )
  }

  /** Syncs the rest. Throws if any sync has failed. */
  async finish(): Promise<void> {
    await this.#running
    if (this.#failure) throw this.#failure.error
    await this.#sync()
  }
}

export async function syncFile(path: string): Promise<void> {
  const handle = await open(path, 'r+')
  try {
    await syncHandle(handle)
  } catch (error) {
    // Node.js names no path for a descriptor, so a restore would seem to blame the backup.
    if (error instanceof Error) error.message += ` '${path}'`
    throw error
  } finally {
    await handle.close()
  }
}
