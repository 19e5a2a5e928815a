/**
 * A node whose fsync failed. Its process dies; the system still shows the last turn, but the disk never got it. The next
 * process starts on this folder, and then the power fails.
 */
import fs, { cpSync, existsSync, linkSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { afterEach, expect, it, onTestFinished, vi } from 'vitest'
import { actorId, nodeId } from '../../address.ts'
import { cleanUp, later, newFolder } from '../sqlite/sqlite.fixture.ts'
import { openSqlite, type SqliteStorage } from '../sqlite/sqlite.ts'

afterEach(cleanUp)

const actor = actorId('acceptor', 'x')
const logName = 'node.db-wal'

function open(folder: string): SqliteStorage {
  const store = openSqlite(folder)
  later(() => store.close())
  return store
}

const commit = (store: SqliteStorage, ...turns: number[]) => {
  for (const turn of turns) store.commit(turn, [{ actor, key: `${turn}`, value: turn }])
}

/** Behind the last byte that is not zero. */
const usedBytes = (log: Buffer) => log.findLastIndex(byte => byte !== 0) + 1

/** The folder that a process left after three turns. `hole`: the bytes of the last one in the log. */
function left() {
  const live = newFolder()
  const store = open(live)
  commit(store, 1, 2)
  const from = usedBytes(readFileSync(join(live, logName)))
  commit(store, 3)
  const folder = newFolder()
  cpSync(live, folder, { recursive: true })
  const log = readFileSync(join(folder, logName))
  return { folder, log, hole: [from, usedBytes(log)] as const }
}

/** The folder after a power failure. The hole is in the file that had it, and nowhere else. */
function afterPowerFailure(folder: string, holed: string, [from, to]: readonly [number, number]): string {
  const disk = newFolder()
  cpSync(folder, disk, { recursive: true })
  const log = join(folder, logName)
  if (statSync(log).ino === statSync(holed).ino)
    writeFileSync(join(disk, logName), readFileSync(log).fill(0, from, to))
  return disk
}

it('[ST35] turns after a failed fsync survive a power failure, and so does the last one before', () => {
  const { folder, hole } = left()
  const holed = join(newFolder(), 'log')
  linkSync(join(folder, logName), holed)
  const store = open(folder)
  expect(store.turn()).toBe(3)
  commit(store, 4, 5)
  const after = open(afterPowerFailure(folder, holed, hole))
  expect(after.turn()).toBe(5)
  expect([...after.rows(actor).entries()]).toHaveLength(5)
})

/** Tells of each fsync outside SQLite, by the path that was opened. `fails`: the path whose fsync reports an error. */
function watchSyncs(fails?: string, code = 'EIO') {
  const { openSync, fsyncSync, renameSync } = fs
  const restore = () => {
    Object.assign(fs, { openSync, fsyncSync, renameSync })
    syncBuiltinESMExports()
  }
  later(restore)
  const paths = new Map<number, string>()
  const steps: string[] = []
  Object.assign(fs, {
    openSync: (path: string, flags: string) => {
      const descriptor = openSync(path, flags)
      paths.set(descriptor, path)
      return descriptor
    },
    fsyncSync: (descriptor: number) => {
      const path = paths.get(descriptor) ?? ''
      steps.push(`sync ${path}`)
      if (path === fails) throw Object.assign(new Error(`${code}: fsync`), { code })
      fsyncSync(descriptor)
    },
    renameSync: (from: string, to: string) => {
      steps.push(`rename ${from}`)
      renameSync(from, to)
    },
  })
  syncBuiltinESMExports()
  return { steps, restore }
}

it('[ST35] the copy is on the disk before it takes the place of the log, and its name before the first write', () => {
  const { folder } = left()
  const copy = join(folder, `${logName}.copy`)
  const { steps } = watchSyncs()
  open(folder)
  expect(steps.slice(0, 3)).toEqual([`sync ${copy}`, `rename ${copy}`, `sync ${folder}`])
})

it('[ST35] an open fails if the copy does not reach the disk, and nothing is lost', () => {
  const { folder } = left()
  const { restore } = watchSyncs(join(folder, `${logName}.copy`))
  expect(() => openSqlite(folder)).toThrow(
    /node\.db: the turns in its write-ahead log cannot be copied \(EIO/,
  )
  restore()
  expect(open(folder).turn()).toBe(3)
})

const identity = { cluster: 'c', node: nodeId('n1'), incarnation: '1-a', amnesiac: false }

/** The folder of a process that died, with a damaged turn in its log and `more` turns behind it. */
function damaged(more: number) {
  const live = newFolder()
  const store = open(live)
  commit(store, 1)
  const from = usedBytes(readFileSync(join(live, logName)))
  for (let turn = 2; turn <= more + 2; turn++) commit(store, turn)
  const folder = newFolder()
  cpSync(live, folder, { recursive: true })
  const log = readFileSync(join(folder, logName))
  writeFileSync(join(folder, logName), log.fill(0, from, from + 500))
  // After a power failure, the marker may be behind.
  rmSync(join(folder, 'node.commit'))
  return folder
}

it('[ST36] a store that lost turns from the middle of its log knows it, until the node has a new identity', () => {
  const folder = damaged(2)
  const store = open(folder)
  expect(store.turn()).toBe(1)
  const hole = join(folder, 'node.db.hole')
  expect(store.hole()).toBe(hole)
  store.close()
  const again = open(folder)
  expect(again.hole()).toBe(hole)
  again.setIdentity(identity)
  expect(again.hole()).toBeUndefined()
  expect(existsSync(hole)).toBe(false)
})

it('[ST36] the end of a transaction that a power failure cut short is no loss', () => {
  for (const more of [0, 1]) {
    const store = open(damaged(more))
    expect([store.turn(), store.hole()]).toEqual([1, undefined])
  }
  expect(open(left().folder).hole()).toBeUndefined()
})

it('[ST35] a log is rewritten in place if the disk has no space for its copy', () => {
  const { folder } = left()
  const { steps } = watchSyncs(join(folder, `${logName}.copy`), 'ENOSPC')
  expect(open(folder).turn()).toBe(3)
  expect(steps[1]).toBe(`sync ${join(folder, logName)}`)
})

it('[ST35] a store recovers on Windows, which cannot sync a directory or replace an open file', () => {
  const { folder } = left()
  const { fsyncSync } = fs
  const reject = () => {
    throw new Error('EPERM')
  }
  vi.spyOn(process, 'platform', 'get').mockReturnValue('win32')
  vi.spyOn(fs, 'renameSync').mockImplementation(reject)
  vi.spyOn(fs, 'fsyncSync').mockImplementation(fd =>
    fs.fstatSync(fd).isDirectory() ? reject() : fsyncSync(fd),
  )
  syncBuiltinESMExports()
  onTestFinished(() => {
    vi.restoreAllMocks()
    syncBuiltinESMExports()
  })
  expect(open(folder).turn()).toBe(3)
  expect(open(join(newFolder(), 'new')).turn()).toBe(0)
})
