import { expect, test } from 'vitest'
import { at, batch, sent } from '../replicated/group.fixture.ts'
import { aMap, run as apply, entries } from './map-machine.fixture.ts'
import { decided, list, own, settle, slot, tell, workTimers } from './replica.fixture.ts'

const large = (count: number, length = 300) =>
  Array.from({ length: count }, (_, at) => ({ key: `t/${at}`, value: `${at}`.padEnd(length) }))

const run: typeof apply = (replica, ...commands) => settle(replica, apply(replica, ...commands))

test('[RP1] batches are small, and few are in flight', () => {
  const replica = aMap({ flushBytes: 1_000 })
  const effects = [...(apply(replica, ...large(100)).state ?? [])]
  while (replica.out.armed.has('flush')) effects.push(...(replica.timer('flush').state ?? []))
  expect(effects.map(effect => 'batch' in effect && effect.batch.keys.length)).toEqual([4, 4, 4, 4])
  settle(replica)
  replica.restart()
  expect(entries(replica)).toHaveLength(100)
})

test('[RP1, RP23] a crash at any step leaves the state of one slot, at least the one reported to the log', () => {
  const outcomes = new Set<string>()
  for (let crash = 0; crash < 24; crash++) {
    const [steps, completesWrites] = [crash >> 1, crash % 2 === 0]
    const replica = aMap({ flushSlice: 1 })
    const putAll = (value: number) => large(3).map(({ key }) => ({ key, value }))
    run(replica, ...putAll(1))
    const effects = [apply(replica, ...putAll(2)), apply(replica, ...putAll(3))]
    for (let step = 0; step < steps; step++)
      for (const name of workTimers(replica).sort().slice(0, 1)) effects.push(replica.timer(name))
    const reported = Number(effects.flatMap(one => sent(one, 'flushed')).at(-1)?.message.slot ?? 1)
    if (completesWrites) replica.out.flushState()
    replica.restart()
    const { applied } = replica.state.host
    expect(applied).toBeGreaterThanOrEqual(reported)
    expect(entries(replica).map(([, value]) => value)).toEqual([applied, applied, applied])
    expect(replica.rows.get('file')).toMatchObject({ applied })
    outcomes.add(`${reported} ${applied}`)
  }
  expect([...outcomes]).toEqual(expect.arrayContaining(['1 1', '1 2', '2 2']))
})

test('[RP24] applying waits for a slow disk, and requests the values that it could not hold', () => {
  const replica = aMap({ flushSlots: 100, maxPendingBytes: 1_500 })
  replica.rows.files.budget = { cacheBytes: 0, dirtyBytes: 1_000 }
  for (const [at, put] of large(9, 1_000).entries())
    expect(decided(replica, at + 1, [batch(put)]).sent).toEqual([])
  expect([replica.state.host.applied, replica.state.pending?.values.length]).toEqual([1, 2])
  expect(sent(settle(replica), 'replay')).toMatchObject([{ message: { from: 4 } }])
  expect(entries(replica)).toHaveLength(3)
})

test('[RP25] slots that miss the cache are spread over turns', () => {
  const replica = aMap({ flushSlots: 100, flushKeys: 9, applyReads: 1 })
  run(replica, ...large(9))
  replica.restart()
  decided(
    replica,
    2,
    large(6).map(put => batch(put)),
  )
  expect(replica.state.host.applied).toBe(3)
  settle(replica)
  expect(replica.state.host.applied).toBe(7)
})

test('[RP20] a busy replica puts a large flush off until its log is long, or it is idle', () => {
  const flushed = (tuning: object, busyTicks: number, idleTicks: number) => {
    const replica = list({ flushSlice: 4, ...tuning })
    for (let tick = 1; tick <= busyTicks + idleTicks; tick++) {
      if (tick <= busyTicks) decided(replica, tick, [slot(...[...'abcdef'].map(id => id + tick))])
      replica.timer('tick')
      settle(replica)
    }
    return replica.state.flushed
  }
  const bytes = slot(...[...'abcdef'].map(id => `${id}1`)).length
  expect(flushed({}, 5, 0)).toBe(0)
  expect(flushed({}, 5, 1)).toBe(5)
  expect(flushed({ flushLogBytes: 3 * bytes }, 5, 0)).toBe(3)
  expect(flushed({ flushSlice: 100 }, 5, 0)).toBe(5)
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
  const asked = { type: 'replica.snapshotAsked', slot: 1, offset: 0, window: 1_000 }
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
  const told = sent(settle(replica), 'replay')
  expect(told).toEqual([{ to: own, message: { type: 'replay', from: 3, flushed: 2 } }])
})
