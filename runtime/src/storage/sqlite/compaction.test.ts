import { readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import Database from 'better-sqlite3'
import { afterEach, expect, test, vi } from 'vitest'
import { actorId } from '../../address.ts'
import { compactIfSparse } from './compaction.ts'
import { cleanUp, later, newFolder, settle } from './sqlite.fixture.ts'
import { openSqlite } from './sqlite.ts'

afterEach(cleanUp)

const actor = actorId('learner', 'kv.0')
const kept = Object.entries({ large: 'x'.repeat(70_000), small: 1 })
const sparse = { usedBytes: 0, spareBytes: 1 << 30 }

function storeAfterErasure(erasedBytes: number): string {
  const folder = newFolder()
  const store = openSqlite(folder, { limits: { turnBytes: 1 } })
  store.commit(1, [{ actor, key: 'erased', value: new Uint8Array(erasedBytes) }])
  store.commit(
    2,
    kept.map(([key, value]) => ({ actor, key, value })),
  )
  store.commit(3, [{ actor, erase: 'erased' }])
  store.close()
  settle(folder)
  return folder
}

function expectIntact(folder: string): void {
  const store = openSqlite(folder)
  expect([store.turn(), store.hole(), [...store.rows(actor).entries()]]).toEqual([3, undefined, kept])
  store.close()
}

function connect(folder: string): Database.Database {
  const database = new Database(join(folder, 'node.db'))
  later(() => database.close())
  return database
}

test('[ST40] a sparse store shrinks when it is opened', () => {
  const folder = storeAfterErasure(65 << 20)
  expectIntact(folder)
  expect(statSync(join(folder, 'node.db')).size).toBeLessThan(1 << 20)
})

test('[ST40] a crash after any page of a compaction loses nothing', () => {
  const folder = storeAfterErasure(100_000)
  const file = join(folder, 'node.db')
  const before = readFileSync(file)
  const database = connect(folder)
  const exec = database.exec.bind(database)
  let log = Buffer.alloc(0)
  vi.spyOn(database, 'exec').mockImplementation(sql => {
    exec(sql)
    log = readFileSync(`${file}-wal`)
    return database
  })
  compactIfSparse(database, sparse)
  const after = readFileSync(file)
  expect(after.length).toBeLessThan(before.length)
  const images: [store: Buffer, log: Buffer][] = [[after, log]]
  for (let end = 0; end < log.length; end += 4_096) images.push([before, log.subarray(0, end)])
  for (let end = 0; end <= after.length; end += 4_096)
    images.push([Buffer.concat([after.subarray(0, end), before.subarray(end)]), log])
  for (const [store, wal] of images) {
    const crashed = newFolder()
    writeFileSync(join(crashed, 'node.db'), store)
    writeFileSync(join(crashed, 'node.db-wal'), wal)
    expectIntact(crashed)
  }
})

test('[ST40] a full disk postpones the compaction, and other errors are reported', () => {
  const database = connect(storeAfterErasure(100_000))
  const failWith = (code: string) => {
    vi.spyOn(database, 'exec').mockImplementation(() => {
      throw new Database.SqliteError(code, code)
    })
    compactIfSparse(database, sparse)
  }
  expect(() => failWith('SQLITE_FULL')).not.toThrow()
  expect(() => failWith('SQLITE_IOERR_WRITE')).toThrow('SQLITE_IOERR_WRITE')
})
