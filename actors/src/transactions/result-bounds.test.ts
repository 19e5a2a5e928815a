/** Bounds for everything that grows with stored data: results, pages, lists, kept answers. */
import type { Json } from '@synod/runtime/protocol'
import { describe, expect, test } from 'vitest'
import { client, leaderBench, leaderOf, nonces, submit } from './leader-bench.fixture.ts'
import { limits, sizeOf } from './limits.ts'
import type { KeysScanned } from './messages.ts'
import { append, del, get, numbered, oneShard, put, scan } from './one-shard.fixture.ts'

const mebibyte = 'x'.repeat(limits.valueBytes - 2)
const tooLarge = (operation: number) => ({
  status: 'decided',
  outcome: expect.objectContaining({ status: 'refused', reason: 'tooLarge', operation }),
})
const reads = (count: number) => Array.from({ length: count }, () => get('big'))

function withBig() {
  const shard = oneShard()
  shard.execute('s:1', [put('big', mebibyte)])
  return shard
}

describe('[TX25] the values that a transaction reads', () => {
  test('are refused if they are too large, and nothing of the transaction happens', () => {
    const shard = withBig()
    expect(shard.execute('s:2', [put('a', 1), ...reads(4)])).toMatchObject({
      outcome: { status: 'committed' },
    })
    expect(shard.execute('s:3', [put('a', 2), ...reads(5)])).toEqual(tooLarge(5))
    expect(shard.value('a')).toBe(1)
    expect(JSON.stringify(shard.store.get('r/s:3')).length).toBeLessThan(1_000)
  })

  test('include entries of scans and own writes', () => {
    const shard = withBig()
    for (let number = 10; number < 14; number++) shard.execute(`s:${number}`, [put(`big${number}`, mebibyte)])
    expect(shard.execute('s:2', [scan('big')])).toEqual(tooLarge(0))
    expect(shard.execute('s:3', [scan('big', 3)])).toMatchObject({ outcome: { status: 'committed' } })
    expect(shard.execute('s:4', [put('big0', mebibyte), scan('big', 2), scan('big', 2)])).toEqual(tooLarge(2))
  })

  test('get no vote if they are too large, and no room beside votes that have read as much', () => {
    const shard = withBig()
    expect(shard.prepare('p:1', reads(5))).toMatchObject({ vote: 'no', reason: 'tooLarge', operation: 4 })
    const result = { value: mebibyte, version: 1 }
    const votes = [{ group: 'kv.1', prepared: 7, results: [1, 2, 3].map(index => ({ index, result })) }]
    expect(shard.decide('t:1', reads(2), { votes })).toEqual(tooLarge(1))
    expect(shard.decide('t:2', reads(1), { votes })).toMatchObject({ outcome: { status: 'committed' } })
  })

  test('in several groups: the coordinator refuses before the log has it', () => {
    const bench = leaderBench()
    const groups = ['kv.1', 'kv.2']
    bench.message(client, submit(1, { 'kv.0': [put('a', 1)], 'kv.1': reads(3), 'kv.2': reads(3) }))
    const results = [1, 2, 3].map(index => ({ index, result: { value: mebibyte, version: 1 } }))
    for (const group of groups) {
      const vote = {
        tx: 's:1',
        attempt: 1,
        nonce: nonces[0],
        group,
        vote: 'yes',
        prepared: 5,
        results,
      } as const
      bench.message(leaderOf(group), { type: 'vote', ...vote })
    }
    expect(bench.proposed).toEqual([expect.objectContaining({ type: 'refuse' })])
    bench.applyAll()
    const [told] = bench.takeType('submitted')
    expect(told?.message).toMatchObject({ outcome: { status: 'refused', reason: 'tooLarge' } })
  })

  test('had no bound in batches of cluster version 0, which replicas replay unchanged', () => {
    const shard = withBig()
    const execute = { type: 'execute', attempt: 1, epoch: 1, firstIncomplete: 0 } as const
    const old = shard.apply({ ...execute, tx: 's:2', operations: numbered(reads(5)) }, 0)
    expect(old).toMatchObject({ outcome: { status: 'committed' } })
  })
})

