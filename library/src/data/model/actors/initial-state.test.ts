import { expect, test } from 'vitest'
import { counter } from './counter.ts'
import { actor } from './definition.ts'
import { compare, type InitialStateRecord, initialStateOf } from './initial-state.ts'

const credit = (value: unknown, more = {}) => ({ state: () => ({ credit: value }), ...more })
const always = { alwaysStore: true }
const cents = (value: number) => ({
  state: () => ({ cents: value }),
  version: 2,
  migrations: {
    2: { from: ['credit'], to: ['cents'], run: (old: { credit: number }) => ({ cents: old.credit * 100 }) },
  },
})
const lowered = 'credit from 100 to 0'

test.each<[string, { state: () => object }[], string[]]>([
  ['once', [credit(0), credit(0)], [lowered, '']],
  ['rollback', [credit(0), credit(100), credit(100)], [lowered, 'credit from 0 to 100', '']],
  ['switch to alwaysStore', [credit(100, always), credit(0, always)], ['', lowered]],
  ['migration', [cents(10_000), credit(100), cents(0)], ['', '', 'cents from 10000 to 0']],
  ['added field', [1, 2].map(b => ({ state: () => ({ credit: 100, a: { b } }) })), ['', 'a.b from 1 to 2']],
  ['counter', [credit(counter(100)), credit(counter(0))], ['', lowered]],
])('[AP82] what each release reports: %s', (_, releases, expected) => {
  expect(reportsOf([credit(100), ...releases])).toEqual(['', ...expected])
})

test('[AP82] a type that was always stored may change, unless the data is older than its record', () => {
  const releases = [credit(100, always), credit(0, always)]
  expect(reportsOf(releases)).toEqual(['', ''])
  expect(reportsOf(releases, true)).toEqual(['', lowered])
})

test('[AP82] a field that has always been random is not a change', () => {
  const random = { state: () => ({ id: Math.random() }) }
  expect(reportsOf([random, random])).toEqual(['', ''])
})

function reportsOf(releases: { state: () => object; version?: number }[], hasOlderData = false) {
  let stored: InitialStateRecord | null = null
  return releases.map(release => {
    const Account = actor({ type: 'accounts', on: {}, alwaysStore: false, ...release })
    const { record, changes } = compare(Account, initialStateOf(Account), stored, hasOlderData)
    stored = record
    return changes.join()
  })
}
