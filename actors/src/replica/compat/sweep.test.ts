import { StateCorrupt } from '@synod/runtime/protocol'
import { TestRows } from '@synod/runtime/testing'
import { expect, test } from 'vitest'
import { entries } from '../map-machine.fixture.ts'
import { type Replica, tell } from '../replica.fixture.ts'
import {
  apply,
  commit,
  finish,
  loadAsRelease,
  puts,
  releasedRows,
  segmentKeys,
  upgrading,
} from './mirror.fixture.ts'
import { noSegments, segmentKey } from './segments.ts'

const segmentsOf = ({ state }: Replica) => state.mirror.committed?.segments ?? noSegments
const sizesOf = ({ rows }: Replica) => segmentKeys(rows).map(key => (rows.get(key) as Uint8Array).byteLength)
const bytesOf = (replica: Replica) => sizesOf(replica).reduce((sum, size) => sum + size, 0)

test('[RP4] any number of the oldest segments from before a sweep may be missing', () => {
  const replica = upgrading({ flushKeys: 1 })
  for (const value of [1, 2, 3]) commit(replica, { key: 't/a', value }, { key: 'b', value })
  for (let value = 0; !replica.out.armed.has('clean'); value++) {
    apply(replica, { key: 'b' }, { key: 't/c', value })
    finish(replica, 'clean')
  }
  const stale = segmentKeys(replica.rows).filter(key => key < segmentKey(0, segmentsOf(replica).first))
  expect(stale.length).toBeGreaterThan(2)
  for (const key of stale) {
    replica.rows.erase(key)
    expect(entries(upgrading({}, new TestRows(releasedRows(replica.rows))))).toEqual(entries(replica))
  }
})

test('[RP4] the segments stay within a bound of the live state, also across restarts', () => {
  const replica = upgrading({ flushKeys: 10 })
  for (let round = 0; round < 150; round++) {
    commit(
      replica,
      ...Array.from({ length: 10 }, (_, at) => ({ key: `t/${(round * 7 + at) % 100}`, value: round })),
    )
    if (round % 3 === 0) replica.restart()
    // A sweep begins at twice the keys plus four checkpoints. It adds the keys, and half as many changes.
    expect(segmentsOf(replica).entries).toBeLessThanOrEqual(2 * 100 + 4 * 10 + 150 + 30)
    expect(loadAsRelease(replica.rows).entries).toEqual(entries(replica))
  }
})

test('[RP8] no sweep begins while the disk has no room for one; one that has begun continues', () => {
  const replica = upgrading({ flushKeys: 10 })
  commit(replica, ...puts(40, 0))
  tell(replica, { type: 'replica.noSweep' })
  for (let round = 1; round <= 20; round++) commit(replica, ...puts(10, round))
  expect(segmentsOf(replica)).toMatchObject({ first: 0, entries: 240 })
  replica.timer('sweep')
  commit(replica, ...puts(10, 0))
  tell(replica, { type: 'replica.noSweep' })
  for (let round = 1; round <= 3; round++) commit(replica, ...puts(10, round))
  expect(segmentsOf(replica).entries).toBeLessThan(100)
})

test('[RP4] a large value that changes often does not fill the disk', () => {
  const replica = upgrading({ flushBytes: 1_000 })
  commit(replica, ...puts(300, 1))
  for (let round = 0; round < 200; round++) {
    commit(replica, { key: 'large', value: `${round}`.padEnd(2_000) })
    // The state has 4 kB, and replaced entries may take 32 turns' worth.
    expect(bytesOf(replica)).toBeLessThan(4 * 4_000 + 2 * 32_000)
  }
  expect(loadAsRelease(replica.rows).entries).toHaveLength(301)
})

test('[RP4] deleted large values are removed even if few keys are left', () => {
  const replica = upgrading({ flushBytes: 1_000 })
  for (let round = 0; round < 3; round++) commit(replica, ...puts(100, `${round}`.padEnd(1_000)))
  commit(replica, ...puts(99, 0).map(({ key }) => ({ key })))
  for (let round = 0; round < 3; round++) commit(replica, { key: 'small', value: round })
  expect(bytesOf(replica)).toBeLessThan(32_000 + 10_000)
})

test('[RP4] keys that are only added are written once', () => {
  const replica = upgrading({ flushBytes: 100 })
  for (const put of puts(300, 'v'.repeat(100))) commit(replica, put)
  expect(segmentsOf(replica)).toMatchObject({ first: 0, entries: 300 })
})

test('[RP4] segments are small: in entries, and in bytes unless one value is larger', () => {
  const replica = upgrading({ chunkBytes: 1_000 })
  commit(replica, ...puts(1_000, 1), { key: 'large', value: 'v'.repeat(5_000) })
  expect(sizesOf(replica).filter(size => size > 1_000)).toHaveLength(1)
  expect(sizesOf(replica).length).toBeLessThan(60)
  expect(loadAsRelease(replica.rows).entries).toHaveLength(1_001)
})

test('[RP33] a sweep copies nothing from a file with a stale block', () => {
  const replica = upgrading({ flushKeys: 1 })
  commit(replica, { key: 't/a', value: 1 })
  replica.rows.files.dropWrites('1', 'dt/a')
  commit(replica, { key: 't/a', value: 2 })
  expect(() => {
    for (let value = 0; value < 20; value++) commit(replica, { key: 't/b', value })
  }).toThrow(StateCorrupt)
  replica.restart()
  expect(entries(replica)[0]).toEqual(['t/a', 2])
})
