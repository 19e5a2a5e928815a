import { AsyncLocalStorage } from 'node:async_hooks'
import { expect, expectTypeOf, onTestFinished, test, vi } from 'vitest'
import { play } from '../../app.fixture.ts'
import { actor, IncompleteResult, query, type Searchable, simulate, type Transaction } from '../../index.ts'
import { Lot, observe, playLive, sleep } from '../../live/live.fixture.ts'
import { overrideLimits } from '../../runs/workflows/workflows.fixture.ts'
import { TimeSlicer } from '../budget/time-slices.ts'
import { deploy } from '../queries/deployments.fixture.ts'
import { maxRetained } from '../replica/change-stream.ts'
import { containsAll } from '../snapshots/search.ts'
import { searchLimits } from './cache.ts'
import { termsOf } from './model/words.ts'
import { keysFor, Ticket, write } from './tickets.fixture.ts'
import { WordIndex } from './word-index.ts'

const ticketWith = (changes: object) =>
  actor({ ...Ticket.definition, ...changes } as never) as unknown as typeof Ticket
const many = (prefix: string, count: number, subject = 'jam') =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`${prefix}${at}`, `${subject} n${at}`]))

test.each([{}, { clients: 1 }, { replicas: 3 }])('a search ranks the actors of its prefix, with %o', layout =>
  simulate({ actors: [Ticket], faults: false, ...layout }, async app => {
    await app.prepareSearch(Ticket, 'text', 'a/')
    await write(app, {
      'a/2': 'printer jam',
      'a/1': 'Printer jam',
      'a/3': 'printer',
      'ab/1': 'printer jam',
    })
    await app.get(Ticket, 'a/0').set({ body: 'printer jam' })
    const hits = await app.search(Ticket, 'text', 'a/', 'printer ja')
    expect(hits.map(({ key }) => key)).toEqual(['a/1', 'a/2', 'a/0'])
    await write(app, many('b/', 10))
    await sleep(30 * 86_400_000)
    expect(await app.query(db => db.search(Ticket, 'text', 'a/', 'printer ja'))).toEqual(hits)
    for (const text of ['', '"*-:', '\0', '\udc00', 'x'.repeat(10_000)])
      expect(await keysFor(app, text)).toEqual([])
    await expect(keysFor(app, `${'printer '.repeat(1_250)}toner`)).rejects.toThrow('shorten it to 10000')
    await app.erase('a/')
    expect(await keysFor(app, 'printer')).toEqual([])
  }),
)

test('the compiler checks names and fields, and a transaction cannot search', () => {
  const state = () => ({ tags: [''], author: null as { name: string } | null, votes: 0 })
  const Post = actor({ type: 'posts', state, search: { all: { tags: 1, 'author.name': 2 } } })
  // @ts-expect-error A number is no text.
  actor({ type: 'posts', state, search: { all: { tags: 1, votes: 1 } } })
  expect(() => actor({ type: 'posts', state, search: { all: { tags: 0 } } })).toThrow(
    'an integer from 1 to 100',
  )
  expectTypeOf<Transaction>().not.toHaveProperty('search')
  return play([Post], async ({ apps: [app] }) => {
    await app.get(Post, 'p').create({ tags: ['red', 'green'], author: { name: 'Ann' } })
    await app.get(Post, 'q').create({ tags: ['green'] })
    const hits = await app.search(Post, 'all', '', 'green an')
    expect(hits.map(({ key }) => key)).toEqual(['p'])
    expectTypeOf(hits[0]?.state.votes).toEqualTypeOf<number | undefined>()
    // @ts-expect-error The index does not exist.
    await expect(app.search(Post, 'al', '', 'x')).rejects.toThrow('has no search index al')
    await expect(app.search(Post, 'all', 'acme', 'x')).rejects.toThrow('must end with a slash')
    await expect(app.search(Post, 'all', '', 'x', { limit: 0 })).rejects.toThrow(RangeError)
    const inTransaction = app.transaction(tx => (tx as unknown as Searchable).search(Post, 'all', '', 'x'))
    await expect(inTransaction).rejects.toThrow('a transaction cannot search')
  })
})

test('a search has the write that another process has just acknowledged', () =>
  play([Ticket], async ({ apps }) => {
    let count = 0
    for (const reader of apps) {
      await reader.prepareSearch(Ticket, 'text', 'a/')
      for (const writer of [...apps, ...apps, ...apps]) {
        await write(writer, { 'a/1': `n${++count}` })
        expect(await keysFor(reader, `n${count}`)).toEqual(['a/1'])
      }
    }
  }))

