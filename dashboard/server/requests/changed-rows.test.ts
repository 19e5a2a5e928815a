import { expect, test } from 'vitest'
import { shownChanges } from './changed-rows.ts'

const group = 'app.0'

test("the application's rows come first, with their fields and their place on the Data page", () => {
  const changes = [
    { group, key: 'app/ann/synod.once/~live/1', field: 'state.result', before: null, after: 'private' },
    { group, key: 'app/7/payments' },
    { group, key: 'app/acme/lots/7', field: 'state.price', before: 1, after: 2 },
    { group, key: 'app/acme/lots#views/7', before: 3, after: 4 },
    { group, key: 'app/acme/lots#bids[]/7/g.0000000001', field: 'entries', before: null, after: [2] },
    { group, key: 'kv/a/b', before: 1, after: null },
  ]
  const row = { type: 'lots', key: 'acme/7' }
  const shown = shownChanges(changes)
  expect(shown.map(({ group, key, ...rest }) => rest)).toEqual([
    { row, field: 'price', before: 1, after: 2 },
    { row, field: 'views', before: 3, after: 4 },
    { row, field: 'bids[]', before: null, after: [2] },
    { row: { keyspace: 'kv', key: 'a/b' }, before: 1, after: null },
    { row: { type: 'payments', key: '7' } },
    { row: { keyspace: 'app', key: 'ann/synod.once/~live/1' }, isInternal: true },
  ])
})

test("an actor's changes omit the encoding of its row, and a keyspace's values stay as they are", () => {
  const [key, date] = ['app/acme/lots/7', '2027-01-31T12:00:00.000Z']
  const changes = [
    { key, field: 'state.createdAt.$date', after: date },
    { key, field: 'state.total.$bigint', after: '7' },
    { key, field: 'state.times', after: [{ $date: date }] },
    { key, field: 'state.form', after: 'oval' },
    { key, field: 'form', after: Number.MAX_SAFE_INTEGER },
    { key, field: 'taggedForm', after: 1 },
    { key, field: 'collections.bids.isTagged', after: true },
    { key: 'app/acme/lots#bids[]/7/g.0000000001', field: 'isTagged', after: true },
    { key: 'kv/a', field: 'form', after: [{ $date: date }] },
  ].map(change => ({ ...change, group, before: null }))
  expect(shownChanges(changes).map(({ field, after }) => [field, after])).toEqual([
    ['createdAt', date],
    ['total', '7'],
    ['times', [date]],
    ['form', 'oval'],
    ['form', [{ $date: date }]],
  ])
})
