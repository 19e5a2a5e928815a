/** [AP4] Whatever a method, a caller, a schema or a reader holds belongs to it alone. */
import { describe, expect, test, vi } from 'vitest'
import { next, play } from '../../../app.fixture.ts'
import { counter } from './counter.ts'
import { actor } from './definition.ts'
import { Draft } from './draft.ts'
import type { Schema } from './schema.ts'

interface Line {
  name: string
  count: number
}

const Cart = actor({
  type: 'carts',
  state: () => ({ lines: [] as Line[] }),
  on: {
    /** Empties its argument. */
    fill(cart, { lines }: { lines: Line[] }) {
      while (lines.length > 0) cart.lines.push(lines.shift() as Line)
    },
    twice: (cart, line: Line) => void cart.lines.push(line, line),
    countFirst(cart) {
      if (cart.lines[0] !== undefined) cart.lines[0].count += 1
    },
    look: cart => cart,
  },
})

describe('arguments', () => {
  test('[AP4] are the same whenever a method runs again', () =>
    play([Cart], async ({ apps }) => {
      const calls = Array.from({ length: 60 }, (_, at) => {
        const lines = [{ name: `${at}`, count: 1 }]
        return apps[(at % 3) as 0].get(Cart, 'a').fill({ lines })
      })
      await Promise.all(calls)
      expect((await apps[0].get(Cart, 'a').look()).lines).toHaveLength(60)
    }))

  test('[AP4] are those of the moment of the call, and the caller keeps its own', () =>
    play([Cart], async ({ apps: [app] }) => {
      const line = { name: 'tea', count: 1 }
      const lines = [line]
      const ends = [
        app.get(Cart, 'a').fill({ lines }),
        app.transaction(tx => tx.get(Cart, 'b').fill({ lines })),
      ]
      line.count = 9
      await ends[0]
      lines.push({ name: 'milk', count: 1 })
      await ends[1]
      expect(lines).toHaveLength(2)
      expect(await app.get(Cart, 'a').look()).toEqual({ lines: [{ name: 'tea', count: 1 }] })
    }))

  test('[AP4] of a method are not part of the state that later calls of the same commit change', () =>
    play([Cart], async ({ apps: [app] }) => {
      const cart = app.get(Cart, 'a')
      await Promise.all([
        cart.look(),
        cart.twice({ name: 'tea', count: 1 }),
        cart.countFirst(),
        cart.countFirst(),
      ])
      expect((await cart.look()).lines.map(({ count }) => count)).toEqual([3, 1])
    }))
})

test('[AP4] a first state may be a constant, also with a counter', () => {
  const first = { lines: [{ name: 'bag', count: 1 }], points: counter(5) }
  const Club = actor({
    type: 'clubs',
    state: () => first,
    on: {
      earn(club) {
        if (club.lines[0] !== undefined) club.lines[0].count += 1
        club.points.add(1)
        return club
      },
    },
  })
  return play([Club], async ({ apps: [app] }) => {
    const answers = await Promise.all(['a', 'b'].map(key => app.get(Club, key).earn()))
    expect(answers).toEqual([2, 2].map(count => ({ lines: [{ name: 'bag', count }], points: 6 })))
    const told = await next(app.watch(Club, 'c'))
    told.actors[0]?.state.lines.pop()
    expect(first.lines).toEqual([{ name: 'bag', count: 1 }])
  })
})

test('[AP4] a state that a method keeps is not the one of later calls', () => {
  const kept: { names: string[] }[] = []
  const List = actor({
    type: 'lists',
    state: () => ({ names: [] as string[] }),
    on: {
      add(list, name: string) {
        for (const { names } of kept) names.push('from outside')
        kept.push(list)
        list.names.push(name)
        return list.names
      },
    },
  })
  return play([List], async ({ apps: [app] }) => {
    const answers = await app.transaction(async tx => [
      await tx.get(List, 'a').add('x'),
      await tx.get(List, 'a').add('y'),
    ])
    expect(answers).toEqual([['x'], ['x', 'y']])
  })
})