test('a client follows a reload and lost changes, although the members lack the type', () =>
  deploy({ actors: [] }, async ({ connect }) => {
    const [app, writer] = [connect({ actors: [Ticket] }), connect({ actors: [Ticket] })]
    await writer.get(Ticket, 'a/1').set({ subject: 'printer', body: 'jam' })
    expect(await keysFor(app, 'printer')).toEqual(['a/1'])
    app.wiring.define([ticketWith({ search: { text: { body: 1 } } })])
    expect([await keysFor(app, 'printer'), await keysFor(app, 'jam')]).toEqual([[], ['a/1']])
    overrideLimits(maxRetained, { changes: 0 })
    await writer.get(Ticket, 'a/2').set({ body: 'jam' })
    expect(await keysFor(app, 'jam')).toEqual(['a/1', 'a/2'])
  }))

test('a build pauses, and continues after the deadline of its caller', () =>
  deploy({ actors: [Ticket] }, async ({ members: [member], connect }) => {
    await write(member, many('a/', 400))
    const pauses = vi.spyOn(TimeSlicer.prototype, 'enqueue')
    onTestFinished(() => pauses.mockRestore())
    await member.prepareSearch(Ticket, 'text', 'a/')
    expect(pauses).toHaveBeenCalled()
    overrideLimits(searchLimits, { pageRows: 1 })
    const app = connect({ actors: [Ticket], deadlineMs: 200 })
    await expect(keysFor(app, 'n399')).rejects.toThrow(/still being built, and has \d+ of 400 actors/)
    await app.prepareSearch(Ticket, 'text', 'a/')
    expect(await keysFor(app, 'n399')).toEqual(['a/399'])
  }))

test('memory is bounded, and a prefix beyond a limit is rejected', () =>
  play([Ticket], async ({ apps: [app] }) => {
    const { searches } = app.wiring
    overrideLimits(searchLimits, { actors: 30, bytes: 40_000 })
    await write(app, { ...many('a/', 30), ...many('long/', 20, Object.values(many('', 500)).join(' ')) })
    for (let tenant = 0; tenant < 20; tenant++) await keysFor(app, 'jam', `t${tenant}/`)
    expect(await keysFor(app, 'n29')).toEqual(['a/29'])
    for (let round = 0; round < 10; round++) await write(app, many('a/', 30, `round${round} `.repeat(20)))
    expect(searches.bytes).toBeLessThanOrEqual(40_000)
    await write(app, many('a/', 31))
    await expect(keysFor(app, 'jam')).rejects.toThrow(/more than 30 actors: .*how-to\/feeds.md/)
    await expect(keysFor(app, 'jam', 'long/')).rejects.toThrow(/MiB of memory: .*how-to\/feeds.md/)
    await app.get(Ticket, 'a/30').remove()
    await expect(keysFor(app, 'n29')).rejects.toThrow(RangeError)
    overrideLimits(searchLimits, { rejectionMs: 0 })
    await write(app, many('c/', 31))
    await expect(keysFor(app, 'n29', 'c/')).rejects.toThrow(RangeError)
    await app.get(Ticket, 'c/30').remove()
    expect(await keysFor(app, 'n29', 'c/')).toEqual(['c/29'])
  }))

test('the first of two builds that do not fit together is not dropped', () =>
  deploy({ actors: [Ticket] }, async ({ members: [member], connect }) => {
    const app = connect({ actors: [Ticket] })
    await write(member, many('a/b/', 600))
    await member.prepareSearch(Ticket, 'text', 'a/')
    overrideLimits(searchLimits, { bytes: 1.05 * member.wiring.searches.bytes, pageRows: 10 })
    const second = sleep(50).then(() => keysFor(app, 'n599', 'a/b/'))
    await app.prepareSearch(Ticket, 'text', 'a/')
    expect(await second).toEqual(['a/b/599'])
  }))

test('a prefix whose words fit, but not with the rest of its table, is rejected and not built again', () =>
  deploy({ actors: [Ticket] }, async ({ members: [member], connect }) => {
    const app = connect({ actors: [Ticket] })
    await write(member, many('a/', 100))
    await member.prepareSearch(Ticket, 'text', 'a/')
    overrideLimits(searchLimits, { bytes: member.wiring.searches.bytes - 1 })
    const add = vi.spyOn(WordIndex.prototype, 'add')
    onTestFinished(() => add.mockRestore())
    for (const _ of [1, 2]) await expect(keysFor(app, 'jam')).rejects.toThrow('MiB of memory')
    expect(add).toHaveBeenCalledTimes(100)
  }))

