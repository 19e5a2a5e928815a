import fc from 'fast-check'
import { afterEach, expect, expectTypeOf, onTestFinished, test, vi } from 'vitest'
import { actor, each, query, range, serve, simulate } from '../../index.ts'
import { observe, sleep } from '../../live/live.fixture.ts'
import { maxSnapshotBytes, snapshotLimits } from '../groups/range.ts'
import { decodeElements, encode, encodeElements } from '../model/indexes/encoding.ts'
import { Fold, foldInSteps, foldLimits } from '../model/indexes/fold.ts'
import { ReadPacer } from '../replica/read-pacer.ts'
import { daily, Ticket } from './aggregate.fixture.ts'
import { deploy } from './deployments.fixture.ts'

const limits = { ...foldLimits }
afterEach(() => {
  Object.assign(foldLimits, limits)
  vi.restoreAllMocks()
})

const options = { actors: [Ticket], faults: false }
const acme = range({ prefix: ['acme'] })

test('[AG1] each element survives its encoding', () => {
  const element = fc.oneof(
    fc.string({ unit: fc.constantFrom('a', '\0', '\x01', '\x02', '\n', '\ud7ff', '\ud800', '🙂') }),
    fc.double({ noNaN: true, noDefaultInfinity: true }).map(number => number + 0),
    fc.bigInt(),
    fc.date({ noInvalidDate: true }),
    fc.constantFrom(null, true, false),
  )
  fc.assert(
    fc.property(fc.array(element), all => void expect(decodeElements(encodeElements(all))).toEqual(all)),
  )
})

test.each([{}, { clients: 1 }, { replicas: 3 }])(
  '[AG1, AG3] it groups by local days, with its own writes: %o',
  layout =>
    simulate({ ...options, ...layout }, async app => {
      // Daylight saving time begins on March 28, which has 23 hours.
      const times = [
        '2027-03-27T22:59:59Z',
        '2027-03-27T23:00:00Z',
        '2027-03-28T21:59:59Z',
        '2027-03-28T22:00:00Z',
      ]
      for (const [n, time] of times.entries())
        await app.get(Ticket, `t${n}`).create({
          tenant: 'acme',
          at: new Date(time),
          status: 'open',
          minutes: n || null,
          cents: -(2n ** 70n),
        })
      await app.get(Ticket, 'other').create({ tenant: 'other' })
      const days = await app.aggregate(Ticket, 'report', acme, daily)
      type Totals = { count: number; sum: number; min: number; max: number }
      expectTypeOf(days).toExtend<{ at: string; status: string; count: number; minutes: Totals | null }[]>()
      expect(days).toEqual([
        { at: '2027-03-27', status: 'open', count: 1, minutes: null },
        { at: '2027-03-28', status: 'open', count: 2, minutes: { count: 2, sum: 3, min: 1, max: 2 } },
        { at: '2027-03-29', status: 'open', count: 1, minutes: { count: 1, sum: 3, min: 3, max: 3 } },
      ])
      const [all] = await app.query(db => db.aggregate(Ticket, 'report', acme, { of: ['cents', 'at'] }))
      expectTypeOf(all?.cents.sum).toEqualTypeOf<bigint | undefined>()
      expect([all?.cents.sum, all?.at]).toEqual([
        -(2n ** 72n),
        { count: 4, min: new Date(times[0] as string), max: new Date(times[3] as string) },
      ])
      const own = await app.transaction(async tx => {
        await tx.get(Ticket, 't3').delete()
        await tx.get(Ticket, 't1').update({ minutes: 10 })
        await tx.get(Ticket, 'other').update({ tenant: 'acme', minutes: 5 })
        return tx.aggregate(Ticket, 'report', acme, {
          by: [{ field: 'at', unit: 'month', timeZone: 'UTC' }],
          of: ['minutes'],
        })
      })
      expect(own.map(({ at, minutes }) => [at, minutes?.min, minutes?.max])).toEqual([
        ['1970-01', 5, 5],
        ['2027-03', 2, 10],
      ])
      expect(await app.aggregate(Ticket, 'report', range({ prefix: ['none'] }))).toEqual([])
    }),
)

