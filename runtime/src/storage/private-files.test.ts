import { chmodSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { openFile } from './sqlite/file.ts'

let folder = ''
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'synod-test-'))
})
afterEach(() => rmSync(folder, { recursive: true }))

function modesWhileOpen(data: string) {
  const database = openFile(data, {})
  const modes = ['.', ...readdirSync(data)].map(name => [name, statSync(join(data, name)).mode & 0o777])
  database.close()
  return Object.fromEntries(modes)
}
function leavePublic(...names: string[]) {
  chmodSync(folder, 0o755)
  for (const name of names) {
    writeFileSync(join(folder, name), '', { flag: 'a' })
    chmodSync(join(folder, name), 0o644)
  }
}
const store = { '.': 0o700, 'node.db': 0o600, 'node.db-wal': 0o600 }

test('a new store is private', () => {
  expect(modesWhileOpen(join(folder, 'new'))).toEqual(store)
})

test('existing files become private', () => {
  openFile(folder, {}).close()
  leavePublic('node.db', 'node.db-wal', 'node.log.1', 'turns.rec', '.DS_Store')
  expect(modesWhileOpen(folder)).toEqual({
    ...store,
    'node.log.1': 0o600,
    'turns.rec': 0o600,
    '.DS_Store': 0o644,
  })
})

test('a shared folder and its other files keep their modes', () => {
  leavePublic('index.html')
  expect(modesWhileOpen(folder)).toEqual({ ...store, '.': 0o755, 'index.html': 0o644 })
})
