import Sqlite from 'better-sqlite3'
import { expect, onTestFinished, test, vi } from 'vitest'
import { seededRandom } from '../simulation/random.ts'
import { BlockDirectory } from './block-directory.ts'
import type { StateLimits } from './sqlite/limits.ts'
import { batchOf, numbered, type Row, rowsOf, start, textOf } from './sqlite.fixture.ts'

const rowsWith = (text: string) => numbered(2_000, text.repeat(300))

/** A file whose directory has been loaded by reads. `misses` counts the later reads through SQLite's index. */
async function warmFile(limits: Partial<StateLimits> = {}) {
  const node = start(undefined, limits)
  const file = node.files.create('a')
  await node.write(batchOf(rowsWith('old')))
  const warm = () => {
    node.directory.divideBudget()
    for (let pass = 0; pass < 20; pass++) file.page({ from: '', maxRows: Infinity, maxBytes: Infinity })
  }
  warm()
  const misses = vi.spyOn(BlockDirectory.prototype, 'learn')
  onTestFinished(() => misses.mockRestore())
  return { ...node, file, warm, misses }
}

test('[DF35] point reads and pages use no index, also after a commit has changed every block', async () => {
  const { file, write, misses } = await warmFile()
  for (const text of ['old', 'new']) {
    const rows = rowsWith(text)
    await write(batchOf(rows))
    expect(rows.map(([key]) => [key, textOf(file.get(key))])).toEqual(rows)
    expect([file.get(''), file.get('k000100x'), file.get('z')]).toEqual([undefined, undefined, undefined])
    expect([rowsOf(file), rowsOf(file, true).reverse()]).toEqual([rows, rows])
  }
  expect(misses).toHaveBeenCalledTimes(0)
})

test('[DF35] the directory follows blocks that split', async () => {
  const { file, write, warm, misses } = await warmFile()
  await write(batchOf(rowsWith('longer')))
  warm()
  misses.mockClear()
  expect(rowsOf(file)).toEqual(rowsWith('longer'))
  expect(misses).toHaveBeenCalledTimes(0)
})

test.for([
  ['changed', 'background'],
  ['changed', 'blocking'],
  ['changed', 'overtaken'],
  ['removed', 'background'],
])('[DF32, DF35] a known block is rejected once a lost write has %s it (%s)', async ([change, mode]) => {
  const { file, files, write, path, warm } = await warmFile()
  const other = new Sqlite(path)
  onTestFinished(() => void other.close())
  const select = other.prepare("SELECT * FROM blocks WHERE low <= CAST('k001000' AS BLOB) ORDER BY low DESC")
  let stale = select.get()
  const batch = batchOf(change === 'changed' ? rowsWith('new') : numbered(2_000, undefined))
  if (mode === 'overtaken') {
    // The response to this commit arrives after the blocking one.
    const earlier = write(batchOf(rowsWith('mid')))
    file.writeSync(batchOf([]))
    stale = select.get()
    file.writeSync(batch)
    warm()
    await earlier
  } else if (mode === 'blocking') file.writeSync(batch)
  else await write(batch)
  // Ends the shared read, and keeps the directory.
  await write(batchOf([]))
  // The index entry of a removed block stays removed.
  const low = change === 'changed' ? ':low' : "x'fe'"
  other.prepare(`REPLACE INTO blocks VALUES (:id, ${low}, :data)`).run(stale)
  if (change === 'changed') expect(() => file.get('k001000')).toThrow('different commits')
  else expect(files.open('a').get('k001000')).toBeUndefined()
})

test('[DF30, DF35] the directory takes at most a quarter of the cache budget', async () => {
  const { files, directory } = await warmFile({ heapBytes: 6 * 60_000 })
  directory.divideBudget()
  expect(files.budget.cacheBytes).toBeLessThan(55_000)
  expect(files.budget.cacheBytes).toBeGreaterThanOrEqual(45_000)
})

test('[DF35] a directory that is too small for one run rarely loads one', async () => {
  const { file, misses } = await warmFile({ heapBytes: 6 * 8_000 })
  const statements = vi.spyOn(Object.getPrototypeOf(new Sqlite(':memory:').prepare('SELECT 1')), 'get')
  onTestFinished(() => statements.mockRestore())
  expect(rowsOf(file)).toEqual(rowsWith('old'))
  expect(misses.mock.calls.length).toBeGreaterThan(400)
  expect(statements.mock.calls.length).toBeLessThanOrEqual(misses.mock.calls.length + 1)
})

test.for([6 * 60_000, 120e6])('[DF1, DF35] reads match a map with a heap of %i bytes', async heapBytes => {
  const random = seededRandom(process.env.SYNOD_TEST_SEED ?? 1)
  const below = (limit: number) => Math.floor(random.next() * limit)
  const { file, write, directory, errors } = await warmFile({ heapBytes })
  const model = new Map(rowsWith('old'))
  const anyKey = () => `k${String(below(2_000)).padStart(6, '0')}${['', '', '\0', '\uffff'][below(4)]}`
  for (let round = 0; round < 30; round++) {
    const rows = Array.from({ length: below(600) }, (): Row => {
      const length = below([50, 900, 900, 900, 3_000, 20_000][below(6)] as number)
      return [anyKey(), below(10) < round % 10 ? undefined : String(round % 10).repeat(length)]
    })
    if (below(8) === 0) file.writeSync(batchOf(rows))
    else await write(batchOf(rows))
    for (const row of rows) model.set(...row)
    directory.divideBudget()
    const wrong = Array.from({ length: 500 }, anyKey).filter(key => textOf(file.get(key)) !== model.get(key))
    expect(wrong).toEqual([])
    const [from = '', to = ''] = [anyKey(), anyKey()].sort()
    const keys = [...model.keys()]
      .filter(key => key >= from && key < to && model.get(key) !== undefined)
      .sort()
    const request = { from, to, maxRows: Infinity, maxBytes: Infinity }
    expect(file.page(request).keys).toEqual(keys)
    expect(file.page({ ...request, reverse: true }).keys).toEqual(keys.reverse())
  }
  expect(errors).toEqual([])
})