test('[AG2] a long scan lets the reads that have started with it go first', () =>
  simulate(options, async app => {
    for (const key of 'abc') await app.get(Ticket, key).create({ tenant: 'acme' })
    await app.aggregate(Ticket, 'report', acme)
    Object.assign(foldLimits, { stepEntries: 2 })
    const add = vi.spyOn(Fold.prototype, 'add')
    const results = await app.query(db =>
      Promise.all([db.aggregate(Ticket, 'report', acme), db.count(Ticket).then(() => add.mock.calls.length)]),
    )
    expect(results).toEqual([[{ count: 3 }], 0])
  }))

test('[AG3] concurrent transactions keep a sum within its budget', () =>
  deploy({ actors: [Ticket] }, async ({ members }) => {
    const book = (n: number) =>
      members[n % members.length]?.transaction(async tx => {
        const [used] = await tx.aggregate(Ticket, 'report', acme, { of: ['minutes'] })
        if ((used?.minutes?.sum ?? 0) + 30 <= 100)
          await tx.get(Ticket, `t${n}`).create({ tenant: 'acme', minutes: 30 })
      })
    await Promise.all([0, 1, 2, 3, 4, 5].map(book))
    expect(await members[0].count(Ticket)).toBe(3)
  }))

test.each([{}, { clients: 1 }])('[AG1] a live total follows its range, and no other: %o', layout =>
  simulate({ ...options, ...layout }, async app => {
    const run = vi.fn(
      async db => (await db.aggregate(Ticket, 'report', acme, { of: ['minutes'] }))[0]?.minutes.sum ?? 0,
    )
    const total = observe(
      serve(app, { api: { total: query({ run }) }, authenticate: () => ({ user: 'u' }) }).client().total,
    )
    const ticket = app.get(Ticket, 'a')
    for (const write of [
      () => ticket.create({ tenant: 'acme', minutes: 2 }),
      () => ticket.update({ minutes: 7 }),
      ticket.delete,
    ])
      await sleep(500).then(write as never)
    await sleep(500)
    run.mockClear()
    await app.get(Ticket, 'b').create({ tenant: 'other', minutes: 1 })
    await sleep(500)
    expect([total.states.flatMap(({ data }) => data ?? []), run.mock.calls.length]).toEqual([[0, 2, 7, 0], 0])
  }),
)

test('[AG1] the groups count towards the memory limit of a query', () => {
  const { heapShare } = snapshotLimits
  onTestFinished(() => void Object.assign(snapshotLimits, { heapShare }))
  Object.assign(snapshotLimits, { heapShare: (heapShare * 3_000) / maxSnapshotBytes() })
  return simulate(options, async app => {
    for (let n = 0; n < 30; n++) await app.get(Ticket, `t${n}`).create({ tenant: 'acme', status: `s${n}` })
    const groupBy = (field: 'tenant' | 'status') =>
      app.query(db => db.aggregate(Ticket, 'report', acme, { by: [field], of: ['minutes'] }))
    expect(await groupBy('tenant')).toHaveLength(1)
    await expect(groupBy('status')).rejects.toThrow('the query reads more than')
  })
})

test('[AG1] a mistake or a limit is an error, and too many entries are not scanned', () =>
  simulate(options, async app => {
    const aggregate = (given: object, index = 'report') =>
      app.aggregate(Ticket, index as 'report', range({}), given)
    await expect(aggregate({ by: ['staus'] })).rejects.toThrow(`no field 'staus'; did you mean "status"?`)
    await expect(aggregate({ by: ['at'], of: ['at'] })).rejects.toThrow('would have at twice')
    await expect(aggregate({ by: [{ field: 'at', unit: 'day' }] })).rejects.toThrow('timeZone is undefined')
    await expect(aggregate({}, 'isOpen')).rejects.toThrow('declare it as a list of fields')
    // @ts-expect-error The index lacks this field.
    await expect(app.aggregate(Ticket, 'report', acme, { of: ['subject'] })).rejects.toThrow(TypeError)
    for (const key of 'abc') await app.get(Ticket, key).create({ status: key, minutes: 2 ** 52 })
    await expect(aggregate({ of: ['minutes'] })).rejects.toThrow('store the field as a bigint')
    await expect(aggregate({ by: [{ field: 'status', unit: 'day', timeZone: 'UTC' }] })).rejects.toThrow(
      'not a date',
    )
    await app.get(Ticket, 'a').update({ minutes: 1.8e18 })
    await expect(aggregate({ by: [{ field: 'minutes', unit: 'day', timeZone: 'UTC' }] })).rejects.toThrow(
      'store a Date, or Unix milliseconds',
    )
    await app.get(Ticket, 'a').update({ minutes: '5' as never })
    await expect(aggregate({ of: ['minutes'] })).rejects.toThrow('several types')
    Object.assign(foldLimits, { groups: 2 })
    await expect(aggregate({ by: ['status'] })).rejects.toThrow('more than 2 groups')
    Object.assign(foldLimits, { entries: 2 })
    const add = vi.spyOn(Fold.prototype, 'add')
    await expect(aggregate({})).rejects.toThrow('more than 2 entries')
    expect(add).not.toHaveBeenCalled()
  }))

