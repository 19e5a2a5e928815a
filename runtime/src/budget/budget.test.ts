import { expect, test } from 'vitest'
import { Budget } from './budget.ts'

function setUp() {
  const host = { freeBytes: 100, nowMs: 0, ended: [] as unknown[] }
  const budget = new Budget({
    heapBytes: () => 100,
    diskBytes: priority => host.freeBytes + (priority === 'reclaim' ? 20 : 0),
    nowMs: () => host.nowMs,
    onEnd: ({ name, elapsedMs }, failure) => host.ended.push([name, elapsedMs, failure]),
  })
  return { host, budget, work: budget.of('a') }
}

test('an activity pauses without a reservation while the disk is short', () => {
  const { host, budget, work } = setUp()
  expect(work.reserve('first', { diskBytes: 60 })).toBe(true)
  expect(work.reserve('second', { diskBytes: 60, heapBytes: 500 })).toBe(false)
  expect(work.availableDiskBytes()).toBe(40)
  expect(work.reserve('third', { heapBytes: 1 })).toBe(true)
  host.nowMs = 7
  expect(budget.activities()[1]).toMatchObject({
    diskBytes: 0,
    paused: { lacks: 'disk', neededBytes: 60, availableBytes: 40, forMs: 7 },
  })
  host.freeBytes = 120
  expect(work.reserve('second', { diskBytes: 60 })).toBe(true)
  host.freeBytes = 70
  expect(work.reserve('first', { diskBytes: 50 })).toBe(false)
})

test('an item that exceeds the heap budget runs, and nothing starts after it', () => {
  const { work } = setUp()
  expect(work.reserve('small', { heapBytes: 10 })).toBe(true)
  expect(work.reserve('huge', { heapBytes: 1_000 })).toBe(true)
  expect(work.reserve('small', { heapBytes: 10 })).toBe(true)
  expect(work.reserve('next', { heapBytes: 1 })).toBe(false)
  work.release('huge')
  expect(work.reserve('next', { heapBytes: 1 })).toBe(true)
})

test('work that frees space displaces other work', () => {
  const { work } = setUp()
  const build = { diskBytes: 90, heapBytes: 200 }
  work.reserve('build', build)
  work.progress('build', { done: 1, unit: 'rows' })
  expect(work.reserve('checkpoint', { heapBytes: 50, diskBytes: 30, priority: 'reclaim' })).toBe(true)
  expect(work.reserve('checkpoint', { diskBytes: 110, priority: 'reclaim' })).toBe(false)
  expect(work.reserve('build', build)).toBe(false)
  expect(work.reserve('checkpoint', { diskBytes: 110, priority: 'reclaim' })).toBe(true)
})

test.each(['diskBytes', 'heapBytes'])(
  'a paused activity keeps its place for %s while it retries',
  resource => {
    const { host, work } = setUp()
    const all = { [resource]: 100 }
    work.reserve('first', all)
    work.progress('first', { done: 1, unit: 'rows' })
    expect(work.reserve('second', all)).toBe(false)
    expect(work.reserve('first', all)).toBe(true)
    work.release('first')
    expect(work.reserve('first', { [resource]: 1 })).toBe(false)
    host.nowMs = 5_001
    expect(work.reserve('first', { [resource]: 1 })).toBe(true)
  },
)

test('an activity that exceeds the disk blocks no other', () => {
  const { work } = setUp()
  expect(work.reserve('huge', { diskBytes: 101 })).toBe(false)
  expect(work.reserve('small', { diskBytes: 100 })).toBe(true)
})

test('reservations end with their owner', () => {
  const { host, budget, work } = setUp()
  work.reserve('first', { diskBytes: 30 })
  work.reserve('second', { diskBytes: 30 })
  budget.of('b').reserve('first', { diskBytes: 30 })
  host.nowMs = 9
  work.releaseAll()
  work.release('first')
  expect(work.availableDiskBytes()).toBe(70)
  expect(host.ended).toEqual([
    ['first', 9, 'interrupted'],
    ['second', 9, 'interrupted'],
  ])
})
