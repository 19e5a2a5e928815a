import type { Operation, OperationResult } from '@synod/actors'
import { IndefiniteError, Refused } from '@synod/cluster/client/errors.ts'
import type { OpenRequest } from '@synod/cluster/node/gateway/request-recorder.ts'
import { expect, test } from 'vitest'
import { CommitBatcher } from './commit-batcher.ts'

const caller = { dueAt: 1_000 }
const put = (key: string, value = ''): Operation => ({ op: 'put', keyspace: 'app', key, value, version: 0 })
const keysOf = (operations: readonly Operation[]) => operations.map(({ key }) => key).join()

/** Takes transactions, and refuses those that change a bad key or have too many operations. */
function joint(fail?: () => Error, most = 1_000) {
  const taken: string[] = []
  const commits = new CommitBatcher(async operations => {
    taken.push(keysOf(operations))
    if (fail !== undefined) throw fail()
    if (operations.length > most) throw new Refused('tooLarge', most, 'too many operations')
    const bad = operations.findIndex(({ key }) => key === 'bad')
    if (bad >= 0) throw new Refused('checkFailed', bad, 'another version')
    return operations.map(({ key }): OperationResult => ({ value: key, version: 1 }))
  })
  const commit = (...operations: readonly Operation[]) => commits.commit(operations, caller)
  return { taken, commits, commit }
}
const valuesOf = (results: readonly OperationResult[]) =>
  results.map(result => ('value' in result ? result.value : undefined))

test('[AP14] what ends in the same moment is one transaction, and each gets its own results', async () => {
  const { taken, commit } = joint()
  const first = Promise.resolve().then(() => commit(put('a'), put('b')))
  const results = await Promise.all([first, commit(put('c'))])
  expect(results.map(valuesOf)).toEqual([['a', 'b'], ['c']])
  await commit(put('d'))
  expect(taken).toEqual(['c,a,b', 'd'])
})

test('[AP14] a refusal reaches only the one that it is about, by the position there', async () => {
  const { taken, commit } = joint()
  const ends = await Promise.allSettled([commit(put('a')), commit(put('b'), put('bad')), commit(put('c'))])
  expect(ends.map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'fulfilled'])
  expect(ends[1]).toMatchObject({ reason: { reason: 'checkFailed', operation: 1 } })
  expect(taken).toEqual(['a,b,bad,c', 'a', 'c'])
})

test('[AP14] changes that are too many together are tried in smaller groups', async () => {
  const { taken, commit } = joint(undefined, 2)
  const ends = await Promise.allSettled([
    commit(put('a')),
    commit(put('b'), put('c'), put('d')),
    commit(put('e')),
  ])
  expect(ends.map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'fulfilled'])
  expect(ends[1]).toMatchObject({ reason: { reason: 'tooLarge', operation: 2 } })
  expect(taken).toEqual(['a,b,c,d,e', 'a', 'b,c,d,e', 'b,c,d', 'e'])
})

test('[AP12] calls that must end at different times do not share a transaction', async () => {
  const { taken, commits } = joint()
  const due = [1_000, 9_000, 1_500]
  await Promise.all(due.map((dueAt, at) => commits.commit([put(`${at}`)], { dueAt })))
  expect(taken).toEqual(['0,2', '1'])
})

test('[AP14] an outcome that is not known is not known for any of them, and nothing is sent again', async () => {
  const { taken, commit } = joint(() => new IndefiniteError('no answer'))
  const ends = await Promise.allSettled([commit(put('a')), commit(put('b'))])
  expect(ends.map(end => end.status === 'rejected' && end.reason.definite)).toEqual([false, false])
  expect(taken).toEqual(['a,b'])
})

test('[AP13] each call names the transaction that it was part of in the end', async () => {
  let sequence = 0
  const commits = new CommitBatcher(async (operations, { open }) => {
    const id = { session: keysOf(operations), sequence: ++sequence }
    if (open !== undefined) open.transaction = id
    const bad = operations.findIndex(({ key }) => key === 'bad')
    if (bad >= 0) throw new Refused('checkFailed', bad, 'another version')
    return operations.map((): OperationResult => ({ version: 1 }))
  })
  const opens = ['a', 'bad', 'c', 'd'].map(key => ({ key }) as unknown as OpenRequest & { key: string })
  await Promise.allSettled(opens.map(open => commits.commit([put(open.key)], { dueAt: 1_000, open })))
  const names = ['a', 'a,bad,c,d', 'c,d', 'c,d']
  expect(opens).toMatchObject(names.map(session => ({ transaction: { session } })))
})

test('[AP14] at most 16 share a transaction, and a large change has one of its own', async () => {
  const { taken, commit } = joint()
  const all = Array.from({ length: 17 }, (_, at) => commit(put(`${at}`)))
  await Promise.all([...all, commit(put('large', 'x'.repeat(20_000)))])
  expect(taken.map(keys => keys.split(',').length)).toEqual([1, 16, 1])
  expect(taken[0]).toBe('large')
})
