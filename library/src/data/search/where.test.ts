import { AsyncLocalStorage } from 'node:async_hooks'
import { english } from 'multilingual-stemmer'
import { expect, expectTypeOf, test, vi } from 'vitest'
import { play } from '../../app.fixture.ts'
import {
  type Application,
  actor,
  query,
  type SearchOptions,
  type SearchWhere,
  simulate,
} from '../../index.ts'
import { Lot, observe, playLive, sleep } from '../../live/live.fixture.ts'
import { deploy } from '../queries/deployments.fixture.ts'

const state = () => ({
  text: '',
  room: '',
  tags: [] as string[],
  mixed: null as string | number | boolean | bigint | Date | null,
  author: { name: '' },
})
const Post = actor({
  type: 'posts',
  state,
  search: {
    text: { fields: { text: 1 }, filters: ['room', 'tags', 'mixed'], stem: english },
    tagged: { fields: { text: 1 }, filters: ['tags'], stem: word => word.slice(0, 4) },
    plain: { text: 1 },
  },
})
type Where = SearchWhere<typeof Post, 'text'>

const postWith = (text: object) =>
  actor({ type: 'posts', state, search: { text } } as never) as unknown as typeof Post

async function create(app: Application, posts: Record<string, Partial<ReturnType<typeof state>>>) {
  for (const [key, post] of Object.entries(posts)) await app.get(Post, key).create({ text: 'jam', ...post })
}

async function found(app: Application, where: Where, text = 'jam'): Promise<string> {
  const hits = await app.search(Post, 'text', '', text, { where })
  expect(hits.total).toBe(hits.length)
  return hits.map(({ key }) => key).join('')
}

test.each([{}, { clients: 1 }, { replicas: 3 }])('where selects by equal values, with %o', layout =>
  simulate({ actors: [Post], faults: false, ...layout }, async app => {
    await create(app, {
      a: { room: 'x', tags: ['red', 'green', 'red'], mixed: 1 },
      b: { room: 'xy', tags: ['green'], mixed: '1' },
      c: { room: 'X', mixed: 1n },
      d: { room: 'red', mixed: true },
      e: { room: '\ud800', mixed: new Date(1) },
      f: { room: '\ufffd' },
      g: { mixed: 'null' },
    })
    const cases: [Where, string][] = [
      [{}, 'abcdefg'],
      [{ room: 'x' }, 'a'],
      [{ room: ['x', 'xy', 'x', 'z'] }, 'ab'],
      [{ room: [] }, ''],
      [{ room: '' }, 'g'],
      [{ room: '\ud800' }, 'e'],
      [{ room: '\ufffd' }, 'f'],
      [{ tags: 'red' }, 'a'],
      [{ tags: ['red', 'green'] }, 'ab'],
      [{ tags: 'green', room: ['xy', 'X'] }, 'b'],
      [{ tags: 'blue', room: 'x' }, ''],
      [{ room: 'x', tags: [] }, ''],
      [{ mixed: 1 }, 'a'],
      [{ mixed: '1' }, 'b'],
      [{ mixed: 1n }, 'c'],
      [{ mixed: true }, 'd'],
      [{ mixed: new Date(1) }, 'e'],
      [{ mixed: null }, 'f'],
    ]
    for (const [where, keys] of cases) expect(await found(app, where)).toBe(keys)
    for (const text of ['x', '=0sx', '=', '~']) expect(await found(app, {}, text)).toBe('')
  }),
)

test('a where that is no condition is rejected, also without words', () =>
  play([Post], async ({ apps: [app] }) => {
    await create(app, { a: { room: 'x' } })
    const wheres = [undefined, null, 'x', ['x'], new Map([['room', 'y']]), Promise.resolve({ room: 'y' })]
    const values = [
      undefined,
      ['x', undefined],
      [['x']],
      { gt: 'a' },
      new Set(['x']),
      Number.NaN,
      new Date(''),
    ]
    const invalid = [...wheres, Object.create({ room: 'y' }), { text: 'jam' }, { constructor: 'x' }]
    for (const where of [...invalid, ...values.map(room => ({ room }))])
      for (const text of ['jam', '']) await expect(found(app, where, text)).rejects.toThrow(TypeError)
    const options = Promise.resolve({ where: { room: 'y' } }) as never
    await expect(app.search(Post, 'text', '', 'jam', options)).rejects.toThrow('await it')
    expect(await found(app, Object.defineProperty({}, 'room', { value: 'y' }))).toBe('')
    const rooms = Array.from({ length: 999 }, (_, at) => `${at}`)
    expect(await found(app, Object.assign(Object.create(null), { room: [...rooms, 'x'] }))).toBe('a')
    await expect(found(app, { room: rooms, tags: ['a', 'b'] })).rejects.toThrow('more than 1000 values')
  }))

