import { afterEach, expect, expectTypeOf, test, vi } from 'vitest'
import { actor, type Period, range, simulate } from '../../index.ts'
import { overrideLimits } from '../../runs/workflows/workflows.fixture.ts'
import type { Actor } from '../model/actors/definition.ts'
import { decodeElements, encode } from '../model/indexes/encoding.ts'
import { Fold, foldLimits } from '../model/indexes/fold.ts'
import { Indexes } from '../replica/indexes.ts'
import { Aggregation } from './aggregate.ts'
import { deploy } from './deployments.fixture.ts'
import { findQuery } from './query.ts'
import { selectLocally } from './sources.ts'

afterEach(() => vi.restoreAllMocks())

const Sale = actor({
  type: 'sales',
  state: () => ({ shop: '', at: 0, count: null as number | null, cents: 0n }),
  index: { report: ['shop', 'at', 'count', 'cents'] },
})
const everything = range({})
const hourMs = 3_600_000

test.each([{}, { clients: 1 }, { replicas: 3 }])('[AG1] only the chosen totals are computed: %o', layout =>
  simulate({ actors: [Sale], faults: false, ...layout }, async app => {
    const at = 2 ** 52
    await app.get(Sale, 'a').create({ shop: 'x', at, count: 2, cents: 5n })
    await app.get(Sale, 'b').create({ shop: 'x', at: at + 1, count: 3, cents: 6n })
    await app.get(Sale, 'c').create({ shop: 'y', at: 1 })
    const options = {
      by: ['shop'],
      of: ['cents'],
      totals: {
        first: { min: 'at' },
        latest: { max: 'at' },
        items: { sum: 'count' },
        counted: { count: 'count' },
      },
    } as const
    const groups = await app.aggregate(Sale, 'report', everything, options)
    expect(groups).toEqual([
      {
        shop: 'x',
        count: 2,
        cents: { count: 2, sum: 11n, min: 5n, max: 6n },
        first: at,
        latest: at + 1,
        items: 5,
        counted: 2,
      },
      {
        shop: 'y',
        count: 1,
        cents: { count: 1, sum: 0n, min: 0n, max: 0n },
        first: 1,
        latest: 1,
        items: null,
        counted: 0,
      },
    ])
    expectTypeOf(groups).toExtend<{ latest: number; items: number | null; counted: number }[]>()
    expectTypeOf(groups).not.toExtend<{ items: number }[]>()
    const [own] = await app.transaction(async tx => {
      await tx.get(Sale, 'c').update({ at: at + 2 })
      return tx.aggregate(Sale, 'report', everything, {
        totals: { latest: { max: 'at' }, paid: { sum: 'cents' } },
      })
    })
    expect(own).toEqual({ count: 3, latest: at + 2, paid: 11n })
    expectTypeOf(own?.paid).toEqualTypeOf<bigint | undefined>()
  }),
)

test('[AG1] an invalid total is an error', () =>
  simulate({ actors: [Sale], faults: false }, async app => {
    for (const key of 'ab') await app.get(Sale, key).create({ shop: key, at: 2 ** 52 })
    const aggregate = (totals: unknown, by: string[] = []) =>
      app.aggregate(Sale, 'report', everything, { totals, by } as never)
    await expect(aggregate(['at'])).rejects.toThrow('use an object, like')
    for (const total of ['at', null, {}, { min: 'at', max: 'at' }, { avg: 'at' }])
      await expect(aggregate({ total })).rejects.toThrow('needs one of sum, min, max and count')
    await expect(aggregate({ count: { sum: 'count' } })).rejects.toThrow('would have count twice')
    await expect(aggregate({ shop: { max: 'at' } }, ['shop'])).rejects.toThrow('would have shop twice')
    await expect(aggregate({ a: { max: 'at' }, b: { sum: 'at' } })).rejects.toThrow('safe range')
    await expect(aggregate({ all: { sum: 'shop' } })).rejects.toThrow('shop is not a number or a bigint')
    // @ts-expect-error The index lacks this field.
    const unknown = app.aggregate(Sale, 'report', everything, { totals: { all: { max: 'price' } } })
    await expect(unknown).rejects.toThrow(TypeError)
  }))

/** Adds the times in reverse, so that the order of the groups is not that of the input. */
function periodsOf(unit: Period['unit'], timeZone: string, times: readonly number[]): string[] {
  const fold = new Fold({ by: [{ at: 0, unit, timeZone }], of: [] })
  for (const ms of times.toReversed()) fold.add(encode(ms))
  return fold.groups.map(({ key, count }) => `${String(decodeElements(key)[0]).split(' ').at(-1)} ${count}`)
}

