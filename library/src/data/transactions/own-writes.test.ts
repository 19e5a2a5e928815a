import { expect, test } from 'vitest'
import type { Draft } from '../model/actors/draft.ts'
import { rowKey } from '../model/actors/keys.ts'
import { findQuery } from '../queries/query.ts'
import { OwnWrites } from './own-writes.ts'
import { User } from './users.fixture.ts'

/** A new user whose email can change. */
function draftOf(key: string, email: () => string): Draft {
  const row = rowKey(User.type, key)
  const operations = () => [{ op: 'put', key: row, value: { state: { email: email(), name: '' } } }]
  return { actor: User, key, rowKey: row, isChanged: true, operations } as never
}

function comparisonsAmong(writes: number): number {
  const own = new OwnWrites()
  for (let n = 0; n < writes; n++) own.onRun(draftOf(`k${n}`, () => `${n}@example.com`))
  const query = findQuery(User, 'email', '7@example.com', {})
  let comparisons = 0
  const interval = {
    ...query.interval,
    get from() {
      comparisons++
      return query.interval.from
    },
  }
  expect(own.within({ ...query, interval })).toMatchObject([{ row: 'k7/users', removed: 0, added: 1 }])
  return comparisons
}

test('[TQ2] a query visits only the writes in its range', () => {
  expect(comparisonsAmong(500)).toBe(comparisonsAmong(10))
})

test('[TQ2] a write that leaves a range and returns is seen where it is', () => {
  const own = new OwnWrites()
  let email = ''
  const draft = draftOf('ann', () => email)
  const matchesAfter = (value: string): number[] => {
    email = value
    own.onRun(draft)
    return ['a', 'b'].map(one => own.within(findQuery(User, 'email', one, {})).length)
  }
  expect(['a', 'b', '', 'a'].map(matchesAfter)).toEqual([
    [1, 0],
    [0, 1],
    [0, 0],
    [1, 0],
  ])
})
