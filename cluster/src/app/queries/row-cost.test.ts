import type { StateReader } from '@synod/runtime/protocol'
import { afterEach, expect, test, vi } from 'vitest'
import type { Application } from '../application/application.ts'
import { range } from '../model/indexes/range.ts'
import { ChangeFeed } from '../replica/change-feed.ts'
import { validationLimits } from '../replica/index-validation.ts'
import { accountWith, deploy, numbered, open } from './deployments.fixture.ts'
import { findQuery } from './query.ts'
import { selectLocally } from './sources.ts'

const defaults = { ...validationLimits }
afterEach(() => {
  vi.restoreAllMocks()
  Object.assign(validationLimits, defaults)
})

/** The normal form ignores an increment of a captured counter, as it does for coverage. */
const counters = { calls: 0 }
const Counted = accountWith({
  index: {
    balance({ balance }: { balance: number }) {
      counters.calls++
      return balance
    },
  },
})

/** In a real state file, each request for a page is one SQL statement. */
async function costOf(member: Application, query: () => Promise<unknown>) {
  const { reader } = member.wiring.groups.all[0].feed.contents as { reader?: StateReader }
  // A store has no file before its first checkpoint.
  const page = reader === undefined ? vi.fn() : vi.spyOn(reader, 'page')
  const read = vi.spyOn(ChangeFeed.prototype, 'read')
  const rows = vi.spyOn(ChangeFeed.prototype, 'rows')
  const callsBefore = counters.calls
  await query()
  const cost = {
    statements: page.mock.calls.length,
    rows: read.mock.calls.length,
    rowScans: rows.mock.calls.length,
    calls: counters.calls - callsBefore,
  }
  for (const spy of [page, read, rows]) spy.mockRestore()
  return cost
}

test('[OQ22] [OQ23] [OQ24] the work of a query on a state file', () =>
  deploy({ actors: [Counted] }, async ({ members: [app], connect, environment }) => {
    await open(connect(), numbered('a/', 900))
    // A checkpoint moves the entries to the file.
    await environment.sleep(5_000)
    // The first query checks the stored index.
    await app.find(Counted, 'balance', 0)
    const none = { statements: 0, rows: 0, rowScans: 0, calls: 0 }
    const page = (limit: number) => () => app.find(Counted, 'balance', range({ gte: 1 }), { limit })
    const count = () => app.count(Counted, 'balance', 1)

    expect(await costOf(app, count)).toEqual({ ...none, statements: 6 })
    expect(await costOf(app, count)).toEqual(none)
    await page(100)()
    expect(await costOf(app, page(10))).toEqual({ ...none, rows: 10 })
    expect(await costOf(app, page(100))).toEqual({ ...none, rows: 100 })
    const deep = () => app.find(Counted, 'balance', 1, { offset: 700, limit: 10 })
    expect(await costOf(app, deep)).toEqual({ ...none, statements: 1, rows: 10 })
    expect(await costOf(app, () => app.count(Counted, 'a/'))).toMatchObject({ rows: 0, rowScans: 0 })
    expect(await costOf(app, () => app.count(Counted))).toMatchObject({ rows: 0, rowScans: 0 })
    const last = () => app.list(Counted, 'a/', { offset: 700, limit: 10, reverse: true })
    expect(await costOf(app, last)).toMatchObject({ rows: 10, rowScans: 0 })
  }))

test('[OQ22] a client evaluates each row once, and each caller gets its own copy', () =>
  deploy({ actors: [Counted] }, async ({ members, connect }) => {
    const [member] = members
    await open(connect(), numbered('a/', 30))
    for (const app of members) await app.find(Counted, 'balance', 1)
    const client = connect({ actors: [Counted] })
    const find = (app: Application) => app.find(Counted, 'balance', 1, { limit: 10 })
    expect(await costOf(member, () => find(client))).toMatchObject({ rows: 10, calls: 10 })
    for (const app of [member, client]) {
      for (const { state } of await find(app)) state.note = 'changed'
      expect((await find(app))[0]?.state.note).toBe('')
    }
  }))