test.each([
  { minutes: [1, '5'], error: 'several types' },
  { minutes: [2 ** 53], error: 'safe range' },
  { minutes: [1, -(2 ** 53)], error: 'safe range' },
  { minutes: [0.5, 2 ** 53 - 1, 2 ** 53 - 1], status: 'open', error: 'safe range' },
])('[AG1] $minutes are an error in any group', ({ minutes, status, error }) =>
  simulate(options, async app => {
    for (const [n, value] of minutes.entries())
      await app.get(Ticket, `t${n}`).create({ status: status ?? `s${n}`, minutes: value as number })
    const groups = app.aggregate(Ticket, 'report', range({}), { by: ['status'], of: ['minutes'] })
    await expect(groups).rejects.toMatchObject({
      name: 'RangeError',
      message: expect.stringContaining(error),
    })
  }),
)

test('[AG1] a request with more fields than an index can have is not folded', async () => {
  const next = () => ({ positions: [encode(1)], isLast: true })
  expect(await foldInSteps({ by: [], of: Array(17).fill(0) }, next, undefined)).toMatchObject({
    problem: 'an aggregate can have at most 16 fields in `by` and totals together',
  })
})

test('[AG4] a client folds the entries of an index that the members lack', () => {
  const Post = actor({
    type: 'posts',
    state: () => ({ tags: [] as string[], likes: 0 }),
    index: { tags: each(['tags', 'likes']) },
  })
  return deploy({ actors: [] }, async ({ connect }) => {
    const app = connect({ actors: [Post] })
    await app.get(Post, 'a').create({ tags: ['x', 'y'], likes: 2 })
    await app.get(Post, 'b').create({ tags: ['x', 'z'], likes: 5 })
    const groups = await app.aggregate(Post, 'tags', range({ lt: 'z' }), { by: ['tags'], of: ['likes'] })
    expect(groups.map(({ tags, likes }) => `${tags.toUpperCase()} ${likes.sum}`)).toEqual(['X 7', 'Y 2'])
  })
})

test.each([
  { actors: [Ticket], calls: 1, stepMs: 750 },
  { actors: [Ticket], calls: 15, stepMs: 100 },
  { actors: [], calls: 15, stepMs: 100 },
])('[AG5] slow scans finish, and few are open at once (case %#)', ({ actors, calls, stepMs }) =>
  deploy({ actors }, async ({ connect, environment }) => {
    const app = connect({ actors: [Ticket] })
    for (const key of 'abcde') await app.get(Ticket, key).create({ tenant: 'acme' })
    await app.aggregate(Ticket, 'report', acme)
    Object.assign(foldLimits, { stepEntries: 1 })
    // Virtual time charges nothing for work, so the steps take turns on one simulated CPU.
    let cpu = Promise.resolve()
    let [open, maxOpen] = [0, 0]
    vi.spyOn(ReadPacer.prototype, 'pause').mockImplementation(() => {
      maxOpen = Math.max(maxOpen, ++open)
      cpu = cpu.then(() => environment.sleep(stepMs)).then(() => void open--)
      return cpu
    })
    const results = await Promise.all(
      Array.from({ length: calls }, () => app.aggregate(Ticket, 'report', acme)),
    )
    expect(results).toEqual(Array(calls).fill([{ count: 5 }]))
    expect(maxOpen).toBeLessThanOrEqual(6)
  }),
)
