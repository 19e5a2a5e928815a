import type { StateReader } from '@synod/runtime/protocol'
import { afterEach, expect, test, vi } from 'vitest'
import type { Application } from '../../application/application.ts'
import { range } from '../model/indexes/range.ts'
import { ChangeStream } from '../replica/change-stream.ts'
import { accountWith, deploy, numbered, open } from './deployments.fixture.ts'

afterEach(() => vi.restoreAllMocks())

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
  const { reader } = member.wiring.groups.all[0].changeStream.contents as { reader?: StateReader }
  // A store has no file before its first checkpoint.
  const page = reader === undefined ? vi.fn() : vi.spyOn(reader, 'page')
  const read = vi.spyOn(ChangeStream.prototype, 'read')
  const rows = vi.spyOn(ChangeStream.prototype, 'rows')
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
    expect(await costOf(app, page(10))).toEqual({ ...none, rows: 10, calls: 10 })
    expect(await costOf(app, page(100))).toEqual({ ...none, rows: 100, calls: 100 })
    const deep = () => app.find(Counted, 'balance', 1, { offset: 700, limit: 10 })
    expect(await costOf(app, deep)).toEqual({ ...none, statements: 1, rows: 10, calls: 10 })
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
    // The first query compares the function with that of the member.
    await find(client)
    expect(await costOf(member, () => find(client))).toMatchObject({ rows: 10, calls: 10 })
    for (const app of [member, client]) {
      for (const { state } of await find(app)) state.note = 'changed'
      expect((await find(app))[0]?.state.note).toBe('')
    }
  }))

let threshold = 0
const Drifting = accountWith({
  index: { balance: ({ balance }: { balance: number }) => balance > threshold },
})

test('[OQ22] an entry that is stale because of a variable is not found', () => {
  threshold = 0
  return deploy({ actors: [Drifting] }, async ({ members, connect }) => {
    await open(connect(), numbered('a/', 250))
    const apps = [...members, connect({ actors: [Drifting] })]
    for (const app of apps) expect(await app.find(Drifting, 'balance', true as never)).toHaveLength(250)
    threshold = 1
    for (const app of apps) expect(await app.find(Drifting, 'balance', true as never)).toEqual([])
  })
})

test('[OQ23] a count reads no state', () => {
  threshold = 0
  return deploy({ actors: [Drifting] }, async ({ members: [member], connect }) => {
    await open(connect(), numbered('a/', 250))
    for (const app of [member, connect({ actors: [Drifting] })]) {
      const count = async () => expect(await app.count(Drifting, 'balance', true as never)).toBe(250)
      await count()
      expect(await costOf(member, count)).toMatchObject({ rows: 0 })
    }
  })
})
