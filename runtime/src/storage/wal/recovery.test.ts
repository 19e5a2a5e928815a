/** A write-ahead log that is damaged while its store is down, or taken away while it runs. */
import { cpSync, readFileSync, renameSync, rmSync, truncateSync, utimesSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, it, vi } from 'vitest'
import { actorId, nodeId } from '../../address.ts'
import { cleanUp, later, newFolder, tamper } from '../sqlite/sqlite.fixture.ts'
import { openSqlite, type SqliteStorage } from '../sqlite/sqlite.ts'
import { committedPages } from './format.ts'
import { repairWal } from './repair.ts'

afterEach(cleanUp)

const actor = actorId('acceptor', 'x')
const identity = { cluster: 'c', node: nodeId('n1'), incarnation: '1-a', amnesiac: false }
const walOf = (folder: string) => join(folder, 'node.db-wal')
const markerOf = (folder: string) => join(folder, 'node.commit')

function open(folder: string, readOnly = false): SqliteStorage {
  const store = openSqlite(folder, { readOnly })
  later(() => store.close())
  return store
}

function commit(store: SqliteStorage, count = 1): void {
  for (let n = 0; n < count; n++)
    store.commit(store.turn() + 1, [{ actor, key: `${store.turn()}`, value: n }])
}

function running() {
  const folder = newFolder()
  const store = open(folder)
  store.setIdentity(identity)
  commit(store, 3)
  return { folder, store }
}

function usedWal(folder: string): Buffer {
  return readFileSync(walOf(folder)).subarray(
    0,
    Math.max(...committedPages(walOf(folder)).offsets.values()) + 4_096,
  )
}

/** Leaves the files as `kill -9` does. Returns the log. */
function crash(folder: string, store: SqliteStorage): Buffer {
  const wal = usedWal(folder)
  const files = [store.file, markerOf(folder)].map(path => [path, readFileSync(path)] as const)
  store.close()
  for (const [path, bytes] of [...files, [walOf(folder), wal] as const]) writeFileSync(path, bytes)
  return wal
}

function flipped(bytes: Buffer, bit: number): Buffer {
  const copy = Buffer.from(bytes)
  copy[bit >> 3] = copy.readUInt8(bit >> 3) ^ (1 << (bit & 7))
  return copy
}

function reopened(folder: string): [turn: number, hasHole: boolean] {
  const store = open(folder)
  expect([...store.rows(actor).entries()]).toHaveLength(store.turn())
  store.close()
  return [store.turn(), store.hole() !== undefined]
}

it('[ST50] a flipped bit is corrected exactly, or left alone', () => {
  const { folder, store } = running()
  const wal = crash(folder, store)
  const outcomes: boolean[] = []
  for (let bit = 0; bit < 8 * wal.length; bit += bit < 8 * 56 ? 3 : 997) {
    writeFileSync(walOf(folder), flipped(wal, bit), { flag: 'r+' })
    const isRepaired = repairWal(walOf(folder), undefined).repairs.length > 0
    const expected = isRepaired || bit < 8 * 32 ? wal : flipped(wal, bit)
    expect(readFileSync(walOf(folder)).equals(expected), `bit ${bit}`).toBe(true)
    if (bit >= 8 * 56) outcomes.push(isRepaired)
  }
  expect(outcomes.filter(Boolean).length / outcomes.length).toBeGreaterThan(0.65)
  writeFileSync(walOf(folder), flipped(wal, 8 * (wal.length - 16)).fill(0, 0, 32))
  expect(reopened(folder)).toEqual([3, false])
})

it.each<[string, (wal: Buffer) => Buffer | undefined]>([
  ['deleted', () => undefined],
  ['zeroed', wal => wal.fill(0)],
  ['truncated', wal => wal.subarray(0, -4_120)],
  ['corrupt in its last frame', wal => flipped(wal, 8 * wal.length - 1)],
])('[ST51] a log that is %s is reported until the operator accepts the loss', (_, damage) => {
  const { folder, store } = running()
  const wal = damage(crash(folder, store))
  if (wal) writeFileSync(walOf(folder), wal)
  else rmSync(walOf(folder))
  const reader = open(folder, true)
  expect([reader.identity(), reader.hole()]).toEqual([identity, markerOf(folder)])
  reader.close()
  for (const _start of [1, 2]) expect(reopened(folder)[1]).toBe(true)
  rmSync(`${store.file}.hole`)
  expect(reopened(folder)[1]).toBe(false)
})

