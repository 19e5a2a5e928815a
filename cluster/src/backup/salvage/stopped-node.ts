/** Reads the data folder of a stopped node without changing it (../SPEC.md, BU41). */
import { constants, copyFileSync, existsSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { GroupCopy, replicaType, type StateMachine } from '@synod/actors'
import {
  IntactRows,
  openSqlite,
  openStateFile,
  orphanedStates,
  StoreOutdated,
  scanStateFile,
  stateFilePath,
} from '@synod/runtime/host'
import { actorId, type DamageScan, StateCorrupt, type StateFile } from '@synod/runtime/protocol'
import { hasExited } from '../file.ts'
import { type Scratch, temporaryFolder } from '../scratch.ts'

type SqliteStorage = ReturnType<typeof openSqlite>

export class StoppedNode {
  readonly storage: Pick<SqliteStorage, 'identity' | 'rows' | 'close'>
  /** Undefined unless `node.db` is intact. */
  readonly clusterVersion: number | undefined
  /** [ST51] Set if the folder is a copy that lacks the last commits of its original. */
  readonly warning: string | undefined
  readonly scratch: Scratch
  readonly #folder: string
  readonly #files: { close(): void }[] = []
  /** SQLite creates these even for a reader. */
  readonly #sidecars: string[] = []

  /** Throws `StorageError` if the store is in use. Unless `isDamaged`, this or any read can throw `StoreDamaged`. */
  constructor(folder: string, scratch: Scratch, isDamaged = false) {
    this.#folder = folder
    this.scratch = scratch
    const storage = isDamaged ? undefined : this.#openStore()
    const isReplaced = storage?.identity() === undefined && orphanedStates(folder).length > 0
    if (storage && !isReplaced && !storage.isOlderThanState() && storage.hole() === undefined) {
      this.storage = storage
      this.clusterVersion = storage.clusterVersion()
      this.warning = storage.warning
      return
    }
    if (storage) this.#files.push(storage)
    this.storage = openCopy(folder, copy => new IntactRows(join(copy, 'node.db')))
  }

  /** Its lock keeps the node from starting. */
  #openStore(): SqliteStorage {
    this.#noteSidecars(join(this.#folder, 'node.db'))
    try {
      return openSqlite(this.#folder, { readOnly: true })
    } catch (error) {
      if (!(error instanceof StoreOutdated)) throw error
      // Without the lock, a node may start to use them.
      this.#sidecars.length = 0
      // Formats before 7 can be read only after an upgrade.
      return openCopy(this.#folder, openSqlite)
    }
  }

  /** The state files of a group, by name. Without `state/`, those that a start has set aside last (ST41). */
  scans(group: string): ReadonlyMap<string, DamageScan> {
    const sample = stateFilePath(this.#folder, actorId(replicaType, group), '0')
    const orphaned = orphanedStates(this.#folder).sort((a, b) => statSync(b).ctimeMs - statSync(a).ctimeMs)
    const folder = [dirname(sample), ...orphaned].find(existsSync)
    const scans = new Map<string, DamageScan>()
    if (folder === undefined) return scans
    for (const entry of readdirSync(folder)) {
      const [, prefix, name = ''] = /^(.*)\.([0-9a-z]+)\.db$/.exec(entry) ?? []
      if (prefix !== basename(sample, '.0.db')) continue
      const scan = scanStateFile(join(folder, entry))
      this.#files.push(scan)
      scans.set(name, scan)
    }
    return scans
  }

  /** Undefined if its state file is missing, foreign or corrupt. */
  group(group: string, machine: StateMachine): GroupCopy | undefined {
    const actor = actorId(replicaType, group)
    const open = (name: string): StateFile => {
      const path = stateFilePath(this.#folder, actor, name)
      this.#noteSidecars(path)
      const file = openStateFile(path, 'read')
      this.#files.push(file)
      file.verify()
      return file
    }
    const files = { open, budget: this.scratch.budget }
    try {
      const copy = GroupCopy.ofRows(group, machine, this.storage.rows(actor), files, () =>
        this.scratch.create(group),
      )
      // `verify` reads in sequence, but a damaged key in SQLite's index only fails a search.
      for (const _ of copy.store.scan());
      return copy
    } catch (error) {
      if (!(error instanceof StateCorrupt)) throw error
      return undefined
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
    this.scratch.close()
  }

  #noteSidecars(file: string): void {
    this.#sidecars.push(...[`${file}-wal`, `${file}-shm`].filter(path => !existsSync(path)))
  }
}

function openCopy<Store>(folder: string, open: (copy: string) => Store): Store {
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
    return open(copy)
  } finally {
    if (process.platform !== 'win32') rmSync(copy, { recursive: true })
  }
}
