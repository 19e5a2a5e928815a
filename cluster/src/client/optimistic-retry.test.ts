import type { Operation } from '@synod/actors'
import { expect, test } from 'vitest'
import { ClaimPolicy } from './claim-policy.ts'
import { DefiniteError, Refused } from './errors.ts'
import {
  type Attempt,
  type Committer,
  type OnKey,
  type PrefetchedRows,
  qualifiedKey,
  untilCommitted,
} from './optimistic-retry.ts'

const check = (key: string): Operation => ({ op: 'check', keyspace: 'kv', key, version: 1 })
const found = ({ key }: OnKey) => ({ value: `found ${key}`, version: 1 })
const valuesOf = (ahead: PrefetchedRows) => Array.from(ahead.values(), ({ value }) => value)
const put = (key: string): Operation => ({ op: 'put', keyspace: 'kv', key, value: 1 })

/** `failing`: for each commit the position of the check that fails. Then commits succeed. */
function recorded(failing: number[]) {
  const told: string[] = []
  const tell = (what: string, keys: readonly OnKey[]) =>
    told.push(`${what} ${keys.map(qualifiedKey).join(' ')}`)
  const committer: Committer = {
    async commit(operations) {
      const isReading = operations.every(({ op }) => op === 'get')
      tell(isReading ? 'read' : 'commit', operations)
      if (isReading) return operations.map(found)
      const failed = failing.shift()
      if (failed !== undefined) throw new Refused('checkFailed', failed, 'changed')
      return []
    },
    async claim(keys) {
      tell('claim', keys)
      return keys.map(found)
    },
    giveUp: keys => void tell('give up', keys),
    leftMs: () => 1_000,
  }
  return { told, committer }
}

test('[CL11] a second attempt claims the keys that it read and changes, and the one that was changed', async () => {
  const { told, committer } = recorded([1, 0])
  const seen: unknown[] = []
  const attempt = async (ahead: PrefetchedRows): Promise<Attempt<string>> => {
    seen.push(valuesOf(ahead))
    return { result: 'done', operations: ['a', 'b', 'c'].map(check).concat(put('c'), put('d')) }
  }
  expect(await untilCommitted(attempt, committer)).toBe('done')
  const commit = 'commit kv/a kv/b kv/c kv/c kv/d'
  expect(told).toEqual([
    commit,
    'claim kv/b kv/c',
    commit,
    'give up kv/b kv/c',
    'claim kv/b kv/c kv/a',
    commit,
  ])
  expect(seen).toEqual([[], ['found b', 'found c'], ['found b', 'found c', 'found a']])
})

test('[CL11] an attempt that was slow once does not end a transaction long before its deadline', async () => {
  const { committer } = recorded([0])
  let leftMs = 10_000
  const attempt = async () => {
    leftMs = 4_000
    return { result: 'done', operations: [check('a'), put('a')] }
  }
  expect(await untilCommitted(attempt, { ...committer, leftMs: () => leftMs })).toBe('done')
})

test.each([true, false])(
  '[CL20] claims are released after a conflict if they span groups: %s',
  async spans => {
    const { told, committer } = recorded([1])
    const operations = ['a', 'b'].map(key => ({ ...put(key), version: 1 }))
    await untilCommitted(
      async () => ({ result: 0, operations }),
      { ...committer, spansGroups: () => spans },
      operations,
    )
    expect(told[2]).toBe(`${spans ? 'give up' : 'claim'} kv/a kv/b`)
  },
)

test.each(['throws', 'ends without an operation'])(
  '[CL11] if the body %s, the claims are given up',
  async how => {
    const { told, committer } = recorded([0])
    const change = { ...put('a'), version: 1 } as Operation
    const attempt = async ({ size }: PrefetchedRows) => {
      if (size === 0) return { result: how, operations: [change] }
      if (how === 'throws') throw new Error(how)
      return { result: how, operations: [] }
    }
    const ended = await untilCommitted(attempt, committer).catch(({ message }: Error) => message)
    expect([ended, told]).toEqual([how, ['commit kv/a', 'claim kv/a', 'give up kv/a']])
  },
)

test('[CL11] values that are too large to be read together are read by the body', async () => {
  const { told, committer } = recorded([0])
  const claim = () => Promise.reject(new DefiniteError('larger than 4 MiB'))
  const attempt = async () => ({ result: 1, operations: [check('a'), put('a')] })
  expect(await untilCommitted(attempt, { ...committer, claim })).toBe(1)
  expect(told).toEqual(['commit kv/a kv/a', 'commit kv/a kv/a'])
})

test('[CL11] the attempts end with the reason when there is no time for another one', async () => {
  const { told, committer } = recorded([0, 0, 0, 0])
  let leftMs = 100
  const attempt = async () => {
    leftMs -= 40
    return { result: 1, operations: [put('a')] }
  }
  const ended = untilCommitted(attempt, { ...committer, leftMs: () => leftMs })
  await expect(ended).rejects.toThrow('aborted after 2 conflicts (last key: kv/a); no changes were applied')
  expect(told).toEqual(['commit kv/a', 'commit kv/a'])
})

test('[CL14] an attempt that only reads gets all values of one moment, and needs no commit then', async () => {
  const { told, committer } = recorded([0])
  const attempt = async (ahead: PrefetchedRows) => ({
    result: valuesOf(ahead),
    operations: [check('a'), check('b')],
  })
  expect(await untilCommitted(attempt, committer)).toEqual(['found a', 'found b'])
  expect(told).toEqual(['commit kv/a kv/b', 'read kv/a kv/b'])
})

test('[CL14] what it reads besides is checked', async () => {
  const { told, committer } = recorded([0])
  const attempt = async ({ size }: PrefetchedRows) => ({
    result: size,
    operations: [check('a'), check(`b${size}`)],
  })
  expect(await untilCommitted(attempt, committer)).toBe(2)
  expect(told).toEqual(['commit kv/a kv/b0', 'read kv/a kv/b0', 'commit kv/a kv/b2'])
})

test('[CL13] a client that changes a key without pause claims it every 50 ms', async () => {
  const { told, committer } = recorded([])
  let nowMs = 0
  const paces = new ClaimPolicy(() => nowMs)
  const attempt = async () => ({ result: 1, operations: [{ ...put('a'), version: 1 } as Operation] })
  for (; nowMs < 100; nowMs += 10) await untilCommitted(attempt, { ...committer, paces })
  const claims = told.flatMap((what, at) => (what === 'claim kv/a' ? [at] : []))
  expect(claims).toEqual([6])
})
