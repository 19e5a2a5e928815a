import { expect, it } from 'vitest'
import { MemoryStateFiles } from './memory-files.ts'
import { batchOf, contentsOf, stateFilesContract } from './state-files.contract.ts'
import { StateCorrupt } from './state-files.ts'

stateFilesContract('memory', () => {
  const files = new MemoryStateFiles()
  files.disk = { schedule: step => queueMicrotask(step) }
  return { files, reopen: () => files.copy() }
})

it('[DF8] failed reads and writes are reported, and a corrupt file cannot be opened again', () => {
  const files = new MemoryStateFiles()
  const reported: string[] = []
  files.reset(error => reported.push(error.name))
  const file = files.create('1')
  files.failRead(1)
  expect(file.get('a')).toBeUndefined()
  expect(() => file.get('a')).toThrow('I/O error')
  files.corrupt('1')
  expect(() => files.open('1').snapshot().get('a')).toThrow(StateCorrupt)
  files.write('1', batchOf({ a: '1' }), () => reported.push('done'))
  expect(() => files.open('1')).toThrow(StateCorrupt)
  expect(reported).toEqual(['StorageError', 'StateCorrupt', 'StateCorrupt'])
})

it('[DF10] a dropped write shows in snapshots, and ends a stream with an error', () => {
  const files = new MemoryStateFiles()
  const file = files.create('1')
  file.writeSync(batchOf({ a: 'old' }))
  files.dropWrites('1', 'a')
  file.writeSync(batchOf({ a: 'new' }))
  expect([contentsOf(file), contentsOf(file.snapshot())]).toEqual([{ a: 'new' }, { a: 'old' }])
  const stream = file.stream()
  expect(stream.read(0, 4)?.isLast).toBe(false)
  expect(() => stream.read(4, 100)).toThrow(StateCorrupt)
})
