import { nodeId } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { replicaAddress } from '../../replicated/group.ts'
import { finished } from '../../replicated/store/walk.ts'
import type { ShardMap } from '../../sharding/shard-map.ts'
import type { AdoptRows } from '../commands.ts'
import { limits } from '../limits.ts'
import {
  add,
  append,
  check,
  copiesOf,
  del,
  elsewhere,
  get,
  here,
  type OneShard,
  oneShard,
  put,
  scan,
} from '../one-shard.fixture.ts'
import { isInUse, rowsAfter } from './moved-rows.ts'
import { regroupInSteps } from './regroup.ts'

const hashes = 2 ** 32
const whole = { shard: 'kv.0', keyspace: 'kv', from: 0, to: hashes }
const moving = { ...whole, group: elsewhere, source: { group: here, since: 2 } }

/** The shard of `from` goes to another group, whose commands then have epoch 9. */
function moved(from: OneShard, to = oneShard()): OneShard {
  const map = { keyspaces: { kv: { shards: [{ ...whole, group: elsewhere }] } } }
  finished(
    regroupInSteps(
      copiesOf({ [here]: from, [elsewhere]: to }),
      [{ ...whole, group: here }],
      map as unknown as ShardMap,
    ),
  )
  to.apply({ type: 'assign', assignment: { epoch: 9, shards: [{ ...whole, group: elsewhere }], groups: {} } })
  return to
}
const now = { epoch: 9 }

test('[TX36] the answers of a shard go with it: a retry in the new group runs nothing', () => {
  const from = oneShard()
  const first = from.execute('s:1', [append('list', 'a')])
  const refusal = from.execute('s:2', [check('none', { exists: true })])
  from.close('s:3', 4)
  const to = moved(from)
  expect(to.execute('s:1', [append('list', 'a')], now)).toEqual(first)
  expect(to.execute('s:2', [check('none', { exists: true })], now)).toEqual(refusal)
  expect(to.execute('s:3', [put('x', 1)], { ...now, attempt: 4 })).toEqual({ status: 'closed', closed: 4 })
  expect(to.value('list')).toEqual(['a'])
  // Other shards of the old group may need them, too.
  expect(from.execute('s:1', [append('list', 'a')])).toEqual(first)
  expect([from.rows('v/'), from.rows('assignment')]).toEqual([[], []])
})

test('[TX36] an id whose answer is gone runs nowhere again', () => {
  const from = oneShard()
  from.execute('s:1', [put('a', 1)])
  from.execute('s:50', [put('a', 2)], { firstIncomplete: 50 })
  from.execute('t:1', [put('b', 1)], { retainMs: 1 })
  from.clock.timeMs += 10
  from.apply({ type: 'forget', finished: [], records: ['t:1'], tombstones: [], sessions: [] })
  expect(from.rows('r/')).toEqual(['r/s:50'])
  const to = moved(from)
  for (const tx of ['s:1', 't:1']) expect(to.execute(tx, [put('a', 3)], now)).toEqual({ status: 'expired' })
})

test('[TX36] answers are kept for as long as before, whatever the clock of the new group shows', () => {
  const [from, to] = [oneShard(), oneShard()]
  from.execute('t:1', [put('a', 1)], { retainMs: 1_000 })
  to.clock.timeMs = 9_000_000
  moved(from, to)
  expect(to.store.get('r/t:1')).toMatchObject({ timeMs: 9_000_000, retainUntilMs: 9_001_000 })
})

test('[TX36, EO9, EO10] a key whose result expired moves with its shard, and counts once', () => {
  const [from, to] = [oneShard({}, [['answers', limits.answerBytes / 2]]), oneShard()]
  const retainMs = 86_400_000
  to.apply({ type: 'abort', attempts: [{ tx: 't:1', attempt: 1, retainMs }] })
  from.execute('t:1', [put('a', 'x'.repeat(8_000)), get('a')], { retainMs })
  from.clock.timeMs += retainMs / 2
  from.apply({ type: 'forget', finished: [], records: [], results: ['t:1'], tombstones: [], sessions: [] })
  moved(from, to)
  expect(to.execute('t:1', [put('a', 1)], now)).toMatchObject({ outcome: { committed: true } })
  expect(to.store.get('answers')).toBe(1_024)
})

