/** State files in temporary folders, which are closed and removed after the test. */

import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import Sqlite from 'better-sqlite3'
import { onTestFinished } from 'vitest'
import type { StorageError } from '../storage/storage.ts'
import { owner } from './sqlite/crash.fixture.ts'
import { stateFilePath } from './sqlite/lifecycle.ts'
import type { StateLimits } from './sqlite/limits.ts'
import { StateDirectory } from './sqlite/state-files.ts'
import type { StateBatch, StateReader } from './state-files.ts'

export function newFolder(copyOf?: string): string {
  const folder = mkdtempSync(join(tmpdir(), 'synod-state-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  if (copyOf) cpSync(copyOf, folder, { recursive: true })
  return folder
}

export const pathIn = (folder: string): string => stateFilePath(folder, owner, 'a')

/** `path` and `write` refer to the file `a`. */
export function start(folder = newFolder(), limits: Partial<StateLimits> = {}) {
  const directory = new StateDirectory(folder, { scrubStepMs: 3_600_000, ...limits })
  onTestFinished(() => directory.close())
  const files = directory.files(owner)
  const errors: StorageError[] = []
  const failed = Promise.withResolvers<StorageError>()
  files.reset(error => {
    errors.push(error)
    failed.resolve(error)
  })
  const write = (batch: StateBatch) =>
    new Promise<void>((resolve, reject) => {
      files.write('a', batch, resolve)
      void failed.promise.then(reject)
    })
  return { folder, path: pathIn(folder), directory, files, errors, failed: failed.promise, write }
}

export type Row = [key: string, value: string | undefined]

export function batchOf(rows: readonly Row[], commit = true): StateBatch {
  const values = rows.map(([, value]) => (value === undefined ? undefined : Buffer.from(value)))
  return { keys: rows.map(([key]) => key), values, commit }
}

export function numbered(count: number, value: string | undefined, prefix = 'k'): Row[] {
  return Array.from({ length: count }, (_, at) => [prefix + String(at).padStart(6, '0'), value])
}

export const textOf = (value: Uint8Array | undefined) => value && Buffer.from(value).toString()

export function rowsOf(reader: StateReader, reverse = false): Row[] {
  const { keys, values } = reader.page({ from: '', reverse, maxRows: Infinity, maxBytes: Infinity })
  return keys.map((key, at) => [key, textOf(values[at])])
}

/** Makes a closed file like one that was written before checksum tables. */
export function dropChecksumTable(path: string): void {
  new Sqlite(path).exec('PRAGMA secure_delete = ON; DROP TABLE checksums; PRAGMA incremental_vacuum').close()
}
