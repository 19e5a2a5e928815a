import { copyFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { afterEach, expect, it } from 'vitest'
import { actorId } from '../../address.ts'
import { newestClusterVersion } from '../../cluster-version.ts'
import { stateFilePath } from '../../state-files/sqlite/lifecycle.ts'
import { batchOf, numbered, rowsOf, textOf } from '../../state-files/sqlite.fixture.ts'
import { cleanUp, later, newFolder } from './sqlite.fixture.ts'
import { openSqlite } from './sqlite.ts'

afterEach(cleanUp)

const [busy, idle] = [actorId('learner', 'kv.0'), actorId('other', 'Name')]
const rows = numbered(1_500, 'stored value'.repeat(100))

function open(folder: string, readOnly = false) {
  const store = openSqlite(folder, { readOnly })
  later(() => store.close())
  return store
}

function filledFolder(): string {
  const folder = newFolder()
  const store = open(folder)
  store.raise(newestClusterVersion)
  store.files(idle).create('1').writeSync(batchOf(rows))
  store.close()
  return folder
}

it('[ST27] a backup is one file with the state files of its turn, even if their actor restarts', async () => {
  const [folder, target] = [filledFolder(), newFolder()]
  const store = open(folder)
  const file = store.files(busy).create('1')
  let isDone = false
  const backup = store.backup(join(target, 'node.db')).finally(() => {
    isDone = true
  })
  for (let turn = 1; !isDone; turn++) {
    store.commit(turn, [{ actor: busy, key: 'turn', value: turn }])
    file.writeSync(batchOf([['turn', `${turn}`]]))
    if (turn === 4) store.files(idle).reset()
    await setImmediate()
  }
  await backup
  store.close()
  expect(readdirSync(target)).toEqual(['node.db'])
  copyFileSync(join(target, 'node.db'), store.file)
  for (const [restored, readOnly] of [
    [target, true],
    [target, false],
    [folder, false],
  ] as const) {
    const copy = open(restored, readOnly)
    expect(copy.turn()).toBeLessThan(store.turn())
    expect(textOf(copy.files(busy).open('1').get('turn'))).toBe(`${copy.turn()}`)
    expect(rowsOf(copy.files(idle).open('1'))).toEqual(rows)
    expect(copy.hole()).toBeUndefined()
    copy.close()
  }
  expect(readdirSync(target)).not.toContain('state.orphaned-1')
  expect(readdirSync(folder)).toContain('state.orphaned-1')
})

it('[ST27] a corrupt block is neither backed up nor restored', async () => {
  const [folder, target] = [filledFolder(), newFolder()]
  const corrupt = (path: string): void => {
    const bytes = readFileSync(path)
    bytes.write('S', bytes.indexOf('stored value', bytes.length >> 1))
    writeFileSync(path, bytes)
  }
  const store = open(folder, true)
  await store.backup(join(target, 'node.db'))
  corrupt(stateFilePath(folder, idle, '1'))
  await expect(store.backup(join(target, 'second'))).rejects.toThrow('corrupt')
  expect(readdirSync(target)).toEqual(['node.db'])
  corrupt(join(target, 'node.db'))
  expect(() => open(target)).toThrow('cannot be extracted')
})
