import { existsSync, readdirSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { actorId } from '../../address.ts'
import { seededRandom } from '../../simulation/random.ts'
import { look } from '../../storage/sqlite/sqlite.fixture.ts'
import { openSqlite } from '../../storage/sqlite/sqlite.ts'
import { BlockReader } from '../block-reader.ts'
import { batchOf, newFolder, numbered, pathIn, type Row, rowsOf, start, textOf } from '../sqlite.fixture.ts'
import { stateFilesContract } from '../state-files.contract.ts'
import { owner } from './crash.fixture.ts'
import { stateFilePath } from './lifecycle.ts'
import { openStateFile } from './standalone.ts'

stateFilesContract('SQLite', () => {
  let node = start()
  return {
    files: node.files,
    reopen() {
      node.directory.close()
      node = start(node.folder)
      return node.files
    },
  }
})

const value = 'v'.repeat(500)

test('[DF20, DF21] blocks split and merge like a map, and a concurrent scrub reports nothing', async () => {
  const random = seededRandom(1)
  const below = (limit: number) => Math.floor(random.next() * limit)
  const { files, write, errors, path } = start(undefined, {
    scrubStepMs: 1,
    scrubStepBytes: 50_000,
    scrubPauseMs: 0,
  })
  const file = files.create('a')
  const anyKey = () => `${below(100) || ''}${['', '\0', '\ud800', '\uffff', 'é'.repeat(900)][below(5)]}`
  const model = new Map<string, string | undefined>()
  for (let round = 0; round < 80; round++) {
    const rows = Array.from({ length: below(200) }, (): Row => {
      const length = below([2, 50, 50, 500, 500, 500, 3_000, 20_000][below(8)] as number)
      return [anyKey(), below(20) < round % 20 ? undefined : String(round % 10).repeat(length)]
    })
    await write(batchOf(rows))
    for (const row of rows) model.set(...row)
    expect(rows.filter(([key]) => textOf(file.get(key)) !== model.get(key))).toEqual([])
    const [from = '', to = ''] = [anyKey(), anyKey()].sort()
    const keys = [...model.keys()]
      .filter(key => key >= from && key < to && model.get(key) !== undefined)
      .sort()
    const request = { from, to, maxRows: 90, maxBytes: Infinity }
    expect(file.page(request).keys).toEqual(keys.slice(0, 90))
    expect(file.page({ ...request, reverse: true }).keys).toEqual(keys.reverse().slice(0, 90))
  }
  await write(batchOf([...model.keys()].map(key => [key, undefined])))
  expect(look(path, 'SELECT count(*) FROM blocks')).toEqual([1])
  expect(errors).toEqual([])
})

test.for(['background', 'blocking'])('[DF31] reads see each %s commit, and the log is reused', async mode => {
  const { files, write, path } = start(undefined, { walCheckpointBytes: 0 })
  const file = files.create('a')
  for (let round = 0; round < 40; round++) {
    const rows = numbered(100, value + round)
    // Waits for the checkpoint of the previous round, and leaves the writer idle.
    await write(batchOf([], false))
    file.get('k000000')
    const committed = mode === 'background' ? write(batchOf(rows)) : file.writeSync(batchOf(rows))
    file.get('k000000')
    await committed
    expect(textOf(file.get('k000000'))).toBe(value + round)
  }
  expect(statSync(`${path}-wal`).size).toBeLessThan(10 * 100 * value.length)
})

test('[DF22] a left write-ahead log is replaced by a copy', () => {
  const { files, folder } = start()
  files.create('a').writeSync(batchOf(numbered(20, value)))
  const crashed = start(newFolder(folder))
  const { ino } = statSync(`${crashed.path}-wal`)
  expect(rowsOf(crashed.files.open('a'))).toEqual(numbered(20, value))
  expect(statSync(`${crashed.path}-wal`).ino).not.toBe(ino)
})

test('[DF24] a full disk is not corruption, and no later batch commits', async () => {
  const { files, write, directory, folder } = start(undefined, { maxFileBytes: 100_000 })
  files.create('a').writeSync(batchOf([['kept', '1']]))
  files.write('a', batchOf(numbered(1_000, value)), () => expect.unreachable())
  const full = { name: 'StorageError', message: expect.stringContaining('the disk is full') }
  await expect(write(batchOf([['later', '2']]))).rejects.toMatchObject(full)
  expect(() => files.create('b').writeSync(batchOf(numbered(1_000, value)))).toThrow('the disk is full')
  expect(rowsOf(files.create('b'))).toEqual([])
  directory.close()
  expect(rowsOf(start(folder).files.open('a'))).toEqual([['kept', '1']])
})

test('[DF25] a sorted load fills its pages, and freed pages are zeroed and reused', () => {
  const { files, directory, path, folder } = start()
  const file = files.create('a')
  file.writeSync(batchOf([...numbered(2_000, value), ['large', value.repeat(100)]]))
  const { usedBytes } = directory.space()
  expect(usedBytes).toBeLessThan(1.25 * 2_100 * value.length)
  file.writeSync(batchOf([...numbered(2_000, undefined), ['large', undefined]]))
  expect(directory.space().spareBytes).toBeGreaterThan(0.95 * usedBytes)
  directory.close()
  expect(readFileSync(path).includes('vvvvvvvv')).toBe(false)
  const again = start(folder)
  again.files.open('a').writeSync(batchOf(numbered(2_000, value, 'z')))
  again.directory.close()
  expect(statSync(path).size).toBe(usedBytes)
})

test.for([1_400, 2_030, 2_600, 3_000, 5_000])(
  'values of %i bytes fill at least two thirds of a file',
  bytes => {
    const { files, directory } = start()
    files.create('a').writeSync(batchOf(numbered(200, 'v'.repeat(bytes))))
    expect(directory.space().usedBytes).toBeLessThan(1.5 * 200 * bytes)
  },
)

test('[DF26] a snapshot is closed when the write-ahead log reaches its limit, and the log is reused', async () => {
  const { files, write, path } = start(undefined, { walCheckpointBytes: 0, maxWalBytes: 500_000 })
  const snapshot = files.create('a').snapshot()
  for (let round = 10; round < 50; round++) {
    await write(batchOf(numbered(100, value + round)))
    if (round < 14) expect(rowsOf(snapshot)).toEqual([])
  }
  expect(snapshot.isClosed).toBe(true)
  expect(statSync(`${path}-wal`).size).toBeLessThan(800_000)
})

test('[DF26] releasing a snapshot frees the write-ahead log of an idle file', async () => {
  const { files, write, path } = start(undefined, { walCheckpointBytes: 1_000 })
  const snapshot = files.create('a').snapshot()
  await write(batchOf(numbered(100, value)))
  snapshot.release()
  await expect.poll(() => statSync(`${path}-wal`).size).toBe(0)
})

test('[DF27] files are private, and closing the store waits for commits and merges the log', () => {
  const folder = newFolder()
  const state = join(folder, 'state')
  const store = openSqlite(folder, { state: { walCheckpointBytes: 0 } })
  const files = store.files(owner)
  files.create('a').writeSync(batchOf([]))
  const modes = ['', ...readdirSync(state)].map(name => statSync(join(state, name)).mode & 0o777)
  expect(modes).toEqual([0o700, 0o600, 0o600, 0o600, 0o600])
  files.write('a', batchOf(numbered(100, value)), () => expect.unreachable())
  files.write('a', batchOf([['uncommitted', '']], false), () => expect.unreachable())
  store.close()
  expect(readdirSync(state)).toEqual(['kv.0.a.db', 'turn'])
  expect(() => files.open('a')).toThrow('closed')
  expect(rowsOf(start(folder).files.open('a'))).toEqual(numbered(100, value))
})

test('[DF28] removal runs in the background, and spares a new file of the same name', async () => {
  const { files, write, path, errors } = start()
  files.create('a')
  files.write('a', batchOf(numbered(100, value)), () => expect.unreachable())
  files.remove('a')
  expect([files.names(), existsSync(path)]).toEqual([[], true])
  const file = files.create('a')
  await write(batchOf([['new', '1']]))
  expect(rowsOf(file.snapshot())).toEqual([['new', '1']])
  files.remove('a')
  await expect.poll(() => readdirSync(dirname(path))).toEqual([])
  writeFileSync(`${path}-wal`, '')
  expect([files.names(), errors]).toEqual([['a'], []])
})

test('[DF29] a staged file opens in a node, and reading a crashed node changes nothing', async () => {
  const { files, write, path, folder } = start()
  for (const mode of ['create', 'write'] as const) {
    const staged = openStateFile(`${path}.staged`, mode)
    staged.writeSync(batchOf([[mode, '']]))
    staged.close()
  }
  renameSync(`${path}.staged`, path)
  expect(readdirSync(dirname(path))).toEqual([basename(path)])
  files.open('a')
  await write(batchOf([['node', '']]))
  const crashed = pathIn(newFolder(folder))
  const contents = () => [crashed, `${crashed}-wal`].map(file => readFileSync(file, 'base64'))
  const before = contents()
  const file = openStateFile(crashed, 'read')
  expect(rowsOf(file).map(([key]) => key)).toEqual(['create', 'node', 'write'])
  expect(() => file.writeSync(batchOf([]))).toThrow('read-only')
  file.close()
  expect(contents()).toEqual(before)
})

test('a scratch file has no name', () => {
  const folder = newFolder()
  const file = openStateFile(join(folder, 'scratch'), 'scratch')
  onTestFinished(() => file.close())
  for (const prefix of 'ab') file.writeSync(batchOf(numbered(3_000, value, prefix)))
  expect([rowsOf(file).length, readdirSync(folder)]).toEqual([6_000, []])
})

test('file names of different actors differ in more than case, and stay in the folder', () => {
  const actors = [owner, actorId('learner', 'Kv.0'), actorId('x', '../y'), actorId('learner', 'x/../y')]
  const paths = actors.map(actor => stateFilePath('data', actor, 'a').toLowerCase())
  expect(new Set(paths).size).toBe(4)
  expect(new Set(paths.map(path => dirname(path)))).toEqual(new Set([join('data', 'state')]))
})

test('[DF30] running actors share one budget, by the size of their files', () => {
  const { files, directory } = start(undefined, { heapBytes: 120e6 })
  const { budget } = files
  files.create('a').writeSync(batchOf(numbered(1_000, value)))
  const other = directory.files(actorId('learner', 'kv.1'))
  other.reset(() => {})
  expect(budget.cacheBytes + other.budget.cacheBytes).toBeCloseTo(20e6, -1)
  expect(budget.dirtyBytes + other.budget.dirtyBytes).toBeCloseTo(10e6, -1)
  expect(budget.cacheBytes).toBeGreaterThan(5 * other.budget.cacheBytes)
  other.reset()
  expect(budget).toEqual({ cacheBytes: 20e6, dirtyBytes: 10e6 })
})

test('[DF34] adjacent point reads share one block, which is never older than another read', async () => {
  const { files, write } = start()
  const file = files.create('a')
  await write(batchOf([['a', 'old']]))
  const lookups = vi.spyOn(BlockReader.prototype, 'blockOf')
  onTestFinished(() => lookups.mockRestore())
  const values = ['a', 'a1', 'a2', 'a'].map(key => file.get(key))
  expect(lookups).toHaveBeenCalledTimes(1)

  const committed = write(batchOf([['a', 'new']]))
  // The worker commits while this thread cannot receive its response.
  const scan = () => textOf(file.page({ from: 'a', maxRows: 1, maxBytes: 1 }).values[0])
  const deadlineMs = Date.now() + 60_000
  while (scan() === 'old' && Date.now() < deadlineMs) file.get('a')
  expect(textOf(file.get('a'))).toBe('new')
  await committed
  expect(values.map(textOf)).toEqual(['old', undefined, undefined, 'old'])
})

test('[DF34] a borrowed value equals the copy, and only the copy outlives the block', async () => {
  const { files, write } = start()
  const file = files.create('a')
  const rows: Row[] = [...numbered(100, value), ['large', 'x'.repeat(20_000)]]
  await write(batchOf(rows))
  expect(rows.map(([key]) => [key, textOf(file.get(key, true))])).toEqual(rows)
  expect(file.get('k000001x', true)).toBeUndefined()
  const [borrowed, copy] = [file.get('k000001', true), file.get('k000001')]
  file.get('k000099')
  expect([borrowed?.length, textOf(copy)]).toEqual([0, value])
})
