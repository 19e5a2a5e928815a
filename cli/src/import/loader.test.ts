/** The write phase against a real member, with faults between the two. */

import { Failure } from '@synod/cluster/process/failure.ts'
import type { Actor } from '@synod/library/data/model/actors/definition.ts'
import { startOrders } from '@synod/library/hosts/join/admin.fixture.ts'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ndjson, staged, Wallet } from './import.fixture.ts'
import { type ConflictPolicy, Loader } from './loader.ts'
import { SocketTarget } from './socket-target.ts'
import type { StageOptions } from './stage.ts'
import { Retryable, type Target } from './target.ts'

let member: Awaited<ReturnType<typeof startOrders>>
let real: SocketTarget

beforeAll(async () => {
  member = await startOrders(1, { actors: [Wallet] })
  const reporter = {
    problem: () => undefined,
    warning: () => undefined,
    note: () => undefined,
    progress: () => undefined,
  }
  real = new SocketTarget([member.url], member.token, { timeoutMs: 60_000, reporter })
  await real.open()
})

afterAll(async () => {
  real.close()
  await member.stop()
})

const wallet = (key: string) => member.app.get(Wallet, key)
const numbers = (length: number): number[] => Array.from({ length }, (_, at) => at)
const ledgerOf = async (key: string): Promise<unknown[]> =>
  (await member.app.entries(Wallet, key, 'ledger', { limit: 1_000 })).entries.map(({ value }) => value)

/** Pauses take no time, and are added to `pauses`. */
async function load(
  rows: object[],
  onConflict: ConflictPolicy,
  commit: Target['commit'] = real.commit.bind(real),
  pauses: number[] = [],
  options: StageOptions = {},
) {
  const { staging, reporter, result } = await staged(
    ndjson(rows),
    { type: 'wallets', actor: Wallet as unknown as Actor, ...options },
    real,
  )
  const target: Target = {
    ...real,
    commit,
    initialState: real.initialState.bind(real),
    defaults: real.defaults.bind(real),
    read: real.read.bind(real),
    fewKeys: real.fewKeys.bind(real),
    clock: real.clock.bind(real),
  }
  const clock = {
    nowMs: () => pauses.reduce((sum, ms) => sum + ms, 0),
    sleep: async (ms: number) => void pauses.push(ms),
  }
  const loader = new Loader(staging, target, {
    id: `${result?.id}`,
    onConflict,
    reporter,
    clock,
    timeoutMs: 60_000,
  })
  await loader.resume()
  await loader.check()
  return loader.write()
}

/** Applies `fault` instead of the first commit. */
function once(fault: Target['commit']): Target['commit'] {
  let commits = 0
  return operations => (commits++ === 0 ? fault(operations) : real.commit(operations))
}

const crash: Target['commit'] = async operations => {
  await real.commit(operations)
  throw new Failure('killed')
}

test('entries of an actor that the application creates meanwhile are collected', async () => {
  const rows = [{ id: 'raced', ledger: numbers(600) }]
  await expect(load(rows, 'skip', crash)).rejects.toThrow('killed')
  await wallet('raced').book(['own'])
  expect(await load(rows, 'skip')).toMatchObject({ skipped: 1 })
  const rowCount = async () =>
    [...((await real.fewKeys('app')) ?? [])].filter(key => key.startsWith('raced/')).length
  // The actor, its counter and its own entry.
  await expect.poll(rowCount).toBe(3)
  expect(await ledgerOf('raced')).toEqual(['own'])
})

test.for(['resumed', 'erased'])(
  'an actor with a large collection appears at once, if it is %s halfway',
  async id => {
    const rows = [{ id, points: 5, ledger: numbers(600) }]
    await expect(load(rows, 'fail', crash)).rejects.toThrow('killed')
    expect(await wallet(id).show()).toMatchObject({ points: 0, ledger: 0 })
    if (id === 'erased') await member.app.erase('erased/')
    expect(await load(rows, 'fail')).toMatchObject({ created: 1 })
    expect(await ledgerOf(id)).toEqual(numbers(600))
  },
)

test('a retry after a lost response keeps later changes and deletions', async () => {
  const lose = once(async operations => {
    await real.commit(operations)
    await Promise.all([wallet('lost/a').move('later'), wallet('lost/b').remove()])
    throw new Retryable('unavailable', 'lost')
  })
  const rows = ['lost/a', 'lost/b'].map(id => ({ id, zip: 'file' }))
  expect(await load(rows, 'replace', lose)).toMatchObject({ created: 2, replaced: 0 })
  expect([await wallet('lost/a').show(), await wallet('lost/b').show()]).toMatchObject([
    { zip: 'later' },
    { zip: '' },
  ])
})

test('a run does not resume past records that an interrupted one omitted or skipped', async () => {
  const rows = [{ id: 'omitted/a', balance: -1 }, { id: 'omitted/b' }]
  await expect(load(rows, 'fail', crash, [], { skipInvalid: true })).rejects.toThrow('killed')
  await expect(load(rows, 'fail', undefined, [], { actor: undefined })).rejects.toThrow('add --restart')
  expect(await load(rows, 'fail', undefined, [], { skipInvalid: true })).toMatchObject({ created: 1 })

  const changed = [{ id: 'omitted/b', balance: 2 }]
  await expect(load(changed, 'skip', crash)).rejects.toThrow('killed')
  await expect(load(changed, 'replace')).rejects.toThrow('add --restart')
})

test('a delayed batch is rejected, even if its rows were deleted', async () => {
  let deliver = async (): Promise<number> => 0
  const delay = once(async operations => {
    deliver = () => real.commit(operations)
    throw new Retryable('unavailable', 'delayed')
  })
  await load([{ id: 'delayed', zip: 'file' }], 'fail', delay)
  await wallet('delayed').remove()
  await expect(deliver()).rejects.toMatchObject({ reason: 'conflict' })
})

test('an actor that is created after the check is not overwritten', async () => {
  const race = once(operations =>
    wallet('late')
      .move('own')
      .then(() => real.commit(operations)),
  )
  await expect(load([{ id: 'late', zip: 'file' }], 'fail', race)).rejects.toThrow(
    'line 1: actor wallets "late" already exists',
  )
})

test('existing rows may exceed one response', async () => {
  const rows = numbers(5).map(at => ({ id: `large/${at}` }))
  for (const { id } of rows) {
    const value = { state: { zip: '', balance: 0, note: 'x'.repeat(1e6) }, form: 2 }
    await real.commit([{ op: 'put', keyspace: 'app', key: id.replace('/', '/wallets/'), value }])
  }
  expect(await load(rows, 'skip')).toMatchObject({ skipped: 5 })
})

test('rejected batches shrink, and their pauses grow until the timeout', async () => {
  const sizes: number[] = []
  const pauses: number[] = []
  const reject: Target['commit'] = async ({ length }) => {
    sizes.push(length)
    throw new Retryable('unavailable', 'the disk is full')
  }
  const rows = numbers(100).map(at => ({ id: `full/${at}` }))
  await expect(load(rows, 'fail', reject, pauses)).rejects.toThrow('no progress for 60 s: the disk is full')
  expect([sizes[0], sizes.at(-1)]).toEqual([101, 2])
  expect(pauses.length).toBeLessThan(35)
})
