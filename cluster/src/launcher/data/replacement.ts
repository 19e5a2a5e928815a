/**
 * Replaces the data of a local cluster, so that a failure or a crash leaves either the old or the new data
 * (../../backup/SPEC.md, BU36). A node's folder may be a volume of its own, so each folder stages its `new` files and keeps
 * its `old` ones itself. One journal records the phase:
 *
 *   saving      each old file is in place or in `old`; recovery moves them back
 *   installing  all old files are in `old`; recovery removes the files in place, and continues as above
 *   installed   the new data is complete; the old data is deleted when the new cluster has started
 */
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmdirSync,
  rmSync,
  statSync,
} from 'node:fs'
import { join, sep } from 'node:path'
import { isSystemEntry } from '@synod/runtime/private-files'
import { syncFolder, writeDurably } from '../../process/durable-file.ts'
import { exitCode, Failure } from '../../process/failure.ts'
import {
  dataFiles,
  dataFolders,
  readLayout,
  releaseFolder,
  replacementFolder,
  takeFolder,
} from './data-folder.ts'

const phases = ['saving', 'installing', 'installed'] as const
type Phase = (typeof phases)[number]

interface Journal {
  readonly phase: Phase
  /** Relative to the data folder. */
  readonly folders: readonly string[]
}

const root = '.'

/** Except for `abort` and `recover`, the caller holds the lock of the data folder. */
export class Replacement {
  readonly #data: string
  #isOwn = false

  constructor(data: string) {
    this.#data = data
  }

  /** Rolls back after a failed start, and returns the error to report. */
  abort(error: unknown): unknown {
    if (!this.#isOwn) return error
    this.recover()
    if (!(error instanceof Failure) || readLayout(this.#data) === undefined) return error
    const outcome = `This concerns the new data, which was discarded. The earlier data in ${this.#data} is unchanged.`
    return new Failure(`${error.message}\n${outcome}`, error.exitCode)
  }

  /** Takes the lock and rolls back, if a replacement is unfinished. */
  recover(): void {
    if (!existsSync(join(this.#data, replacementFolder))) return
    takeFolder(this.#data)
    try {
      this.rollBack()
    } finally {
      releaseFolder(this.#data)
    }
  }

  /**
   * Prepares the staging folders of a cluster with these nodes. Throws `Failure` if the replacement would delete a backup,
   * or one of the `needed` paths.
   */
  begin(nodes: readonly string[], needed: readonly (string | undefined)[]): void {
    const folders = dataFolders(this.#data, nodes)
    for (const folder of folders) this.#requireOnlyData(folder, needed)
    this.commit()
    this.#isOwn = true
    mkdirSync(join(this.#data, replacementFolder), { mode: 0o700 })
    writeDurably(this.#journalFile('saving'), JSON.stringify([...folders, root]))
    for (const folder of [...folders, root]) {
      for (const path of [this.staged(folder), this.#saved(folder)])
        mkdirSync(path, { recursive: true, mode: 0o700 })
      syncFolder(join(this.#data, folder, replacementFolder))
      syncFolder(join(this.#data, folder))
    }
  }

  /** Where the new files of a node, or of the data folder itself, are written. */
  staged(folder: string = root): string {
    return join(this.#data, folder, replacementFolder, 'new')
  }

  /** Exchanges the data for the staged data. */
  install(): void {
    const { folders } = this.#journal()
    for (const folder of folders) move(join(this.#data, folder), this.#saved(folder), this.#entries(folder))
    this.#enter('installing')
    for (const folder of folders) move(this.staged(folder), join(this.#data, folder))
    this.#enter('installed')
  }

  /** Deletes whatever is not in place. The journal goes last. */
  commit(): void {
    this.#isOwn = false
    for (const folder of this.#journal().folders) {
      const path = join(this.#data, folder)
      rmSync(join(path, replacementFolder), { recursive: true, force: true })
      if (folder !== root && this.#isRemovable(path)) rmdirSync(path)
    }
  }

  /** Undoes the replacement of this process, or one that a crash left incomplete. No node may be running. */
  rollBack(): void {
    const { phase, folders } = this.#journal()
    if (!existsSync(this.#journalFile(phase))) {
      this.commit()
      return
    }
    if (phase === 'installed' && !this.#isOwn) return
    if (phase !== 'saving') {
      this.#enter('installing')
      for (const folder of folders) {
        for (const name of this.#entries(folder)) rmSync(join(this.#data, folder, name), { recursive: true })
        syncFolder(join(this.#data, folder))
      }
      this.#enter('saving')
    }
    for (const folder of folders) {
      if (existsSync(this.#saved(folder))) move(this.#saved(folder), join(this.#data, folder))
    }
    this.commit()
  }

  #saved(folder: string): string {
    return join(this.#data, folder, replacementFolder, 'old')
  }

  #entries(folder: string): string[] {
    return readdirSync(join(this.#data, folder)).filter(name =>
      folder === root ? dataFiles.includes(name) : name !== replacementFolder && !isSystemEntry(name),
    )
  }

  /** Empty, and neither a link nor a mount point. */
  #isRemovable(path: string): boolean {
    const stats = lstatSync(path, { throwIfNoEntry: false })
    return (
      stats?.isDirectory() === true &&
      stats.dev === statSync(this.#data).dev &&
      readdirSync(path).length === 0
    )
  }

  #journal(): Journal {
    const phase = phases.find(one => existsSync(this.#journalFile(one)))
    if (phase === undefined) return { phase: 'saving', folders: [root] }
    return { phase, folders: JSON.parse(readFileSync(this.#journalFile(phase), 'utf8')) }
  }

  /** The phase is the name of the journal, so that a rollback needs no space on a full disk. */
  #journalFile(phase: Phase): string {
    return join(this.#data, replacementFolder, `${phase}.json`)
  }

  #enter(phase: Phase): void {
    renameSync(this.#journalFile(this.#journal().phase), this.#journalFile(phase))
    syncFolder(join(this.#data, replacementFolder))
  }

  #requireOnlyData(folder: string, needed: readonly (string | undefined)[]): void {
    if (!existsSync(join(this.#data, folder))) return
    const path = realpathSync(join(this.#data, folder))
    const isInside = (file: string | undefined): boolean =>
      file !== undefined &&
      statSync(file, { throwIfNoEntry: false })?.isFile() === true &&
      realpathSync(file).startsWith(path + sep)
    const files = this.#entries(folder).flatMap(name => filesIn(join(path, name)))
    const lost = needed.find(isInside) ?? files.find(file => /\.synod(\.age)?$/.test(file))
    if (lost === undefined) return
    throw new Failure(
      `--fresh would delete ${lost}: move it out of ${path}; nothing was changed`,
      exitCode.usage,
    )
  }
}

function filesIn(path: string): string[] {
  return lstatSync(path).isDirectory() ? readdirSync(path).flatMap(name => filesIn(join(path, name))) : [path]
}

function move(from: string, to: string, names: readonly string[] = readdirSync(from)): void {
  for (const name of names) renameSync(join(from, name), join(to, name))
  syncFolder(to)
  syncFolder(from)
}
