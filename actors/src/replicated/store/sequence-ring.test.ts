import fc from 'fast-check'
import { expect, test } from 'vitest'
import { checkStore } from './check.ts'
import { storeData } from './data.ts'
import { ringSize } from './sequence-ring.ts'
import { maxSeries, minNumber } from './series.ts'
import { snapshotStore } from './snapshot.ts'
import { checkpoint } from './store.fixture.ts'
import { getNumbered, liveEntries, namesIn, StoreReader, StoreWriter, setNumbered } from './store.ts'

const owners = ['a', 'a:1', 'b']
/** Close together, so that steps meet the same rows; and a ring or more apart, so that they share its places. */
const numbers = [
  1,
  ...[0, ringSize, 2 ** 32, 2 ** 53 - 40].flatMap(base => [33, 34, 35].map(more => base + more)),
]
const row = { owner: fc.constantFrom(...owners), number: fc.constantFrom(...numbers) }
const change = fc.record({
  ...row,
  by: fc.constantFrom('number', 'number', 'number', 'name', 'key'),
  value: fc.option(fc.nat(), { nil: undefined, freq: 3 }),
})
const others = ['commit', 'commit', 'undo', 'flush', 'scan', 'names', 'entries', 'capture'] as const
const steps = fc.array(fc.oneof({ arbitrary: change, weight: 4 }, fc.constantFrom(...others)), {
  minLength: 20,
  maxLength: 60,
})

test('[RM15] after any steps, rows by owner and number are the same as in a plain map', () => {
  fc.assert(
    fc.property(steps, all => {
      const data = storeData([], ['r'])
      const writer = new StoreWriter(data)
      const [rows, reader] = [writer.table('r'), new StoreReader(data)]
      const disk = new Map<string, unknown>()
      let twin = new Map<string, unknown>()
      let committed = new Map(twin)
      for (const step of all) {
        if (typeof step === 'object') {
          const { owner, number, by, value } = step
          const name = `${owner}:${number}`
          const [place, key] = by === 'key' ? [writer, `r/${name}`] : [rows, name]
          if (by === 'number') setNumbered(rows, owner, number, value)
          else if (value === undefined) place.delete(key)
          else place.put(key, value)
          if (value === undefined) twin.delete(`r/${name}`)
          else twin.set(`r/${name}`, value)
        } else if (step === 'undo') {
          writer.undo()
          twin = new Map(committed)
        } else if (step === 'commit' || step === 'flush') {
          writer.commit()
          committed = new Map(twin)
        }
        if (step === 'flush') {
          for (const [key, value] of checkpoint(data))
            value === undefined ? disk.delete(key) : disk.set(key, value)
          expect(disk).toEqual(twin)
          expect(data.dirty).toBe(0)
        }
        const keys = [...twin.keys()].sort()
        if (step === 'scan') expect([...reader.scan()]).toEqual(keys.map(key => [key, twin.get(key)]))
        if (step === 'names')
          expect([...namesIn(rows, '')].map(name => `r/${name}`)).toEqual(expect.arrayContaining(keys))
        if (step === 'entries') expect(new Map(liveEntries(data))).toEqual(twin)
        if (step === 'capture')
          expect(Array.from(snapshotStore(data).store.scan(), ([key]) => key)).toEqual(keys)
        const wrong = owners.flatMap(owner =>
          numbers.filter(number => {
            const name = `${owner}:${number}`
            const found = [
              getNumbered(reader.table('r'), owner, number),
              rows.get(name),
              reader.get(`r/${name}`),
            ]
            return found.some(value => value !== twin.get(`r/${name}`))
          }),
        )
        expect([wrong, rows.size, reader.size]).toEqual([[], twin.size, twin.size])
        checkStore(data)
      }
    }),
    { numRuns: 500 },
  )
})

function start(rows: readonly (readonly [string, unknown])[] = []) {
  const data = storeData(rows, ['r'])
  const writer = new StoreWriter(data)
  return { data, writer, rows: writer.table('r'), table: data.tables.get('r') }
}

test('[RM15] rows that come and go in the order of their numbers never enter their table', () => {
  const { data, writer, rows, table } = start([['r/s:7', 'old']])
  for (let number = 100; number < 3 * ringSize; number++) {
    setNumbered(rows, 's', number, 'new')
    if (number >= 1_100) setNumbered(rows, 's', number - 1_000, undefined)
    writer.commit()
  }
  expect([table?.rows.size, rows.size, data.dirty, data.changed.length]).toEqual([1, 1_001, 1_000, 0])
})

test('[RM15] an undone command brings back a row that it deleted before a series began', () => {
  const { writer, rows } = start()
  rows.put('s:50', 'old')
  writer.commit()
  rows.delete('s:50')
  setNumbered(rows, 's', 40, 'new')
  writer.undo()
  expect([getNumbered(rows, 's', 40), getNumbered(rows, 's', 50)]).toEqual([undefined, 'old'])
})

test('[RM15] a name that only looks like a number is a row of its own', () => {
  const { rows } = start()
  setNumbered(rows, 's', 100, 'numbered')
  for (const name of ['s:1e2', 's:0100', 's: 100', 's:100.0']) expect(rows.get(name)).toBeUndefined()
})

test('[RM15] a table has few series, and those that are idle between two flushes end', () => {
  const { data, writer, rows, table } = start()
  setNumbered(rows, 'brief', minNumber - 1, 1)
  expect(table?.series.size).toBe(0)
  for (let owner = 0; owner < 2 * maxSeries; owner++) setNumbered(rows, `s${owner}`, minNumber, 1)
  writer.commit()
  checkpoint(data)
  expect(table?.series.size).toBe(maxSeries)
  setNumbered(rows, 's3', minNumber + 1, 1)
  writer.commit()
  checkpoint(data)
  expect([...(table?.series.keys() ?? [])]).toEqual(['s3'])
  expect(rows.size).toBe(2 * maxSeries + 2)
})