describe('[TX26] pages and reads', () => {
  const scanKeys = { type: 'scanKeys', tag: 1, epoch: 1, keyspace: 'kv', prefix: '', limit: 10 } as const

  test('pages end by their bytes, have at least one entry each, and cover everything', () => {
    const rows = ['a', 'b', 'c'].map(name => [`v/kv/${name}`, { value: mebibyte, version: 1 }] as const)
    const bench = leaderBench({ rows })
    const seen: string[] = []
    for (let more = true; more; ) {
      const after = seen.at(-1)
      bench.message(client, { ...scanKeys, ...(after === undefined ? {} : { after }) })
      bench.confirmAll()
      const page = bench.takeType('keysScanned')[0]?.message as unknown as KeysScanned
      expect(page.entries.length).toBe(1)
      seen.push(...page.entries.map(({ key }) => key))
      more = page.more
    }
    expect(seen).toEqual(['a', 'b', 'c'])
  })

  test('keys that are read together get as many values as fit', () => {
    const bench = leaderBench({ rows: [['v/kv/big', { value: mebibyte, version: 1 }]] })
    const keys = Array.from({ length: 10 }, () => ({ keyspace: 'kv', key: 'big' }))
    bench.message(client, { type: 'readKeys', tag: 1, epoch: 1, keys, fast: true })
    expect(bench.takeType('keysRead')[0]?.message.values).toHaveLength(4)
  })
})

describe('[TX27] appends to one list', () => {
  test('see each other, are seen by reads between them, and stop at the bound', () => {
    const shard = oneShard()
    const result = shard.execute('s:1', [append('l', 1), append('l', 2), get('l'), append('l', 3), del('m')])
    expect(result).toMatchObject({ outcome: { results: [{}, {}, { value: [1, 2] }, {}, {}] } })
    expect(shard.value('l')).toEqual([1, 2, 3])
    const half = 'x'.repeat(limits.valueBytes / 2)
    expect(shard.execute('s:2', [append('l', half), append('l', half)])).toEqual(tooLarge(1))
    expect(shard.value('l')).toEqual([1, 2, 3])
  })

  test('copy it once for all of them', () => {
    const shard = oneShard()
    const copies = { count: 0 }
    const long = new Proxy(
      Array.from({ length: 1_000 }, () => 0),
      {
        get(target, name, receiver) {
          if (name === Symbol.iterator) copies.count += 1
          return Reflect.get(target, name, receiver)
        },
      },
    )
    shard.execute('s:1', [put('l', long)])
    copies.count = 0
    shard.execute(
      's:2',
      Array.from({ length: 1_000 }, () => append('l', 1)),
    )
    expect(sizeOf(shard.value('l') as Json)).toBeGreaterThan(10_000)
    // The list is copied when it is measured, judged and applied.
    expect(copies.count).toBeLessThanOrEqual(3)
  })
})

describe('[EO6] the room for answers that are kept', () => {
  const full = [['answers', limits.answerBytes - 1_000]] as const

  test('is taken by requests with a key, and given back', () => {
    const shard = oneShard()
    shard.execute('s:1', [put('a', 1)])
    expect(shard.store.get('answers')).toBeUndefined()
    shard.execute('key:1', [put('a', 1)], { retainMs: 5_000 })
    expect(shard.store.get('answers')).toBeGreaterThan(500)
    shard.clock.timeMs += 5_000
    shard.apply({ type: 'forget', finished: [], records: ['key:1'], tombstones: [], sessions: [] })
    expect(shard.store.get('answers')).toBe(0)
  })

  test('when it is full, requests with a key are refused at once, and others go on', () => {
    const bench = leaderBench({ rows: full })
    bench.message(client, submit(1, { 'kv.0': [put('a', 1)] }, { retainMs: 5_000 }))
    expect(bench.take()).toEqual([
      {
        to: client,
        message: expect.objectContaining({
          type: 'overloaded',
          detail: expect.stringContaining('reached its capacity'),
        }),
      },
    ])
    bench.message(client, submit(2, { 'kv.0': [put('a', 1)] }))
    bench.applyAll()
    expect(bench.takeType('submitted')[0]?.message).toMatchObject({ outcome: { status: 'committed' } })
  })

  test('an answer without room leaves nothing behind', () => {
    const shard = oneShard({}, full)
    expect(shard.execute('key:1', [put('a', 1)], { retainMs: 5_000 })).toEqual({ status: 'overloaded' })
    expect([shard.value('a'), shard.store.get('r/key:1')]).toEqual([undefined, undefined])
  })
})

test('[EO7] an old answer above the limit is forgotten, and its id is expired', () => {
  const results = Array.from({ length: 5 }, () => ({ value: mebibyte, version: 1 }))
  const record = { outcome: { status: 'committed', results }, closed: 1, timeMs: 10_000 }
  const bench = leaderBench({ rows: [['r/old:1', record]] })
  bench.pass(10_000)
  bench.applyAll()
  expect(bench.store.get('r/old:1')).toBeUndefined()
  bench.message(client, submit(1, { 'kv.0': [put('a', 1)] }, { id: { session: 'old', sequence: 1 } }))
  expect(bench.takeType('submitted')[0]?.message).toMatchObject({ outcome: { status: 'expired' } })
})