test('[AP4] a schema gets copies, and what it returns may be a constant', () => {
  const noTags = { tags: [] as string[] }
  const seen: { tags: string[] }[] = []
  const schemaOf = (validate: (value: unknown) => unknown): Schema => ({
    '~standard': { validate: value => ({ value: validate(value) }) },
  })
  const Post = actor({
    type: 'posts',
    state: () => ({ tags: [] as string[] }),
    schema: {
      state: schemaOf(value => seen.push(value as { tags: string[] })),
      args: { tag: schemaOf(() => noTags) },
    },
    on: {
      tag(post, { tags }: { tags: string[] }) {
        tags.push('new')
        post.tags = tags
        for (const { tags: others } of seen) if (Array.isArray(others)) others.push('from a schema')
      },
      look: post => post,
    },
  })
  return play([Post], async ({ apps: [app] }) => {
    for (const key of ['a', 'a', 'b']) await app.get(Post, key).tag({ tags: ['x'] })
    expect(await app.get(Post, 'a').look()).toEqual({ tags: ['new'] })
    expect(noTags).toEqual({ tags: [] })
  })
})

test('[AP4] readers get migrated states of their own', () => {
  const on = {
    look: (user: object) => user,
    rename: (user: { name: string }, name: string) => void Object.assign(user, { name }),
  }
  const Old = actor({ type: 'users', state: () => ({ name: '' }), on })
  const noRoles = ['guest']
  const New = actor({
    type: 'users',
    version: 2,
    state: () => ({ name: '', roles: noRoles }),
    migrations: { 2: { from: [], to: ['roles'], run: () => ({ roles: noRoles }) } },
    on,
  })
  return play(
    [Old],
    async ({ apps: [old, newer] }) => {
      await old.get(Old, 'ann').rename('Ann')
      const [listed] = await newer.list(New, '')
      listed?.state.roles.push('admin')
      const updates = newer.watch(New, 'ann')
      const told = await next(updates, ({ actors }) => actors[0]?.state.name === 'Ann')
      expect(told.actors[0]?.state.roles).toEqual(['guest'])
    },
    [New],
  )
})

test('[AP4, AP7] answers have the numbers of counters, and no functions', () => {
  const Show = actor({
    type: 'shows',
    state: () => ({ title: 'Abba', left: counter(5) }),
    on: {
      parts: show => ({ left: show.left, both: [{ left: show.left }], show }),
      sellLater: show => ({ sell: () => show.left.add(-1) }),
    },
  })
  return play([Show], async ({ apps: [app] }) => {
    const show = app.get(Show, 'a')
    expect(await show.parts()).toEqual({ left: 5, both: [{ left: 5 }], show: { title: 'Abba', left: 5 } })
    await expect(show.sellLater()).rejects.toThrow('could not be cloned')
  })
})

test('[AP22] a timer that fires may cancel another one that is due, too', () => {
  const Lamp = actor({
    type: 'lamps',
    state: () => ({ log: [] as string[] }),
    timers: {
      on: (lamp, { cancelTimer }) => {
        lamp.log.push('on')
        cancelTimer('off')
      },
      off: lamp => void lamp.log.push('off'),
    },
    on: {
      both(_, _args, { timer }) {
        timer('on', 0)
        timer('off', 0)
      },
      look: lamp => lamp.log,
    },
  })
  return play([Lamp], async ({ apps: [app] }) => {
    await app.get(Lamp, 'a').both()
    expect(await app.get(Lamp, 'a').look()).toEqual(['on'])
  })
})

test('a write reads a stored field once each to check, copy and compare it, and needs no initial state', () => {
  const [state, read] = [vi.fn(() => ({ count: 0 })), vi.fn(() => 1)]
  const Tally = actor({ type: 'tallies', alwaysStore: true, state, on: { add: tally => ++tally.count } })
  const row = { state: Object.defineProperty({}, 'count', { enumerable: true, get: read }) }
  const write = () => {
    const draft = new Draft(
      Tally,
      'a',
      { row, version: 1 },
      { now: () => ({ earliestMs: 0, latestMs: 0, wallMs: 0 }) },
    )
    draft.run({ name: 'add', args: undefined })
    return [draft.isChanged, draft.operations().length, draft.storedAs(2).row]
  }
  write()
  for (const spy of [state, read]) spy.mockClear()
  expect(write()).toEqual([true, 1, { state: { count: 2 } }])
  expect([state.mock.calls.length, read.mock.calls.length]).toEqual([0, 3])
})
