/** [ST27] Copies a running store into one file: `node.db`, with the block streams of its state files in a table. */
import { existsSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { basename, dirname } from 'node:path'
import { setImmediate, setTimeout } from 'node:timers/promises'
import Database from 'better-sqlite3'
import { parseBlocks, streamStart } from '../../state-files/block-stream.ts'
import { ownerOfStateFile, stateFolder } from '../../state-files/sqlite/lifecycle.ts'
import type { StateDirectory } from '../../state-files/sqlite/state-files.ts'
import type { BlockStream } from '../../state-files/state-files.ts'
import { syncHandle } from '../fsync.ts'
import { stateFilePaths } from '../orphaned-state.ts'
import { createPackedState, packedChunks } from '../packed-state.ts'
import { StorageError } from '../storage.ts'
import { syncFolder } from '../sync-folders.ts'

export interface BackupSource {
  readonly database: Database.Database
  readonly state: StateDirectory
  turn(): number
  /** Checks all rows of a copy of `node.db`, and returns its turn. */
  verify(file: string, copy: Database.Database): number
}

interface PinnedFile {
  readonly fileName: string
  readonly stream: BlockStream
  /** Throws if the file has failed. */
  check(): void
}

const chunkBytes = 1 << 20
const maxAttempts = 5
const firstPauseMs = 50
const running = new Set<string>()

export async function writeBackup(source: BackupSource, path: string): Promise<void> {
  // Overlapping backups to one path must not share a temporary file.
  let partial = `${path}.partial`
  for (let number = 2; running.has(partial); number++) partial = `${path}.partial${number}`
  running.add(partial)
  try {
    for (let attempt = 1; !(await tryCopy(source, partial)); attempt++) {
      if (attempt === maxAttempts)
        throw new Error('its snapshots were closed repeatedly; free some disk space, and try again')
      await setTimeout(firstPauseMs * 2 ** attempt)
    }
    const handle = await open(partial, 'r+')
    await syncHandle(handle).finally(() => handle.close())
    renameSync(partial, path)
    syncFolder(dirname(path))
  } catch (error) {
    rmSync(partial, { force: true })
    throw new StorageError(`${path}: the backup failed: ${(error as Error).message}`, { cause: error })
  } finally {
    running.delete(partial)
  }
}

/** False if a state file was replaced or its snapshot was closed meanwhile. */
async function tryCopy(source: BackupSource, path: string): Promise<boolean> {
  const pinned: PinnedFile[] = []
  let copy: Database.Database | undefined
  try {
    writeFileSync(path, '', { mode: 0o600 })
    // SQLite adds this connection's commits to the copy, so the copy ends at the current turn.
    await source.database.backup(path)
    const turn = source.turn()
    for (const file of pinFiles(source.state)) pinned.push(file)
    copy = new Database(path)
    copy.exec('PRAGMA synchronous = OFF; PRAGMA journal_mode = MEMORY')
    const copiedTurn = source.verify(path, copy)
    if (pinned.length === 0) return true
    if (copiedTurn !== turn) return false
    const append = createPackedState(copy, turn)
    for (const file of pinned) if (!(await pack(file, append))) return false
    for (const { fileName } of pinned) await verifyPacked(copy, fileName)
    return true
  } finally {
    for (const { stream } of pinned) stream.release()
    copy?.close()
  }
}

function* pinFiles(state: StateDirectory): Generator<PinnedFile> {
  if (!existsSync(stateFolder(state.dataFolder))) return
  for (const path of stateFilePaths(state.dataFolder)) {
    const { actor, name } = ownerOfStateFile(path)
    const files = state.files(actor)
    // It is being removed.
    if (!files.names().includes(name)) continue
    yield { fileName: basename(path), stream: files.open(name).stream(), check: () => void files.open(name) }
  }
}

async function pack(
  file: PinnedFile,
  append: (fileName: string, data: Uint8Array) => void,
): Promise<boolean> {
  const { fileName, stream } = file
  for (let offset = 0; !stream.isClosed; ) {
    file.check()
    const chunk = stream.read(offset, chunkBytes)
    if (chunk === undefined) {
      // A barrier would never complete if the actor restarted.
      await setTimeout(2)
      continue
    }
    append(fileName, chunk.data)
    offset += chunk.data.length
    if (!chunk.isLast) continue
    stream.release()
    return true
  }
  return false
}

async function verifyPacked(copy: Database.Database, fileName: string): Promise<void> {
  let position = streamStart
  for (const chunk of packedChunks(copy, fileName)) {
    position = parseBlocks(position, chunk, () => {})
    await setImmediate()
  }
  if (!position.isComplete) throw new Error(`the copy of ${fileName} is incomplete`)
}
