/**
 * A process that imports a block stream into a state file, from where an earlier one stopped, and prints each
 * acknowledged offset. Argument: the data folder.
 */
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { importedBytes } from '../block-stream.ts'
import type { HostedStateFiles } from '../state-files.ts'
import { owner, writeUntilKilled } from './crash.fixture.ts'
import { openStateFile } from './standalone.ts'
import { StateDirectory } from './state-files.ts'

const keys = Array.from({ length: 12_000 }, (_, at) => `k${String(at).padStart(6, '0')}`)
const rowValue = (key: string): Buffer => Buffer.alloc(3_000, key)
/** Exceeds the page cache, so that the file receives pages before their commit. */
const commitBytes = 2 << 20
/** Less than half of the stream, so that both writers have work however late they are killed. */
const maxCommitsPerWriter = 8
/** A commit omits the block in which it ends. */
const maxBlockBytes = 10_000

function sourceStream(): Uint8Array {
  const folder = mkdtempSync(join(tmpdir(), 'synod-import-'))
  const file = openStateFile(join(folder, 'source.db'), 'scratch')
  try {
    file.writeSync({ keys, values: keys.map(rowValue), commit: true })
    return file.stream().read(0, 1 << 30).data
  } finally {
    file.close()
    rmSync(folder, { recursive: true })
  }
}

async function importFrom(
  offset: number,
  files: HostedStateFiles,
  report: (end: number) => void,
  maxCommits = Number.POSITIVE_INFINITY,
): Promise<void> {
  const stream = sourceStream()
  for (let at = offset; at < Math.min(stream.length, offset + maxCommits * commitBytes); at += commitBytes) {
    const blocks = stream.subarray(at, at + commitBytes)
    await new Promise<void>(done => files.write('a', { keys: [], values: [], blocks, commit: true }, done))
    report(at + blocks.length)
  }
}

/** Interrupts an import twice. Asserts that it kept its commits, and that the completed file has all rows. */
export async function importWithCrashes(
  folder: string,
  commits: () => number,
  { beforeKill, afterKill }: { beforeKill?: () => Promise<void>; afterKill?: () => void } = {},
): Promise<void> {
  for (const isLast of [false, true]) {
    const acknowledged = await writeUntilKilled(folder, commits(), beforeKill, import.meta.filename)
    afterKill?.()
    await checkImport(folder, acknowledged, isLast)
  }
}

async function checkImport(folder: string, acknowledged: number, shouldComplete: boolean): Promise<void> {
  const directory = new StateDirectory(folder)
  try {
    const files = directory.files(owner)
    const failed = new Promise<never>((_, reject) => files.reset(reject))
    const file = files.open('a')
    const offset = importedBytes(file) ?? Number.POSITIVE_INFINITY
    assert.ok(offset > acknowledged - maxBlockBytes, `${acknowledged} bytes were acknowledged, not ${offset}`)
    if (!shouldComplete) return
    await Promise.race([importFrom(offset, files, () => {}), failed])
    for (const key of keys) assert.ok(rowValue(key).equals(file.get(key) ?? new Uint8Array()), key)
  } finally {
    directory.close()
  }
}

if (process.argv[1] === import.meta.filename) {
  const files = new StateDirectory(process.argv[2] as string).files(owner)
  files.reset(error => {
    writeSync(2, `${error.name}: ${error.message}\n`)
    process.exit(1)
  })
  const file = files.names().includes('a') ? files.open('a') : files.create('a')
  await importFrom(
    importedBytes(file) ?? Number.POSITIVE_INFINITY,
    files,
    end => writeSync(1, `${end}\n`),
    maxCommitsPerWriter,
  )
  // Waits for the kill, or for the end of its parent.
  process.stdin.resume()
}
