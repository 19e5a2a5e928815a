import { expect, test } from 'vitest'
import { storeData } from '../../replicated/store/data.ts'
import { StoreWriter } from '../../replicated/store/store.ts'
import { placement } from '../../sharding/shard-map.ts'
import { add, get, numbered, oneShard, put } from '../one-shard.fixture.ts'
import { type RecordRow, tables } from '../rows.ts'
import { defaultRetentionMs } from './exactly-once.ts'
import { bucketEntries, hash53, isExpiredId, recordExpiredId } from './expired-ids.ts'

const forget = (records: string[], sessions: string[] = []) =>
  ({ type: 'forget', finished: [], records, tombstones: [], sessions }) as const

test('[EO1] the same command again changes nothing and gives the same answer', () => {
  const shard = oneShard()
  const first = shard.execute('s:1', [add('n', 1, { initial: 0 })])
  const before = shard.picture()
  expect(shard.execute('s:1', [add('n', 1, { initial: 0 })])).toEqual(first)
  expect(shard.picture()).toEqual(before)
})

test('[EO2] the same id with another fingerprint conflicts; without one it is the same request', () => {
  const shard = oneShard()
  const first = shard.execute('s:1', [put('a', 1)], { fingerprint: 'x' })
  expect(shard.execute('s:1', [put('a', 2)], { fingerprint: 'y' })).toEqual({ status: 'conflictingRequest' })
  expect(shard.execute('s:1', [put('a', 1)])).toEqual(first)
  expect(shard.value('a')).toBe(1)
})

test('[EO8] a record says where the coordinating key lies, unless its entry has a cluster version below 2', () => {
  const shard = oneShard()
  const at = placement('a')
  const about = { tx: 's:2', attempt: 1, epoch: 1, firstIncomplete: 0 } as const
  const refused = { reason: 'checkFailed', operation: 0, detail: '' } as const
  shard.execute('s:1', [put('a', 1), put('b', 1)])
  shard.apply({ type: 'refuse', ...about, refused, at })
  shard.apply({ type: 'abort', attempts: [{ tx: 's:3', attempt: 1, at }] })
  const places = () => shard.rows('r/').map(row => (shard.store.get(row) as RecordRow).at)
  expect(places()).toEqual([at, at, at])
  const execute = {
    type: 'execute',
    ...about,
    tx: 's:4',
    epoch: 1,
    operations: numbered([put('a', 1)]),
  } as const
  shard.apply(execute, 1)
  expect(places()).toEqual([at, at, at, undefined])
})

test('[EO4] the floor rises in steps, and removes the records below it', () => {
  const shard = oneShard()
  for (let number = 1; number <= 40; number++) shard.execute(`s:${number}`, [put('a', number)])
  expect(shard.audit().records).toBe(40)
  shard.execute('s:41', [get('a')], { firstIncomplete: 31 })
  expect(shard.audit()).toMatchObject({ records: 41, sessions: 0 })
  shard.execute('s:42', [get('a')], { firstIncomplete: 38 })
  expect(shard.rows('r/')).toEqual(['r/s:38', 'r/s:39', 'r/s:40', 'r/s:41', 'r/s:42'])
  expect(shard.audit().sessions).toBe(1)
})

test('[EO4] a floor that rises far, and sessions whose names begin alike', () => {
  const shard = oneShard()
  for (const session of ['s', 's:1', 's2']) shard.execute(`${session}:7`, [put(session, 1)])
  shard.execute('s:1000000', [get('s')], { firstIncomplete: 1_000_000 })
  expect(shard.rows('r/')).toEqual(['r/s2:7', 'r/s:1000000', 'r/s:1:7'])
})

test('[EO3] below the floor nothing executes', () => {
  const shard = oneShard()
  shard.execute('s:50', [put('a', 1)], { firstIncomplete: 50 })
  expect(shard.execute('s:49', [put('a', 2)])).toEqual({ status: 'expired' })
  expect(shard.decide('s:49', [put('a', 2)])).toEqual({ status: 'expired' })
  expect(shard.value('a')).toBe(1)
})

test('[EO4] a record with a retention outlives the floor, and still answers', () => {
  const shard = oneShard()
  const kept = shard.execute('s:1', [put('a', 1)], { retainMs: 5_000 })
  shard.execute('s:50', [get('a')], { firstIncomplete: 50 })
  expect(shard.execute('s:1', [put('a', 1)])).toEqual(kept)
})

test('[EO5, EO3] when retention ends by the group clock, the record is removed and its id is expired', () => {
  const shard = oneShard()
  shard.execute('key.x:1', [put('a', 1)], { retainMs: 5_000 })
  shard.apply(forget(['key.x:1']))
  expect(shard.rows('r/')).toEqual(['r/key.x:1'])
  shard.clock.timeMs += 5_000
  expect(shard.apply(forget(['key.x:1', 'key.y:1']))).toEqual({ forgotten: 1 })
  expect(shard.rows('r/')).toEqual([])
  expect(shard.execute('key.x:1', [put('a', 2)])).toEqual({ status: 'expired' })
  expect(shard.execute('key.y:1', [put('b', 2)])).toMatchObject({ status: 'decided' })
})

test('[EO5] without a retention of its own a record stays for a day', () => {
  const shard = oneShard()
  shard.execute('s:1', [put('a', 1)])
  shard.clock.timeMs += defaultRetentionMs - 1
  expect(shard.apply(forget(['s:1']))).toEqual({ forgotten: 0 })
  shard.clock.timeMs += 1
  expect(shard.apply(forget(['s:1']))).toEqual({ forgotten: 1 })
})

test('[EO5] a record stays while participants owe its finish', () => {
  const shard = oneShard()
  shard.decide('t:1', [put('a', 1)], { retainMs: 0 })
  expect(shard.apply(forget(['t:1']))).toEqual({ forgotten: 0 })
})

test('[EO3] an idle session that is closed expires as a whole', () => {
  const shard = oneShard()
  shard.execute('s:50', [put('a', 1)], { firstIncomplete: 50 })
  expect(shard.apply(forget([], ['s']))).toEqual({ forgotten: 0 })
  shard.clock.timeMs += defaultRetentionMs
  expect(shard.apply(forget(['s:50'], ['s']))).toEqual({ forgotten: 2 })
  expect(shard.execute('s:51', [put('a', 2)])).toEqual({ status: 'expired' })
})

test('[EO3] the ledger is bounded: a full bucket drops its oldest', () => {
  const store = new StoreWriter(storeData([], tables))
  const same: string[] = []
  const bucket = hash53('id0') % 4_096
  for (let at = 0; same.length <= bucketEntries; at++)
    if (hash53(`id${at}`) % 4_096 === bucket) same.push(`id${at}`)
  for (const id of same) recordExpiredId(store, id)
  const [oldest = '', second = ''] = same
  expect(isExpiredId(store, oldest)).toBe(false)
  expect(isExpiredId(store, second)).toBe(true)
  expect(isExpiredId(store, 'never', 'seen')).toBe(false)
  expect(isExpiredId(store, 'never', same.at(-1) ?? '')).toBe(true)
})
