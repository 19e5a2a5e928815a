/** Simulates disk loss by moving aside the data of a node that is down. */
import { existsSync, readdirSync, renameSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { nodeFolder } from '@synod/cluster/launcher/data/data-folder.ts'
import { Failure } from '@synod/cluster/process/failure.ts'

/** The store and the state files. Logs and recordings stay, for diagnosis. */
const names = ['node.db', 'node.db-wal', 'node.db-shm', 'state']
const lost = (path: string) => `${path}.lost`

export class LostDisk {
  readonly bytes: number
  readonly #paths: readonly string[]

  /** Throws `Failure` if there is no data. */
  constructor(data: string | null, node: string) {
    const paths = data === null ? [] : names.map(name => join(nodeFolder(data, node), name))
    this.#paths = paths.filter(path => existsSync(path))
    if (this.#paths.length === 0) {
      throw new Failure(`the data of ${node} is not on this machine, so this scenario cannot delete it`)
    }
    this.bytes = this.#paths.reduce((sum, path) => sum + sizeOf(path), 0)
    // An interrupted run may have left a folder, which a rename cannot replace.
    this.forget()
    for (const path of this.#paths) renameSync(path, lost(path))
  }

  /** Deletes the moved files, once the node has recovered. */
  forget(): void {
    for (const path of this.#paths) rmSync(lost(path), { force: true, recursive: true })
  }
}

function sizeOf(path: string): number {
  const stats = statSync(path)
  return stats.isDirectory()
    ? readdirSync(path).reduce((sum, name) => sum + sizeOf(join(path, name)), 0)
    : stats.size
}
