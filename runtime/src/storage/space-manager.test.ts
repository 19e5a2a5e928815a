import { statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import { actorId } from '../address.ts'
import { ballastBytes, releaseBallast, resizeBallast } from './ballast.ts'
import { DiskFull } from './disk-space.ts'
import { limitPages, openFile } from './sqlite/file.ts'
import { cleanUp, newFolder } from './sqlite/sqlite.fixture.ts'
import { openSqlite, SqliteStorage } from './sqlite/sqlite.ts'

afterEach(cleanUp)

const actor = actorId('acceptor', 'kv.0')

test('[ST60] the ballast is released in parts, before the recordings', () => {
  const folder = newFolder()
  const recording = join(folder, 'detail.rec')
  writeFileSync(recording, 'x')
  resizeBallast(folder, 0)
  const sizes: string[] = []
  while (releaseBallast(folder)) sizes.push(`${ballastBytes(folder) >> 20} ${statSync(recording).size}`)
  expect(sizes).toEqual(['12 1', '8 1', '4 1', '0 1', '0 0'])
})

test('[ST61] commits that exceed the disk, also while the journal moves, leave the store usable', () => {
  const folder = newFolder()
  const database = openFile(folder, {})
  const limits = { journalBytes: 50_000, largeBytes: 9_000, rowsPerCommit: 2 }
  const store = new SqliteStorage(join(folder, 'node.db'), database, { limits })
  const expected = new Map<string, unknown>()
  let failures = 0
  let maxBytes = 50_000
  for (let turn = 1; turn <= 30; ) {
    limitPages(database, maxBytes)
    const write = { actor, key: `k${turn % 17}`, value: 'x'.repeat(5_000 + 500 * turn) }
    try {
      store.commit(turn, [write])
      expected.set(write.key, write.value)
      turn++
    } catch (error) {
      expect(error).toBeInstanceOf(DiskFull)
      failures++
      maxBytes += 8_192
    }
    expect(new Map(store.rows(actor).entries())).toEqual(expected)
  }
  store.close()
  const reopened = openSqlite(folder)
  expect([failures > 10, new Map(reopened.rows(actor).entries())]).toEqual([true, expected])
  reopened.close()
})

test('[ST62] an idle store returns the space of rows whose erasure is still in the journal', () => {
  const store = openSqlite(newFolder(), { limits: { turnBytes: 1_000 } })
  store.commit(1, [{ actor, key: 'a', value: new Uint8Array(17 << 20) }])
  store.commit(2, [{ actor, erase: 'a' }])
  expect(statSync(store.file).size).toBeGreaterThan(17 << 20)
  for (let tick = 0; tick < 20; tick++) store.maintainSpace()
  expect(statSync(store.file).size).toBeLessThan(6 << 20)
  store.close()
})

test('[ST62] under a light load, the journal empties in small parts', () => {
  const store = openSqlite(newFolder())
  const write = (bytes: number) =>
    store.commit(store.turn() + 1, [{ actor, key: `${store.turn()}`, value: new Uint8Array(bytes) }])
  while (store.journalBytes < 5 << 20) write(200_000)
  const moved = Array.from({ length: 35 }, () => {
    write(10_000)
    const before = store.journalBytes
    store.maintainSpace()
    return before - store.journalBytes
  })
  expect(Math.max(...moved)).toBeLessThanOrEqual(256 << 10)
  expect(store.journalBytes).toBe(0)
  store.close()
})
