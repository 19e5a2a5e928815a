import { StateCorrupt, StorageError } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { applyBatch, encodeBatch, newHost } from '../machine-host.ts'
import type { Store } from '../state-machine.ts'
import { observe } from './data.ts'
import { attachFile, checkpointSync, dirtyBytes, freeze, nextBatch, readMeta, unfreeze } from './file.ts'
import { finishLoad, finishLoadSync, loadBatch, newLoader } from './load.ts'
import { localTable } from './local.ts'
import { ringSize } from './sequence-ring.ts'
import { checkpoint, diskStore, noLimits, schema } from './store.fixture.ts'
import { getNumbered, liveEntries, StoreWriter, setNumbered } from './store.ts'

/** A reopened store with these keys. */
function stored(keys: readonly string[], cacheBytes = 0) {
  const disk = diskStore(cacheBytes)
  for (const key of keys) disk.writer.put(key, 1)
  disk.writer.commit()
  checkpoint(disk.data)
  return { ...disk, ...disk.reopen() }
}

const many = (prefix: string, length: number) => Array.from({ length }, (_, at) => prefix + at)
const batch = encodeBatch({ timeMs: 1, wallMs: 1, commands: [0] })

test('[RM16] opening reads no row of a disk table', () => {
  const { data, writer } = stored(['l/a', 'x', ...many('v/', 5_000)])
  expect(data.fileReads).toBe(stored(['l/a', 'x']).data.fileReads)
  expect([writer.size, data.tables.get('v')?.rows.size]).toEqual([5_002, 0])
})

test('[RM16] a later release may add tables, and move them between memory and disk', () => {
  const keys = ['l/a', 'n/a', 'n/b', 'v/a']
  const { writer } = stored(keys).reopen({ tables: ['l', 'n'], diskTables: ['l', 'n'] })
  expect([writer.size, writer.table('l').size, writer.table('n').size]).toEqual([4, 1, 2])
  expect(Array.from(writer.scan(), ([key]) => key)).toEqual(keys)
})

test('[RM16] a table that is wholly cached answers misses without the file', () => {
  const { data, writer } = stored(['v/a'], 1e6)
  writer.get('v/a')
  data.fileReads = 0
  expect([writer.get('v/b'), data.fileReads]).toEqual([undefined, 0])
})

test('[RM17] a read error ends the batch, even if apply catches it', () => {
  const { data, files } = stored(['v/a'])
  const apply = (store: Store) => {
    try {
      return store.get('v/a')
    } catch {
      return 'missing'
    }
  }
  const host = { ...newHost(schema), store: data }
  const results: unknown[] = []
  files.failRead()
  expect(() => applyBatch(host, { name: 'm', apply }, batch, (_, one) => results.push(one))).toThrow(
    StorageError,
  )
  expect([results, host.applied]).toEqual([[], 0])
})

test('[RM17] a row that cannot be decoded is a read error', () => {
  const { data, file } = stored(['v/a'])
  file.writeSync({ keys: ['dv/a'], values: [Uint8Array.of(0x92)], commit: true })
  for (const apply of [(store: Store) => store.get('v/a'), (store: Store) => [...store.scan()]]) {
    const host = { ...newHost(schema), store: data }
    expect(() => applyBatch(host, { name: 'm', apply }, batch)).toThrow(StorageError)
  }
})

test('[RM1] a StorageError that apply creates is an ordinary failure', () => {
  const apply = () => {
    throw new StorageError('on every replica')
  }
  const host = newHost(schema)
  applyBatch(host, { name: 'm', apply }, batch)
  expect(host.applied).toBe(1)
})

test('[RM4] rows that come and go between checkpoints cost no write, and no memory', () => {
  const { data, writer } = stored(['v/a', 'l/a'])
  for (const value of [1, undefined]) {
    for (const key of ['v/b', 'l/b']) value === undefined ? writer.delete(key) : writer.put(key, value)
    setNumbered(writer.table('r'), 's', 100, value)
    writer.commit()
    localTable(data).put('entry', value, true)
  }
  expect([data.dirty, dirtyBytes(data)]).toEqual([0, 0])
  freeze(data, 'meta')
  expect(nextBatch(data, noLimits)).toMatchObject({ keys: ['m'], commit: true })
})

