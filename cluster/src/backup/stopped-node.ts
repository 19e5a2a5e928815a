/** Reads the data folder of a stopped node without changing it (SPEC.md, BU41). */
import { constants, copyFileSync, existsSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { GroupCopy, replicaType, type StateMachine } from '@synod/actors'
import { openSqlite, openStateFile, StorageError, stateFilePath } from '@synod/runtime/host'
import { actorId, StateCorrupt, type StateFile } from '@synod/runtime/protocol'
import { hasExited } from './file.ts'
import { type Scratch, temporaryFolder } from './scratch.ts'

type SqliteStorage = ReturnType<typeof openSqlite>

export class StoppedNode {
  /** Its lock keeps the node from starting. */
  readonly storage: SqliteStorage
  readonly #folder: string
  readonly #scratch: Scratch
  readonly #files: { close(): void }[] = []
  /** SQLite creates these even for a reader. */
  readonly #sidecars: string[] = []

  /** Throws `StorageError` if the store is in use or corrupt. */
  constructor(folder: string, scratch: Scratch) {
    this.#folder = folder
    this.#scratch = scratch
    this.#noteSidecars(join(folder, 'node.db'))
    try {
      this.storage = openSqlite(folder, { readOnly: true })
    } catch (error) {
      if (!(error instanceof StorageError && error.message.includes('start its node once'))) throw error
      // Without the lock, a node may start to use them.
      this.#sidecars.length = 0
      this.storage = upgradedCopy(folder)
    }
  }

  /** Throws `StorageError` if its state file is missing, foreign or corrupt. */
  group(group: string, machine: StateMachine): GroupCopy {
    const actor = actorId(replicaType, group)
    let path = ''
    const open = (name: string): StateFile => {
      path = stateFilePath(this.#folder, actor, name)
      this.#noteSidecars(path)
      const file = openStateFile(path, 'read')
      this.#files.push(file)
      file.verify()
      return file
    }
    const files = { open, budget: this.#scratch.budget }
    try {
      return GroupCopy.ofRows(group, machine, this.storage.rows(actor), files, () =>
        this.#scratch.create(group),
      )
    } catch (error) {
      if (!(error instanceof StateCorrupt)) throw error
      const cause = error.message.includes(path) ? error.message : `${path}: ${error.message}`
      throw new StorageError(`${cause}; use the data folder of another node; no backup was written`)
    }
  }

  close(): void {
    for (const file of this.#files.splice(0)) file.close()
    // Windows cannot remove open files, and it is safe only under the lock.
    for (const path of process.platform === 'win32' ? [] : this.#sidecars.splice(0)) {
      if (path.endsWith('-shm') || statSync(path, { throwIfNoEntry: false })?.size === 0)
        rmSync(path, { force: true })
    }
    this.storage.close()
    this.#scratch.close()
  }

  #noteSidecars(file: string): void {
    this.#sidecars.push(...[`${file}-wal`, `${file}-shm`].filter(path => !existsSync(path)))
  }
}

/** Formats before 7 can be read only after an upgrade. */
function upgradedCopy(folder: string): SqliteStorage {
  const parent = temporaryFolder()
  const prefix = `synod-salvage-${process.getuid?.() ?? 0}-`
  for (const name of readdirSync(parent)) {
    if (name.startsWith(prefix) && hasExited(Number.parseInt(name.slice(prefix.length), 10)))
      rmSync(join(parent, name), { recursive: true, force: true })
  }
  const copy = mkdtempSync(join(parent, `${prefix}${process.pid}-`))
  try {
    for (const name of ['node.db', 'node.db-wal']) {
      if (existsSync(join(folder, name)))
        copyFileSync(join(folder, name), join(copy, name), constants.COPYFILE_FICLONE)
    }
    return openSqlite(copy)
  } finally {
    if (process.platform !== 'win32') rmSync(copy, { recursive: true })
  }
}
