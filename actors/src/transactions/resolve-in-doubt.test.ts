import { expect, test } from 'vitest'
import { add, copiesOf, elsewhere, here, type OneShard, oneShard, put } from './one-shard.fixture.ts'
import { resolveInDoubt } from './resolve-in-doubt.ts'

/** Ten are moved from a group that prepares to the one that decides. */
function transfer(isDecided: boolean): { readonly from: OneShard; readonly to: OneShard } {
  const [from, to] = [oneShard(), oneShard()]
  from.execute('s:1', [put('a', 10)])
  to.execute('s:2', [put('b', 0)])
  const vote = from.prepare('t:1', [add('a', -10)])
  if (vote?.vote !== 'yes') throw new Error('it refuses')
  const votes = [{ group: here, prepared: vote.prepared, results: [] }]
  if (isDecided) to.decide('t:1', [add('b', 10)], { votes })
  resolveInDoubt(copiesOf({ [here]: from, [elsewhere]: to }), { epoch: 1, keyspaces: {}, groups: {} })
  return { from, to }
}

test.each([
  ['committed if its coordinator owes it', true, 0, 10],
  ['aborted otherwise', false, 10, 0],
])('[BU2] a prepared share is %s', (_, isDecided, left, received) => {
  const { from, to } = transfer(isDecided)
  expect([from.value('a'), to.value('b')]).toEqual([left, received])
  expect([...from.rows('p/'), ...from.rows('l/'), ...from.rows('e/'), ...to.rows('u/')]).toEqual([])
})
