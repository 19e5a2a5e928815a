import { readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'
import { seededRandom } from '../../simulation/index.ts'
import { batchOf, newFolder, numbered, type Row, rowsOf, start } from '../sqlite.fixture.ts'
import { owner } from './crash.fixture.ts'

test.each([1, 2, 3])(
  '[PG6] seed %i: a purge among writes removes deleted keys and values, and nothing else',
  async seed => {
    const random = seededRandom(seed)
    const { folder, path, directory, files, write } = start(newFolder(), {
      scrubStepMs: 5,
      scrubStepBytes: 8_192,
    })
    const file = files.create('a')
    const hasMarker = () =>
      readdirSync(dirname(path)).some(name => readFileSync(join(dirname(path), name)).includes('globex'))
    const model = new Map<string, string>()
    const commit = (rows: readonly Row[]): Promise<void> => {
      for (const [key, value] of rows) {
        if (value === undefined) model.delete(key)
        else model.set(key, value)
      }
      return write(batchOf(rows))
    }
    const rows = numbered(200, '').map(([key]): Row => {
      const tenant = random.pick(['globex', 'initech'])
      return [key + tenant, tenant.repeat(random.pick([1, 20, 100, 100, 3_000]))]
    })
    await commit(rows)
    const snapshot = file.snapshot()
    await commit(rows.filter(([key]) => key.endsWith('globex')).map(([key]) => [key, undefined]))
    expect(hasMarker()).toBe(true)

    const isPurged = directory.purge(owner)
    const writeOne = () => commit([[`k000${random.integer(100, 199)}`, 'x'.repeat(random.integer(1, 3_000))]])
    for (let count = 0; count < 5; count++) await writeOne()
    expect(isPurged()).toBe(false)
    expect(rowsOf(snapshot)).toEqual(rows)
    snapshot.release()
    await writeOne()
    await expect.poll(isPurged).toBe(true)
    expect(hasMarker()).toBe(false)

    directory.close()
    const reopened = start(folder).files.open('a').snapshot()
    expect(reopened.verify(Infinity)).toBe(true)
    expect(new Map(rowsOf(reopened))).toEqual(model)
  },
)