test('[TX35] versions grow in the new group, also after a delete', () => {
  const from = oneShard()
  for (let round = 1; round <= 50; round++) from.execute(`s:${round}`, [put('a', round), put('b', round)])
  const [last, gone] = [from.version('a'), from.version('b')]
  from.execute('s:51', [del('b')])
  const to = moved(from)
  expect(to.version('a')).toBe(last)
  to.execute('t:1', [put('a', 0), put('b', 0)], now)
  expect(to.version('a')).toBeGreaterThan(last)
  expect(to.version('b')).toBeGreaterThan(gone)
})

test('[SH11] only the rows of the shard go, in portions that count once and in their order', () => {
  const [from, to] = [oneShard(), oneShard()]
  const keys = Array.from({ length: 40 }, (_, at) => `key${at}`)
  for (const [at, key] of keys.entries()) from.execute(`s:${at + 1}`, [put(key, at)])
  const half = { ...moving, to: hashes / 2 }
  for (const shard of [from, to])
    shard.apply({ type: 'assign', assignment: { epoch: 2, shards: [], groups: {}, moving: half } })
  const portions: AdoptRows[] = []
  for (let last: AdoptRows['last'] = null, more = true; more; more = last !== null) {
    const portion = rowsAfter(from.store, half, last, { rows: 7, bytes: 1_000 })
    portions.push({ type: 'adopt', since: 2, ...portion, position: 100, timeMs: 1 })
    last = portion.last
  }
  const [first, second] = portions
  if (first === undefined || second === undefined) throw new Error('there are several')
  expect([to.apply(second), to.apply({ ...first, since: 1 })]).toEqual([null, null])
  expect(to.rows('r/')).toEqual([])
  for (const portion of portions)
    expect([to.apply(portion), to.apply(portion)]).toEqual([expect.anything(), null])
  const come = to.rows('v/')
  expect(come.length).toBeGreaterThan(0)
  expect(come.length).toBeLessThan(keys.length)
  const { last } = portions.at(-2) ?? {}
  const release = {
    type: 'release',
    after: null,
    last: last ?? null,
    to: replicaAddress(nodeId('n1'), elsewhere),
  } as const
  expect(from.apply({ ...release, since: 1 })).toBeNull()
  expect(from.rows('v/')).toHaveLength(keys.length)
  from.apply({ ...release, since: 2 })
  expect([...from.rows('v/'), ...come].sort()).toEqual(keys.map(key => `v/kv/${key}`).sort())
})

test.each([
  ['a change', [put('a', 1)], true],
  ['an add', [add('a', 1, { initial: 0 })], true],
  ['a read', [get('a')], true],
  ['a scan that may meet its keys', [scan('')], true],
  ['a scan elsewhere', [scan('ffffffff~')], false],
  ['a change elsewhere', [put('ffffffff~a', 1)], false],
])('[SH11] %s that is prepared: the shard waits for it: %s', (_, operations, waits) => {
  const shard = oneShard()
  expect(shard.prepare('p:1', operations)).toMatchObject({ vote: 'yes' })
  expect(isInUse(shard.store, { ...moving, to: hashes - 1 })).toBe(waits)
  shard.abort('p:1')
  expect(isInUse(shard.store, { ...moving, to: hashes - 1 })).toBe(false)
})

test('[TX37] a refusal counts only in the epoch in which it was planned', () => {
  const shard = oneShard()
  const no = { reason: 'outOfBounds', operation: 1, detail: 'x' } as const
  const refuse = { type: 'refuse', tx: 't:1', attempt: 1, firstIncomplete: 0, refused: no } as const
  expect(shard.apply({ ...refuse, epoch: 2 })).toEqual({ status: 'wrongEpoch' })
  expect(shard.rows('r/')).toEqual([])
  expect(shard.apply({ ...refuse, epoch: 1 })).toMatchObject({ status: 'decided' })
})