test('the compiler and actor check the filters', () => {
  const define = (text: object) => () => postWith(text)
  expect(define({ fields: { text: 1 }, filter: ['room'] })).toThrow('did you mean filters?')
  expect(define({ fields: { text: 1 }, filters: ['author.name'] })).toThrow('a top-level field')
  expect(define({ fields: { text: 1 }, stem: 'english' })).toThrow('use a function')
  expect(define({ text: 1, filters: ['room'] })).toThrow('as the weight of filters')
  expect(define({ fields: ['text'] })).toThrow('fields with their weights')
  // @ts-expect-error An object is no filter.
  actor({ type: 'posts', state, search: { text: { fields: { text: 1 }, filters: ['author'] } } })
  // @ts-expect-error The field does not exist.
  actor({ type: 'posts', state, search: { text: { fields: { text: 1, txt: 1 } } } })
  const Form = actor({
    type: 'forms',
    state: () => ({ fields: 'jam', filters: '', stem: '' }),
    search: { all: { fields: 1, filters: 2, stem: 3 } },
  })
  return play([Post, Form], async ({ apps: [app] }) => {
    await app.get(Form, 'a').create({})
    const options: SearchOptions = { limit: 1 }
    const { total } = await app.search(Form, 'all', '', 'jam', options)
    expectTypeOf(total).toEqualTypeOf<number>()
    expect(total).toBe(1)
    // @ts-expect-error It is a filter of another index.
    await expect(app.search(Post, 'tagged', '', 'x', { where: { room: 'x' } })).rejects.toThrow(
      'search: where',
    )
    // @ts-expect-error The index has no filters.
    await expect(app.search(Post, 'plain', '', 'x', { where: { room: 'x' } })).rejects.toThrow(
      'search: where',
    )
    // @ts-expect-error A room is a string.
    await app.search(Post, 'text', '', 'x', { where: { room: 1 } })
    await app.search(Post, 'tagged', '', 'x', { where: { tags: ['x'] } })
  })
})

test('pages have the total, and neither they nor the scores depend on the actors that fail where', () =>
  play([Post], async ({ apps: [app] }) => {
    await create(app, { a: { room: 'x' }, b: { room: 'x' }, c: { room: 'x', text: 'jammed' } })
    const page = (offset: number, limit = 2) =>
      app.search(Post, 'text', '', 'jam', { where: { room: 'x' }, offset, limit })
    const before = await page(0)
    await create(app, { A: { room: 'y', text: 'jam jam secret' } })
    const pages = [await page(0), await page(2), await page(998)]
    expect(pages.map(hits => `${hits.map(({ key }) => key)} of ${hits.total}`)).toEqual([
      'a,b of 3',
      'c of 3',
      ' of 3',
    ])
    expect(pages[0]).toEqual(before)
    for (const offset of [999, -1, 0.5]) await expect(page(offset)).rejects.toThrow(RangeError)
  }))

test.each([1, 20])(
  'a hit that leaves its room after the ranking is neither returned nor counted: limit %i',
  limit =>
    play([Post], async ({ apps: [app, other] }) => {
      const { searches } = app.wiring
      await create(app, { a: { room: 'x' }, b: { room: 'x' } })
      const rank = searches.rank.bind(searches)
      const outside = AsyncLocalStorage.snapshot()
      vi.spyOn(searches, 'rank').mockImplementation(async (...args) => {
        // Every ranking is outdated, so a further pass of the query cannot hide a missing check.
        await outside(() => other.get(Post, 'a').update({ room: 'x' }))
        return rank(...args).finally(() => outside(() => other.get(Post, 'a').update({ room: 'y' })))
      })
      const hits = await app.search(Post, 'text', '', 'jam', { where: { room: 'x' }, limit })
      expect([hits, hits.total]).toMatchObject([[{ key: 'b' }], 1])
    }),
)

test('a reload changes the filters and the stems', () =>
  deploy({ actors: [] }, async ({ connect }) => {
    const app = connect({ actors: [Post] })
    await create(app, { a: { room: 'x', tags: ['y'] }, b: { room: 'y', tags: ['x'] } })
    expect(await found(app, { room: 'x' }, 'jams')).toBe('a')
    app.wiring.define([postWith({ fields: { text: 1 }, filters: ['tags', 'room'] })])
    expect([await found(app, { room: 'x' }), await found(app, {}, 'jams')]).toEqual(['a', ''])
    app.wiring.define([postWith({ text: 1 })])
    await expect(found(app, { room: 'x' })).rejects.toThrow('search: where')
  }))

test.each([
  [() => JSON.parse('{'), SyntaxError],
  [() => undefined, 'stem is undefined'],
  [async () => 'jam', '(a Promise)'],
])('a stem that fails for a word fails only the queries with that word: %#', (fail, error) => {
  const stem = (word: string) => (word === 'poison' ? fail() : english(word))
  return play([Post], async ({ apps: [app] }) => {
    app.wiring.define([postWith({ fields: { text: 1 }, stem })])
    await create(app, { a: { text: 'poison jams' } })
    expect(await found(app, {}, 'jammed')).toBe('a')
    await create(app, { b: { text: 'poison jams' } })
    expect(await found(app, {}, 'jammed pois')).toBe('ab')
    await expect(found(app, {}, 'poison')).rejects.toThrow(error)
  })
})

test('a live search follows a change of only a filter, also beyond its page', () => {
  const mine = query({
    async run(db) {
      const hits = await db.search(Post, 'text', '', 'jam', { where: { room: ['x'] }, limit: 1 })
      return `${hits.map(({ key }) => key)} of ${hits.total}`
    },
  })
  return playLive(
    { mine },
    async ({ apps: [app], connect }) => {
      await create(app, { a: { room: 'y' }, b: { room: 'x' }, c: { room: 'y' } })
      const live = observe(connect(3)[0].mine)
      const moves = [
        ['b', 'x', 'b of 1'],
        ['c', 'x', 'b of 2'],
        ['a', 'x', 'a of 3'],
        ['c', 'y', 'a of 2'],
        ['a', 'y', 'b of 1'],
      ] as const
      for (const [key, room, expected] of moves) {
        await app.get(Post, key).update({ room })
        await sleep(2_000)
        expect(live.data()).toBe(expected)
      }
    },
    { actors: [Lot, Post] },
  )
})
