import { expect, test } from 'vitest'
import { storeData } from './data.ts'
import { snapshotStore } from './snapshot.ts'
import { checkpoint, diskStore } from './store.fixture.ts'
import { StoreWriter } from './store.ts'

test('[RP6] captured rows stay the same, whatever is put and deleted afterwards', () => {
  const data = storeData(
    [
      ['a/1', 'x'],
      ['a/2', 'y'],
      ['b', 'z'],
      ['c/3', 'w'],
    ],
    ['a', 'c', 'd'],
  )
  const captured = snapshotStore(data)
  const writer = new StoreWriter(data)
  writer.put('a/1', 'later')
  writer.delete('b')
  writer.put('d/4', 'new')
  writer.commit()
  expect([...captured.store.scan()]).toEqual([
    ['a/1', 'x'],
    ['a/2', 'y'],
    ['b', 'z'],
    ['c/3', 'w'],
  ])
})

test('[RM22] a capture whose snapshot has ended throws instead of omitting rows', () => {
  const { data, writer, files } = diskStore(1e6)
  writer.put('v/a', 1)
  writer.commit()
  checkpoint(data)
  const captured = snapshotStore(data)
  expect(captured.isClosed).toBe(false)
  files.closeSnapshots()
  expect(captured.isClosed).toBe(true)
  expect(() => [...captured.store.scan()]).toThrow('cannot read')
})
