/**
 * A process that commits numbered versions to a state file, and prints each acknowledged number. It never closes the
 * file. Arguments: the data folder, and the last version.
 */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { type ActorId, actorId } from '../../address.ts'
import type { StateReader } from '../state-files.ts'
import { stateFilePath } from './lifecycle.ts'
import { openStateFile } from './standalone.ts'
import { StateDirectory } from './state-files.ts'

export const owner: ActorId = actorId('learner', 'kv.0')
export const writerProgram: string = import.meta.filename

const keys = Array.from({ length: 600 }, (_, at) => `k${at}`)
const versionOf = (file: StateReader): number => Number(Buffer.from(file.get('version') ?? []).toString())

function valueAt(version: number, at: number): Buffer | undefined {
  return (version + at) % 5 === 0 ? undefined : Buffer.alloc((version * at) % 900, `${version} `)
}

/** Asserts that the file holds exactly one version, and returns it. */
export function storedVersion(folder: string): number {
  const file = openStateFile(stateFilePath(folder, owner, 'a'), 'read')
  try {
    file.verify()
    const version = versionOf(file)
    for (const [at, key] of keys.entries()) {
      const value = file.get(key)
      assert.deepEqual(value && Buffer.from(value), valueAt(version, at))
    }
    return version
  } finally {
    file.close()
  }
}

/** Kills the writer after this many commits and `beforeKill`. Returns the last number that it printed. */
export async function writeUntilKilled(
  folder: string,
  commits: number,
  beforeKill?: () => Promise<void>,
  program: string = writerProgram,
): Promise<number> {
  const child = spawn(process.execPath, [program, folder, '100000'])
  const closed = once(child, 'close')
  const stderr = text(child.stderr)
  const versions: number[] = []
  for await (const line of createInterface(child.stdout)) {
    if (versions.push(Number(line)) !== commits) continue
    await Promise.resolve(beforeKill?.()).finally(() => child.kill('SIGKILL'))
  }
  await closed
  assert.ok(versions.length >= commits, `the writer ended early: ${await stderr}`)
  assert.doesNotMatch(await stderr, /StateCorrupt/)
  return versions.at(-1) as number
}

if (process.argv[1] === writerProgram) {
  const [folder = '', last] = process.argv.slice(2)
  const files = new StateDirectory(folder, { walCheckpointBytes: 1 << 20 }).files(owner)
  files.reset(error => {
    writeSync(2, `${error.name}: ${error.message}\n`)
    process.exit(1)
  })
  const file = files.names().includes('a') ? files.open('a') : files.create('a')
  for (let version = versionOf(file) + 1; version <= Number(last); version++) {
    files.write('a', { keys: ['version'], values: [Buffer.from(`${version}`)], commit: false }, () => {})
    const values = keys.map((_, at) => valueAt(version, at))
    await new Promise<void>(done => files.write('a', { keys, values, commit: true }, done))
    writeSync(1, `${version}\n`)
  }
}
