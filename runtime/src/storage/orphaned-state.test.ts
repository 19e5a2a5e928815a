import { existsSync, readdirSync, rmSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { actorId } from '../address.ts'
import { orphanedStates } from './orphaned-state.ts'
import { cleanUp, newFolder, settle } from './sqlite.fixture.ts'
import { openSqlite } from './sqlite.ts'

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