test.each([
  ['Europe/Berlin', '2027-10-31T00:00Z', ['02:00+02:00 4', '02:00+01:00 4']],
  ['Europe/Berlin', '2027-03-28T00:00Z', ['01:00+01:00 4', '03:00+02:00 4']],
  ['Asia/Kathmandu', '2027-01-01T00:00Z', ['05:00+05:45 1', '06:00+05:45 4', '07:00+05:45 3']],
  ['America/St_Johns', '2027-11-07T03:30Z', ['01:00-02:30 4', '01:00-03:30 4']],
  ['Australia/Lord_Howe', '2027-04-03T14:00Z', ['01:00+11:00 4', '01:00+10:30 2', '02:00+10:30 2']],
  ['Pacific/Chatham', '2027-04-03T13:15Z', ['03:00+13:45 3', '02:00+12:45 1', '03:00+12:45 4']],
])('[AG7] the hours of %s from %s are in the order of time', (zone, from, expected) => {
  const quarters = Array.from({ length: 8 }, (_, n) => Date.parse(from) + (n * hourMs) / 4)
  expect(periodsOf('hour', zone, quarters).map(text => text.slice(11))).toEqual(expected)
})

test('[AG7] a week begins on the local Monday, and belongs to the year of its Thursday', () => {
  const times = [
    '1969-12-28T12:00',
    '2024-12-30T12:00',
    '2027-01-03T22:59',
    '2027-01-03T23:00',
    '2027-03-28T21:59',
  ]
  expect(
    periodsOf(
      'week',
      'Europe/Berlin',
      times.map(time => Date.parse(`${time}Z`)),
    ),
  ).toEqual(['1969-W52 1', '2025-W01 1', '2026-W53 1', '2027-W01 1', '2027-W12 1'])
})

test('[AG6] a caller folds the entries itself if the member does not understand its request', () =>
  deploy({ actors: [Sale] }, async ({ connect }) => {
    const app = connect({ actors: [Sale] })
    for (const n of [0, 1]) await app.get(Sale, `${n}`).create({ shop: 'x', at: n * hourMs, count: 2 ** 52 })
    const byUnit = (unit: Period['unit']) =>
      app.aggregate(Sale, 'report', everything, { by: [{ field: 'at', unit, timeZone: 'UTC' }] })
    const { seek } = Indexes.prototype
    // This is how release 0.8.0 reads a request, and responds.
    const old = vi.spyOn(Indexes.prototype, 'seek').mockImplementation(function (
      this: Indexes,
      of,
      name,
      request,
      pause,
    ) {
      const { fold } = request.skip ?? {}
      const by = fold?.by.map(one => ({ ...one, unit: one.unit === 'day' ? 'day' : 'month' }))
      const skip = fold && { ...request.skip, fold: { by, of: fold.of } }
      const page = seek.call(this, of, name, { ...request, skip } as never, pause)
      const strip = ({ revision: _, ...folded }: { revision?: number }) => folded
      return { ...page, folded: page.folded && Promise.resolve(page.folded as never).then(strip) } as never
    })
    expect(await byUnit('hour')).toEqual([
      { at: '1970-01-01T00:00+00:00', count: 1 },
      { at: '1970-01-01T01:00+00:00', count: 1 },
    ])
    expect(await byUnit('week')).toEqual([{ at: '1970-W01', count: 2 }])
    expect(await app.aggregate(Sale, 'report', everything, { totals: { most: { max: 'count' } } })).toEqual([
      { count: 2, most: 2 ** 52 },
    ])
    const add = vi.spyOn(Fold.prototype, 'add')
    await byUnit('day')
    old.mockRestore()
    await byUnit('hour')
    expect(add, 'each entry is folded once, by the member').toHaveBeenCalledTimes(4)
  }))

test('[AG1, SN9] a range at the limit is folded as of an earlier position, although it has grown since', () =>
  deploy({ actors: [Sale] }, async ({ members: [app], environment }) => {
    overrideLimits(foldLimits, { entries: 5 })
    const [group] = app.wiring.groups.all
    group.changeStream.keepsPreviousRows = true
    for (const key of 'abcde') await app.get(Sale, key).create({ count: 1 })
    await app.count(Sale, 'report', everything)
    await environment.sleep(100)
    const { point } = group.changeStream
    for (const key of 'ab') await app.get(Sale, key).update({ count: 2 })
    for (const key of 'fg') await app.get(Sale, key).create({ count: 2 })
    await environment.sleep(100)
    const query = findQuery(Sale as unknown as Actor, 'report', everything, {})
    const aggregation = new Aggregation(query, { totals: { items: { sum: 'count' } } })
    const request = {
      query,
      limit: 1_000,
      skip: aggregation.skip,
      caller: { dueAt: Number.POSITIVE_INFINITY },
    }
    await aggregation.add([await selectLocally(group, request, true, point)], [])
    expect(aggregation.result).toEqual([{ count: 5, items: 5 }])
  }))
