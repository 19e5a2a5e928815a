import { existsSync, mkdirSync, readdirSync, rmSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { actorId } from '../address.ts'
import { orphanedStates } from './orphaned-state.ts'
import { cleanUp, newFolder, settle } from './sqlite/sqlite.fixture.ts'
import { openSqlite } from './sqlite/sqlite.ts'

afterEach(cleanUp)

test('[ST41] state files are set aside each time that node.db is missing or empty', () => {
  const folder = newFolder()
  for (const lose of [rmSync, truncateSync]) {
    const store = openSqlite(folder)
    store.files(actorId('learner', 'kv.0')).create('1')
    store.close()
    settle(folder)
    expect(existsSync(join(folder, 'state'))).toBe(true)
    lose(store.file)
    settle(folder)
    expect(existsSync(join(folder, 'state'))).toBe(false)
  }
  expect(orphanedStates(folder).map(path => readdirSync(path))).toEqual([['kv.0.1.db'], ['kv.0.1.db']])
})

test('[ST41] a start that needs an eleventh folder fails until one is deleted', () => {
  const folder = newFolder()
  const store = openSqlite(folder)
  store.files(actorId('learner', 'kv.0')).create('1')
  store.close()
  for (let number = 1; number <= 10; number++) mkdirSync(join(folder, `state.orphaned-${number}`))
  settle(folder)
  rmSync(store.file)
  expect(() => settle(folder)).toThrow(`${folder}: node.db is missing or outdated, but the limit of 10`)
  expect(existsSync(store.file)).toBe(false)
  rmSync(join(folder, 'state.orphaned-3'), { recursive: true })
  settle(folder)
  expect(readdirSync(join(folder, 'state.orphaned-3'))).toEqual(['kv.0.1.db'])
})
