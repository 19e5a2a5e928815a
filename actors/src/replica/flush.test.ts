/** How the applied state is written: in slices that are also small in bytes, and with values that cannot be written. */
import { expect, test } from 'vitest'
import { at, sent } from '../replicated/group.fixture.ts'
import { aMap, bytesOf, entries, mapMachine, run } from './map-machine.fixture.ts'
import { decided, list, own, slot, tell } from './replica.fixture.ts'

const large = (count: number, length = 300) =>
  Array.from({ length: count }, (_, at) => ({ key: `t/${at}`, value: `${at}`.padEnd(length) }))

test('[RP1] a turn writes few bytes, however many values are due', () => {
  const replica = aMap({ flushKeys: 1, chunkBytes: 500, flushBytes: 1_000 })
  run(replica, ...large(100))
  for (let before = 0; replica.state.flushing !== undefined; replica.timer('flush')) {
    const bytes = bytesOf(replica)
    expect(bytes - before).toBeLessThan(1_000 + 500)
    before = bytes
  }
  replica.restart()
  expect(entries(replica)).toHaveLength(100)
})

test('[RP20] a busy replica puts a large flush off until its log is long, or it is idle', () => {
  const flushed = (tuning: object, busyTicks: number, idleTicks: number) => {
    const replica = list({ flushSlice: 4, ...tuning })
    for (let tick = 1; tick <= busyTicks + idleTicks; tick++) {
      if (tick <= busyTicks) decided(replica, tick, [slot(...[...'abcdef'].map(id => id + tick))])
      replica.timer('tick')
      while (replica.state.flushing !== undefined) replica.timer('flush')
    }
    return replica.state.flushed
  }
  const bytes = slot(...[...'abcdef'].map(id => `${id}1`)).length
  expect(flushed({}, 5, 0)).toBe(0)
  expect(flushed({}, 5, 1)).toBe(5)
  expect(flushed({ flushLogBytes: 3 * bytes }, 5, 0)).toBe(3)
  expect(flushed({ flushSlice: 100 }, 5, 0)).toBe(5)
})

test('[RP4] large values are not encoded together, once they are known to be large', () => {
  let read = 0
  const machine: typeof mapMachine = {
    ...mapMachine,
    apply(store, { key }) {
      const value = {
        get text() {
          read++
          return 'x'.repeat(300)
        },
      }
      store.put(key, value)
      return null
    },
  }
  const replica = aMap({ flushKeys: 1, chunkBytes: 500 }, {}, machine)
  run(replica, ...large(200))
  // The values are encoded together once. Then each is measured and encoded separately.
  expect(read).toBeLessThanOrEqual(3 * 200)
  read = 0
  run(replica, ...large(200))
  expect(read).toBe(2 * 200)
})

test.each([
  ['longer than 1000 bytes', 'x'.repeat(2_000)],
  ['longer than 1000 bytes', '語'.repeat(400)],
  ['cannot be encoded', 'no data'],
])(
  '[RP5] a value that fits into no row postpones the flush (%s), until the value is deleted',
  (problem, value) => {
    const replica = aMap({ rowBytes: 1_000, chunkBytes: 500 })
    run(replica, { key: 't/a', value: 1 }, { key: 't/b', value: 1 }, { key: 'c', value: 1 })
    const rows = replica.rows.keys()
    const putOff = run(replica, { key: 't/a', value: 2 }, { key: 't/bad', value }, { key: 'c' })
    expect(putOff.notes).toMatchObject([{ attributes: { group: 'g', key: 't/bad', problem } }])
    const later = [run(replica, { key: 't/b', value: 3 }), replica.timer('tick')]
    for (const effects of [putOff, ...later]) expect(sent(effects, 'flushed')).toEqual([])
    expect(later.flatMap(({ notes }) => notes)).toEqual([])
    expect(replica.rows.keys()).toEqual(rows)

    const healed = run(replica, { key: 't/bad' })
    expect(sent(healed, 'flushed')).toEqual([{ to: own, message: { type: 'flushed', slot: 4 } }])
    replica.restart()
    expect(replica.state.host.applied).toBe(4)
    expect(entries(replica)).toEqual([
      ['t/a', 2],
      ['t/b', 3],
    ])
  },
)

test('[RP5] a restart meanwhile finds the last flush, and postpones the next one again', () => {
  const replica = aMap({ rowBytes: 1_000, chunkBytes: 500 })
  run(replica, { key: 'a', value: 1 })
  const bad = { key: 'bad', value: 'x'.repeat(2_000) }
  run(replica, bad)
  replica.restart()
  expect([replica.state.host.applied, entries(replica)]).toEqual([1, [['a', 1]]])
  expect(run(replica, bad).notes).toHaveLength(1)
  expect(sent(run(replica, { key: 'bad', value: 'short' }), 'flushed')).toHaveLength(1)
})

test('[RP5] nobody is sent a state that no disk can hold', () => {
  const replica = aMap({ rowBytes: 1_000 })
  const asked = { type: 'replica.snapshotAsked', slot: 1, offset: 0 }
  const chunks = () => sent(tell(replica, asked, at('n2', 'learner')), 'replica.snapshotChunk')
  run(replica, { key: 'bad', value: 'no data' })
  expect(chunks()).toEqual([])
  run(replica, { key: 'bad', value: 1 })
  expect(chunks()).toHaveLength(1)
})

test('[RP1] an acceptor that lacks compacted slots is told once the rows replace them', () => {
  const replica = aMap({ flushSlots: 100, flushSlice: 1 })
  run(replica, ...large(50))
  run(replica, { key: 'a', value: 1 })
  const asked = tell(replica, { type: 'log.needSnapshot', node: 'n2', slot: 2 })
  expect(sent(asked, 'replay')).toEqual([])
  let told: ReturnType<typeof sent<'replay'>> = []
  while (replica.out.armed.has('flush')) told = sent(replica.timer('flush'), 'replay')
  expect(told).toEqual([{ to: own, message: { type: 'replay', from: 3, flushed: 2 } }])
})
