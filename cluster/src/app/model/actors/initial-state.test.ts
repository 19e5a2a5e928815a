import { describe, expect, test } from 'vitest'
import { collection } from '../collections/collection.ts'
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
  ['until accepted', [credit(0), credit(0), credit(0, { initialStateRevision: 2 })], [lowered, lowered, '']],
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

test('[AP122] a new nested field is reported until a migration or a revision accounts for it', () => {
  const before = credit({ since: new Date(0) }, always)
  const after = (more = {}) => credit({ since: new Date(0), limit: 5n }, { ...always, ...more })
  const migration = {
    version: 2,
    migrations: {
      2: {
        from: ['credit'],
        to: ['credit'],
        run: (old: { credit: object }) => ({ credit: { limit: 5n, ...old.credit } }),
      },
    },
  }
  for (const remedy of [migration, { initialStateRevision: 2 }])
    expect(reportsOf([before, after(), after(), after(remedy)])).toEqual([
      '',
      'credit.limit',
      'credit.limit',
      '',
    ])
})

test('[AP82] a field that has always been random is not a change', () => {
  const random = { state: () => ({ id: Math.random() }) }
  expect(reportsOf([random, random])).toEqual(['', ''])
})

describe('[SC5]', () => {
  const shaped = (state: () => object, more = {}) => ({ state, ...always, ...more })
  const first = shaped(() => ({ name: '', due: 0, box: { size: 0 }, note: null, tags: [] }))
  const changed = (fields: () => object, ...removed: string[]) =>
    shaped(() =>
      Object.fromEntries(
        Object.entries({ ...first.state(), ...fields() }).filter(([name]) => !removed.includes(name)),
      ),
    )

  test.each([
    ['due was a number, and is now a Date', changed(() => ({ due: new Date(0) }))],
    ['box.size was a number, and is now a bigint', changed(() => ({ box: { size: 0n } }))],
    ['tags was an array, and is now an object', changed(() => ({ tags: {} }))],
    ['name removed and fullName added, as in a rename', changed(() => ({ fullName: '' }), 'name')],
    [
      'id has a random default, so a stored actor gets another value on each read',
      changed(() => ({ id: Math.random() })),
    ],
  ])('%s is reported until it is accepted or rolled back', (report, next) => {
    const accepted = { ...next, initialStateRevision: 2 }
    expect(reportsOf([first, next, next, { ...next, version: 2 }, first, next, accepted, accepted])).toEqual([
      '',
      report,
      report,
      report,
      '',
      report,
      '',
      '',
    ])
  })

  test.each([
    ['a new field', changed(() => ({ age: 0 }))],
    ['a removed field', changed(() => ({}), 'name')],
    ['a default in place of null', changed(() => ({ note: '', name: null }))],
    [
      'an array that becomes a collection, beside a new field',
      changed(() => ({ tags: collection(), age: 0 })),
    ],
    [
      'a migration',
      {
        ...changed(() => ({ due: new Date(0), fullName: '', age: 0 }), 'name'),
        version: 2,
        migrations: {
          2: {
            from: ['due', 'name'],
            to: ['due', 'fullName'],
            run: (old: { due: number; name: string }) => ({ due: new Date(old.due), fullName: old.name }),
          },
        },
      },
    ],
  ])('%s is not reported', (_, next) => {
    expect(reportsOf([first, next, next])).toEqual(['', '', ''])
  })
})

function reportsOf(releases: { state: () => object; version?: number }[], hasOlderData = false) {
  let stored: InitialStateRecord | null = null
  return releases.map(release => {
    const Account = actor({ type: 'accounts', on: {}, alwaysStore: false, ...release })
    const { record, changes, added, incompatible } = compare(
      Account,
      initialStateOf(Account),
      stored,
      hasOlderData,
    )
    stored = record
    return [...changes, ...added, ...incompatible].join()
  })
}