it('[ST51] an outdated marker, that of another store, and that of a slow copy indicate no loss', () => {
  const { folder, store } = running()
  const copy = newFolder()
  cpSync(folder, copy, { recursive: true })
  utimesSync(walOf(copy), 1, 1)
  const outdated = readFileSync(markerOf(folder))
  commit(store)
  writeFileSync(markerOf(copy), readFileSync(markerOf(folder)))
  const reader = open(copy, true)
  expect(reader.warning).toContain('lacks the last acknowledged writes')
  reader.close()
  expect(reopened(copy)).toEqual([3, false])
  crash(folder, store)
  writeFileSync(markerOf(folder), outdated)
  expect(reopened(folder)).toEqual([4, false])
  rmSync(store.file)
  const other = open(folder)
  other.setIdentity({ ...identity, incarnation: '2-b' })
  other.close()
  writeFileSync(markerOf(folder), outdated)
  expect(reopened(folder)).toEqual([0, false])
})

it.each<[string, (wal: Buffer) => Buffer]>([
  ['first sector', wal => wal.fill(0, 0, 512)],
  ['first page', wal => wal.fill(7, 100, 600)],
])('[ST51] a copied log with a damaged %s is a loss, also for a reader', (_, damage) => {
  const { folder, store } = running()
  const wal = crash(folder, store)
  const copy = newFolder()
  cpSync(folder, copy, { recursive: true })
  writeFileSync(walOf(copy), damage(wal))
  utimesSync(walOf(copy), 1, 1)
  const reader = open(copy, true)
  expect(reader.hole()).toBe(markerOf(copy))
  reader.close()
  expect(reopened(copy)).toEqual([0, true])
})

it('[ST52] a stale log does not overwrite newer turns', () => {
  const { folder, store } = running()
  const stale = usedWal(folder)
  commit(store)
  store.close()
  writeFileSync(walOf(folder), stale)
  const again = open(folder)
  expect([again.turn(), again.hole()]).toEqual([4, undefined])
  commit(again)
  crash(folder, again)
  writeFileSync(walOf(folder), stale)
  expect(reopened(folder)).toEqual([4, true])
})

it.each([
  ['node.db-wal', 'deleted'],
  ['node.db-wal', 'replaced'],
  ['node.db', 'deleted'],
  ['node.db', 'replaced'],
])('[ST53] if %s is %s, the store stops and keeps what it acknowledged', (name, fate) => {
  const { folder, store } = running()
  const path = join(folder, name)
  const older = readFileSync(path)
  commit(store)
  rmSync(path)
  if (fate === 'replaced') writeFileSync(path, older)
  for (const _ of [1, 2])
    expect(() => commit(store)).toThrow(
      `${path} was deleted, moved or replaced while in use; its commits were saved`,
    )
  store.close()
  if (name === 'node.db' && fate === 'replaced') renameSync(`${path}.saved`, path)
  expect(reopened(folder)).toEqual([4, false])
})

it('[ST53] a close does not overwrite the turns of a process that took the store over', () => {
  const { folder, store } = running()
  const copy = newFolder()
  cpSync(folder, copy, { recursive: true })
  const other = open(copy)
  commit(other, 2)
  other.close()
  writeFileSync(store.file, readFileSync(other.file))
  utimesSync(walOf(folder), 1, 1)
  rmSync(walOf(folder))
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  later(() => warn.mockRestore())
  store.close()
  expect(warn).toHaveBeenCalledOnce()
  expect(reopened(folder)).toEqual([5, false])
})

it('[ST53] a process that ignores the folder lock cannot finish its open, and leaves no false alarm', () => {
  const { folder, store } = running()
  for (const suffix of ['-wal.copy', '.hole']) writeFileSync(store.file + suffix, '')
  commit(store)
  expect(() => renameSync(`${walOf(folder)}.copy`, walOf(folder))).toThrow('ENOENT')
  rmSync(walOf(folder))
  expect(() => commit(store)).toThrow('its commits were saved')
  store.close()
  expect(reopened(folder)).toEqual([4, false])
})

it('[ST53] a commit to a truncated log fails, and does not corrupt the store', () => {
  const { folder, store } = running()
  truncateSync(walOf(folder))
  expect(() => commit(store)).toThrow('truncated or overwritten')
  store.close()
  expect(reopened(folder)).toEqual([0, true])
})

it('[ST52] the log of a crashed store is not applied to a backup that replaces it', () => {
  const { folder, store: first } = running()
  first.close()
  const backup = join(newFolder(), 'backup.db')
  tamper(first.file, `VACUUM INTO '${backup}'`)
  const store = open(folder)
  commit(store, 2)
  const wal = crash(folder, store)
  cpSync(backup, store.file)
  expect(reopened(folder)).toEqual([3, true])
  expect(readFileSync(`${walOf(folder)}.orphaned`).equals(wal)).toBe(true)
})