/** A declared ID may have kept the entries of another function, so this index needs the background pass (OQ10). */
const Declared = accountWith({ ...Counted.definition, indexIds: { balance: 'one' } })

test('[OQ22] rows are evaluated again until the background pass has checked all entries', () =>
  deploy({ actors: [Declared] }, async ({ members: [app], connect, environment }) => {
    Object.assign(validationLimits, { actors: 10, samples: 0, actorsPerStep: 0 })
    await open(connect(), numbered('a/', 30))
    const [group] = app.wiring.groups.all
    const request = { query: findQuery(Declared, 'balance', 1, {}), limit: 10, caller: { dueAt: 0 } }
    const callsOfPage = (): number => {
      const before = counters.calls
      expect(selectLocally(group, request)).toMatchObject({ size: 10 })
      return counters.calls - before
    }
    await app.find(Declared, 'balance', 0)
    expect(callsOfPage()).toBe(10)
    await environment.sleep(3_000)
    expect(callsOfPage()).toBe(0)
  }))

let threshold = 0
const isAbove = (balance: number): boolean => balance > threshold
type State = { balance: number; least: number }

test.each([
  ['a variable', { index: { balance: ({ balance }: State) => balance > threshold } }],
  ['a helper', { index: { balance: ({ balance }: State) => isAbove(balance) } }],
  ['the clock', { index: { balance: ({ balance }: State) => balance > Date.now() } }],
  ['random numbers', { index: { balance: ({ balance }: State) => balance > Math.random() } }],
  [
    'the initial state',
    {
      state: () => ({ balance: 0, note: '', least: threshold }),
      index: { balance: ({ balance, least }: State) => balance > least },
    },
  ],
  [
    'migrate',
    {
      version: 2,
      migrate: (old: State) => ({ ...old, least: threshold }),
      index: { balance: ({ balance, least }: State) => balance > least },
    },
  ],
])('[OQ22] [OQ23] an entry that is stale because of %s is neither found nor counted', (cause, changes) => {
  threshold = 0
  const Drifting = accountWith(changes)
  return deploy({ actors: [Drifting] }, async ({ members, connect }) => {
    if (cause === 'the clock') vi.spyOn(Date, 'now').mockImplementation(() => threshold)
    if (cause === 'random numbers') vi.spyOn(Math, 'random').mockImplementation(() => threshold)
    await open(connect(), numbered('a/', 250))
    const apps = [...members, connect({ actors: [Drifting] })]
    const results = async (app: Application) => [
      (await app.find(Drifting, 'balance', true as never)).length,
      (await app.find(Drifting, 'balance', true as never, { offset: 240 })).length,
      await app.count(Drifting, 'balance', true as never),
    ]
    for (const app of apps) expect(await results(app)).toEqual([250, 10, 250])
    threshold = 1
    for (const app of apps.slice(-2)) expect(await results(app)).toEqual([0, 0, 0])
  })
})

test('[OQ23] a count reads no state if the captured values are unchanged', () => {
  threshold = 0
  const Captured = accountWith({ index: { balance: ({ balance }: State) => isAbove(Math.floor(balance)) } })
  return deploy({ actors: [Captured] }, async ({ members: [member], connect }) => {
    await open(connect(), numbered('a/', 250))
    for (const app of [member, connect({ actors: [Captured] })]) {
      const count = async () => expect(await app.count(Captured, 'balance', true as never)).toBe(250)
      expect(await costOf(member, count)).toMatchObject({ rows: 0 })
    }
  })
})

test('[OQ23] a client whose own captured value has changed does not use the count of a member', () => {
  const above = (limit: { value: number }) =>
    accountWith({ index: { balance: ({ balance }: State) => balance > limit.value } })
  const limit = { value: 0 }
  const Own = above(limit)
  return deploy({ actors: [above({ value: 0 })] }, async ({ connect }) => {
    await open(connect(), numbered('a/', 250))
    const client = connect({ actors: [Own], logger: () => {} })
    expect(await client.count(Own, 'balance', true as never)).toBe(250)
    limit.value = 1
    expect(await client.count(Own, 'balance', true as never)).toBe(0)
  })
})
