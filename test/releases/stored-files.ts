/** Checks and cleans the files of a fixture. It reads them as bytes, because opening a database would change it. */
import assert from 'node:assert/strict'
import { globSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { homedir, tmpdir } from 'node:os'
import { join } from 'node:path'
import { root } from '../processes/cluster.fixture.ts'

/** Writers store this marker long before they kill the processes. */
export const checkpointed = 'row-in-a-state-file'
/** Writers store this marker last, so that only a replay of the log recovers it. */
export const logOnly = 'row-only-in-the-log'

/** Throws unless each marker is where its name says. `groups`: a pattern for the names of the state files. */
export function assertMarkers(data: string, groups: string, last: string = logOnly): void {
  const has = (pattern: string, marker: string): boolean =>
    globSync(join(data, 'n*', pattern)).some(file => readFileSync(file).includes(marker))
  const stateFiles = `state/${groups}.db*`
  assert.ok(has(stateFiles, checkpointed), `${stateFiles} has no checkpoint of the early writes`)
  assert.ok(!has(stateFiles, last), `${stateFiles} already has a checkpoint of the last writes`)
  assert.ok(has('node.db*', last), 'no log has the last writes')
}

export function removeRecordings(folder: string): void {
  for (const file of globSync(join(folder, '*.rec'))) rmSync(file)
}

/** A node reserves disk space with a file of random bytes, and creates it again if it is missing. */
export function removeBallast(folder: string): void {
  for (const file of globSync(join(folder, '**/ballast'))) rmSync(file)
}

/** Replaces the paths of this machine in logs and settings. Throws if any file still has one. */
export function removeLocalPaths(folder: string, source: string): void {
  const entries = readdirSync(folder, { recursive: true, withFileTypes: true })
  for (const { parentPath, name } of entries.filter(entry => entry.isFile())) {
    const file = join(parentPath, name)
    if (/\.(json|yaml|log)$/.test(name)) {
      const text = readFileSync(file, 'utf8')
      writeFileSync(file, text.replaceAll(folder, '/fixture').replaceAll(source, '/release'))
    }
    const bytes = readFileSync(file)
    for (const path of [tmpdir(), homedir(), root])
      assert.ok(!bytes.includes(`${path}/`), `${file} contains the local path ${path}`)
  }
}
