/** [ST27] The state files inside a backup of `node.db`, and their extraction at its first open. */
import { closeSync, existsSync, openSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { basename, join } from 'node:path'
import type { Database } from 'better-sqlite3'
import { parseBlocks, streamStart } from '../state-files/block-stream.ts'
import { stateFolder } from '../state-files/sqlite/lifecycle.ts'
import { openStateFile } from '../state-files/sqlite/standalone.ts'
import { syncDescriptor, writeAndSync } from './fsync.ts'
import { setAsideStateFiles, stateFilePaths } from './orphaned-state.ts'
import { StorageError } from './storage.ts'
import { syncFolder } from './sync-folders.ts'

const dropTables = 'DROP TABLE IF EXISTS packed_state; DROP TABLE IF EXISTS packed_chunks'
/** Holds the ID of a backup while its extracted files are unchanged. */
const stampName = 'unpacked'

/** Returns the function that appends to the block stream of a file. */
export function createPackedState(
  copy: Database,
  turn: number,
): (fileName: string, data: Uint8Array) => void {
  copy.exec(`${dropTables};
    CREATE TABLE packed_state (id TEXT NOT NULL, turn INTEGER NOT NULL);
    CREATE TABLE packed_chunks (id INTEGER PRIMARY KEY, file TEXT NOT NULL, data BLOB NOT NULL)`)
  copy.prepare('INSERT INTO packed_state VALUES (?, ?)').run(crypto.randomUUID(), turn)
  const insert = copy.prepare('INSERT INTO packed_chunks (file, data) VALUES (?, ?)')
  return (fileName, data) => void insert.run(fileName, data)
}

export function packedChunks(database: Database, fileName: string): Iterable<Buffer> {
  return database
    .prepare<[string], Buffer>('SELECT data FROM packed_chunks WHERE file = ? ORDER BY id')
    .pluck()
    .iterate(fileName)
}

/** Returns whether the store is an unchanged backup with state files. The next open completes an interrupted call. */
export function unpackState(database: Database, folder: string, turn: number): boolean {
  if (database.prepare("SELECT 1 FROM sqlite_schema WHERE name = 'packed_state'").get() === undefined)
    return false
  const packed = database.prepare('SELECT id, turn FROM packed_state').get() as { id: string; turn: number }
  const state = stateFolder(folder)
  const stamp = join(state, stampName)
  const existing = existsSync(state) ? stateFilePaths(folder) : []
  const unpackedId = existsSync(stamp) ? readFileSync(stamp, 'utf8') : undefined
  // A node that has run on this store since has newer files.
  const isObsolete = turn > packed.turn && existing.length > 0
  if (!isObsolete && unpackedId !== packed.id) {
    const staging = `${state}.partial`
    try {
      extractAll(database, staging, packed.id)
      if (existing.length > 0 && unpackedId === undefined) setAsideStateFiles(folder, existing)
      rmSync(state, { recursive: true, force: true })
      renameSync(staging, state)
      syncFolder(folder)
    } catch (cause) {
      rmSync(staging, { recursive: true, force: true })
      throw new StorageError(
        `${database.name}: the state files in this backup cannot be extracted (${(cause as Error).message}); ` +
          'copy it to a writable folder with enough space, or, if it is corrupt, use another backup',
        { cause },
      )
    }
  }
  if (!database.readonly) {
    rmSync(stamp, { force: true })
    syncFolder(state)
    database.exec(`BEGIN; ${dropTables}; COMMIT`)
  }
  return turn === packed.turn
}

function extractAll(database: Database, staging: string, id: string): void {
  rmSync(staging, { recursive: true, force: true })
  for (const name of database.prepare<[], string>('SELECT DISTINCT file FROM packed_chunks').pluck().all())
    extract(database, name, join(staging, basename(name)))
  writeAndSync(join(staging, stampName), id)
  syncFolder(staging)
}

function extract(database: Database, name: string, path: string): void {
  const file = openStateFile(path, 'create')
  try {
    let position = streamStart
    for (const blocks of packedChunks(database, name)) {
      position = parseBlocks(position, blocks, () => {})
      file.writeSync({ keys: [], values: [], blocks, commit: position.isComplete })
    }
    if (!position.isComplete) throw new Error(`${name} is incomplete`)
  } finally {
    file.close()
  }
  const descriptor = openSync(path, 'r+')
  try {
    syncDescriptor(descriptor)
  } finally {
    closeSync(descriptor)
  }
}