test('a build that concurrent writes take beyond the limit is rejected', () =>
  deploy({ actors: [Ticket] }, async ({ members: [member], connect }) => {
    const app = connect({ actors: [Ticket] })
    await write(member, many('a/', 600))
    await member.prepareSearch(Ticket, 'text', 'a/')
    overrideLimits(searchLimits, { bytes: member.wiring.searches.bytes + 1_000, pageRows: 2 })
    const built = app.prepareSearch(Ticket, 'text', 'a/').catch((error: unknown) => error)
    while (app.wiring.searches.bytes < searchLimits.bytes / 2) await sleep(1)
    await write(member, many('a/', 600, 'jam '.repeat(20)))
    expect(await built).toBeInstanceOf(RangeError)
  }))

test('a long text is indexed and checked in steps, which keep its words whole', async () => {
  const words = Array.from({ length: 20_000 }, (_, at) => `word${at}`)
  const [index, text, pause] = [new WordIndex(), words.join(' '), vi.fn(() => undefined)]
  expect(
    [...index.add('a', { texts: [text], filterWords: [] }, { fields: { text: 1 } })].length,
  ).toBeGreaterThan(40)
  expect(await containsAll([text], termsOf(text), { pause })).toBe(true)
  expect(pause.mock.calls.length).toBeGreaterThan(40)
})

test('an actor of newer code makes the results of its prefix incomplete', () => {
  const Newer = ticketWith({
    migrations: { 2: { from: ['votes'], to: ['votes'], run: () => ({ votes: 0 }) } },
  })
  return play(
    [Ticket],
    async ({ apps: [app, newer] }) => {
      await write(app, { 'a/1': 'jam', 'b/1': 'jam' })
      await keysFor(app, 'jam')
      await newer.get(Newer, 'a/2').set({ subject: 'jam' })
      await expect(keysFor(app, 'jam')).rejects.toThrow(IncompleteResult)
      const hits = await app.search(Ticket, 'text', 'a/', 'jam', { allowIncomplete: true })
      expect([hits, hits.unreadable]).toMatchObject([[{ key: 'a/1' }], [{ key: 'a/2' }]])
      expect(await keysFor(app, 'jam', 'b/')).toEqual(['b/1'])
    },
    [Newer],
  )
})

test('a hit that a write has removed is replaced', () =>
  play([Ticket], async ({ apps: [app, other] }) => {
    const { searches } = app.wiring
    await write(app, { 'a/1': 'jam', 'a/2': 'jam' })
    const rank = searches.rank.bind(searches)
    const outside = AsyncLocalStorage.snapshot()
    vi.spyOn(searches, 'rank').mockImplementationOnce((...args) =>
      rank(...args).finally(() => outside(() => write(other, { 'a/1': 'solved' }))),
    )
    const hits = await app.query(db => db.search(Ticket, 'text', 'a/', 'jam', { limit: 1 }))
    expect(hits).toMatchObject([{ key: 'a/2' }])
  }))

test('a live search runs only for the texts of its prefix, and misses no write during its run', () => {
  let runs = 0
  const found = query({
    async run(db) {
      runs += 1
      const hits = await db.search(Ticket, 'text', 'a/', 'jam')
      await sleep(200)
      return hits.map(({ key }) => key)
    },
  })
  return playLive(
    { found },
    async ({ apps: [app], connect }) => {
      await write(app, { 'a/1': 'jam', 'a/2': 'toner' })
      const live = observe(connect(3)[0].found)
      await sleep(2_000)
      const before = runs
      await write(app, { 'b/1': 'jam' })
      await app.get(Ticket, 'a/2').set({ votes: 1 })
      await sleep(1_000)
      expect([live.data(), runs]).toEqual([['a/1'], before])
      await write(app, { 'a/3': 'jam' })
      for (let count = 0; count < 10; count++)
        await sleep(50).then(() => write(app, { 'a/2': `toner ${count}` }))
      expect(live.data()).toEqual(['a/1', 'a/3'])
      await sleep(2_000)
      await write(app, { 'a/2': 'toner' })
      await sleep(100)
      await write(app, { 'a/4': 'jam' })
      await sleep(2_000)
      expect(live.data()).toEqual(['a/1', 'a/3', 'a/4'])
    },
    { actors: [Lot, Ticket] },
  )
})