test('[RM15] the records of a busy session never read the file, across checkpoints', () => {
  const { data, writer } = stored(['r/other:1', 'r/s:99'], 1e6)
  const records = writer.table('r')
  setNumbered(records, 's', 100, 'record')
  data.fileReads = 0
  for (let number = 101; number < 1_000; number++) {
    expect([getNumbered(records, 's', number), records.get(`s:${number}`)]).toEqual([undefined, undefined])
    setNumbered(records, 's', number, 'record')
    if (number >= 150) setNumbered(records, 's', number - 50, undefined)
    writer.commit()
    if (number % 100 === 0) checkpoint(data)
  }
  expect(data.fileReads).toBe(0)
  expect(getNumbered(records, 's', 99)).toBe(1)
})

test('[RM19] a large numbered row counts with its size', () => {
  const { data, writer } = stored([])
  setNumbered(writer.table('r'), 's', 100, 'x'.repeat(1e6), 1e6)
  expect(dirtyBytes(data)).toBeGreaterThan(1e6)
})

test('[RM15] an owner with too many rows to scan keeps them all', () => {
  const { writer } = stored(many('r/s:', 2 * ringSize))
  const records = writer.table('r')
  setNumbered(records, 's', 8_000, 2)
  expect([getNumbered(records, 's', 8_001), records.size]).toEqual([1, 2 * ringSize])
})

test('[RM21] a listener gets one call per committed change, and none for an undone one', () => {
  const { data, writer } = stored([])
  const calls: unknown[] = []
  observe(data, 'v', (name, before, after) => calls.push([name, before, after]))
  writer.put('v/a', [1])
  writer.put('v/a', [2])
  writer.commit()
  writer.put('v/a', [3])
  writer.undo()
  checkpoint(data)
  expect(calls).toEqual([['a', undefined, [2]]])
})

const cycle: unknown[] = []
cycle.push(cycle, cycle)

test.each([
  ['a symbol', 'v/', Symbol('value')],
  ['a cycle', 'v/', cycle],
  ['a long string', 'v/', '€'.repeat(400)],
  ['a long resident string', 'l/', 'x'.repeat(2_000)],
])('[RM18, RM20] %s stops the checkpoint, and the next one loses nothing', (_, prefix, value) => {
  const { data, writer, reopen } = stored(['v/old'])
  writer.delete('v/old')
  writer.put('v/new', 1)
  writer.put(`${prefix}bad`, value)
  writer.commit()
  freeze(data, 'meta')
  expect(nextBatch(data, { ...noLimits, maxValueBytes: 1_000 })).toEqual({
    unwritable: [prefix, 'bad', value],
  })
  unfreeze(data)
  expect(writer.get(`${prefix}bad`)).toBe(value)
  writer.delete(`${prefix}bad`)
  writer.commit()
  checkpointSync(data, 'meta')
  expect([...liveEntries(reopen().data)]).toEqual([['v/new', 1]])
})

test('[RM20] a store may get its file at its first checkpoint', () => {
  const { file, budget, reopen } = diskStore()
  const { store } = newHost(schema)
  const writer = new StoreWriter(store)
  writer.put('v/a', 1)
  writer.commit()
  attachFile(store, file, budget)
  checkpointSync(store, { applied: 7 })
  expect([writer.get('v/a'), reopen().writer.size, readMeta(file)]).toEqual([1, 1, { applied: 7 }])
})

test('[RM23] a load opens only once it has finished, with exact counts', () => {
  const { file, reopen } = diskStore()
  const loader = newLoader(schema)
  const rows = [
    ['v/', 'b', 1],
    ['', 'v/a', 2],
    ['', 'vv', 3],
  ] as const
  file.writeSync({ ...loadBatch(loader, rows), commit: true })
  expect(() => reopen()).toThrow(StateCorrupt)
  file.writeSync(finishLoad(loader, 'meta'))
  const { writer, meta } = reopen()
  expect([meta, writer.size, writer.table('v').size]).toEqual(['meta', 3, 2])
})

test('[RM23] a load with repeated and deleted keys is counted in the file', () => {
  const { file, reopen } = diskStore()
  const rows = [
    ['v/', 'a', 1],
    ['v/', 'b', 1],
    ['', 'v/a', 2],
    ['v/', 'b', undefined],
  ] as const
  file.writeSync(loadBatch(newLoader(schema), rows))
  expect(finishLoadSync(file, schema, 'meta')).toBe(1)
  const { writer } = reopen()
  expect([writer.size, ...writer.scan()]).toEqual([1, ['v/a', 2]])
})
