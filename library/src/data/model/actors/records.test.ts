import { DefiniteError } from '@synod/cluster/client/errors.ts'
import { expect, expectTypeOf, onTestFinished, test, vi } from 'vitest'
import { z } from 'zod'
import { play } from '../../../app.fixture.ts'
import { collection } from '../../collections/model/collection.ts'
import { callMethod } from '../../inspection/call.ts'
import { unique } from '../indexes/markers.ts'
import { uniqueEntriesAddedBy } from '../indexes/uniqueness.ts'
import { counter, OutOfBounds } from './counter.ts'
import { type Actor, actor, type Context } from './definition.ts'
import { Draft } from './draft.ts'
import { RecordExists, RecordNotFound } from './records.ts'
import { Invalid } from './schema.ts'

const User = actor({
  type: 'users',
  state: () => ({ name: '', age: 0, bio: undefined as string | undefined }),
  index: { name: user => user.name },
})

test('[AP210] only an actor without `on` has the methods of a record', async () => {
  const Closed = actor({ type: 'closed', state: () => ({ n: 0 }), on: {} })
  await play([User, Closed], async ({ apps: [app] }) => {
    const user = app.get(User, 'a')
    expect(Object.keys(user)).toEqual(['get', 'create', 'update', 'delete'])
    expect(app.get(Closed, 'a')).toEqual({})
    type State = { name: string; age: number; bio: string | undefined }
    expectTypeOf(user.get).returns.resolves.toEqualTypeOf<State | undefined>()
    expectTypeOf(user.update).returns.resolves.toEqualTypeOf<State>()
    expectTypeOf(user.delete).toEqualTypeOf<() => Promise<boolean>>()
    expectTypeOf(app.get(Closed, 'a')).not.toHaveProperty('create')
    expectTypeOf(user).not.toHaveProperty('other')

    const call = (method: string, args?: { name: string }) =>
      callMethod(app, User as Actor, { type: 'users', key: 'a', method, args }, undefined)
    expect((await call('create', { name: 'Ann' })).result).toEqual({ name: 'Ann', age: 0 })
    await expect(call('create')).rejects.toMatchObject({ status: 409 })
    expect((await call('delete')).result).toBe(true)
  })
})

test('[AP211] a record exists from create until delete, even in the initial state or without fields', async () => {
  const Link = actor({ type: 'links', state: () => ({}) })
  await play([User, Link], async ({ apps: [app, other] }) => {
    const user = app.get(User, 'a')
    expect([await user.get(), await user.delete()]).toEqual([undefined, false])
    await expect(user.update({ age: 1 })).rejects.toThrow(RecordNotFound)
    await other.get(User, 'a').create()
    await expect(user.create({ age: 1 })).rejects.toThrow(RecordExists)
    await expect(user.create()).rejects.toThrow(DefiniteError)
    expect(await user.update({ age: 1 })).toEqual({ name: '', age: 1 })
    await user.update({ age: 0 })
    expect(await other.find(User, 'name', '')).toEqual([{ key: 'a', state: { name: '', age: 0 } }])
    expect([await other.get(User, 'a').delete(), await user.get()]).toEqual([true, undefined])

    await app.get(Link, 'a').create()
    expect(await other.get(Link, 'a').get()).toEqual({})
    await app.transaction(async tx => {
      await tx.get(Link, 'a').delete()
      await tx.get(Link, 'a').create()
    })
    expect(await other.count(Link)).toBe(1)
  })
})

test('[AP211] one of several concurrent calls creates a record, and one deletes it', async () => {
  await play([User], async ({ apps }) => {
    const results = await Promise.allSettled(apps.map((app, age) => app.get(User, 'a').create({ age })))
    const created = results.flatMap(result => (result.status === 'fulfilled' ? [result.value] : []))
    expect(created).toEqual([await apps[0].get(User, 'a').get()])
    const deleted = await Promise.all(apps.map(app => app.get(User, 'a').delete()))
    expect(deleted.sort()).toEqual([false, false, true])
  })
})

test('[AP212] create and update reject unknown fields, and ignore undefined ones', async () => {
  await play([User], async ({ apps: [app] }) => {
    const user = app.get(User, 'a')
    // @ts-expect-error: the state has no such field.
    await expect(user.create({ nme: 'Ann' })).rejects.toThrow(/has no field "nme".*name/)
    expect(await user.get()).toBeUndefined()
    await user.create({ name: 'Ann', age: undefined })
    for (const body of ['{"age":1,"__proto__":{"x":1}}', '{"constructor":1}', '[]', 'null', '"a"'])
      await expect(user.update(JSON.parse(body))).rejects.toThrow(Invalid)
    expect(await user.update({ name: undefined, bio: 'hi' })).toEqual({ name: 'Ann', age: 0, bio: 'hi' })
  })
})

test('[AP212] the schema validates a record, and can declare further fields', async () => {
  const shape = { name: z.string().min(1), phone: z.string().optional() }
  const state = (): { name: string; phone?: string } => ({ name: '' })
  const Contact = actor({ type: 'contacts', state, schema: { state: z.object(shape) } })
  const Loose = actor({ type: 'loose', state, schema: { state: z.looseObject(shape) } })
  await play([Contact, Loose], async ({ apps: [app] }) => {
    const contact = app.get(Contact, 'a')
    await expect(contact.create()).rejects.toThrow(Invalid)
    await contact.create({ name: 'Ann' })
    await expect(contact.update({ isAdmin: true } as never)).rejects.toThrow('has no field "isAdmin"')
    await expect(contact.update({ phone: 1 as never })).rejects.toThrow(Invalid)
    expect(await contact.update({ phone: '1' })).toEqual({ name: 'Ann', phone: '1' })
    const forged = JSON.parse('{"name":"Ann","__proto__":{}}')
    await expect(app.get(Loose, 'a').create(forged)).rejects.toThrow('has no field "__proto__"')
  })
})

test('[AP212] a record sets its counters and replaces its collections', async () => {
  const Post = actor({
    type: 'posts',
    state: () => ({ title: '', likes: counter(1, { max: 9 }), notes: collection<string>() }),
  })
  await play([Post], async ({ apps }) => {
    const post = apps[0].get(Post, 'a')
    expect(await post.create({ likes: 3, notes: ['a', 'b'] })).toEqual({ title: '', likes: 3, notes: 2 })
    await Promise.all(apps.map(app => app.get(Post, 'a').update({ likes: 4 })))
    await expect(post.update({ likes: 10 })).rejects.toThrow(OutOfBounds)
    await expect(post.update({ likes: 0.5 })).rejects.toThrow('needs an integer')
    await expect(post.update({ notes: 2 as never })).rejects.toThrow('needs an array')
    await post.update({ notes: ['c'] })
    expect(await post.get()).toEqual({ title: '', likes: 4, notes: 1 })
    expect(await post.delete()).toBe(true)
    expect(await post.create()).toEqual({ title: '', likes: 1, notes: 0 })
    expectTypeOf(post.create).returns.resolves.toEqualTypeOf<{
      title: string
      likes: number
      notes: number
    }>()
  })
})

test('[AP213] get needs no draft, gives each caller a copy, and keeps its place among the calls', async () => {
  const Post = actor({
    type: 'posts',
    state: () => ({ at: new Date(0), tags: ['a'], views: counter(3) }),
  })
  const drafts = vi.spyOn(Draft.prototype, 'run')
  onTestFinished(() => drafts.mockRestore())
  await play([Post], async ({ apps: [app, other] }) => {
    const post = app.get(Post, 'a')
    expect(await post.get()).toBeUndefined()
    const created = await other.get(Post, 'a').create({ at: new Date(5), views: 4 })
    const [one, two] = await Promise.all([post.get(), post.get()])
    expect([one, two]).toEqual([created, created])
    expect(one?.at).not.toBe(two?.at)
    expect(drafts).toHaveBeenCalledTimes(1)
    const results = await Promise.all([
      post.get(),
      post.update({ tags: [] }),
      post.get(),
      post.delete(),
      post.get(),
    ])
    expect(results).toMatchObject([{ tags: ['a'] }, { tags: [] }, { tags: [] }, true, undefined])
  })
})

test('[AP213] get fires a due timer first, and a method that changes nothing computes no entries', async () => {
  let evaluations = 0
  const Timed = actor({
    type: 'timed',
    state: () => ({ n: 0 }),
    timers: { tick: state => void state.n++ },
    index: { n: unique(({ n }) => n + 0 * evaluations++) },
  })
  const now = () => ({ earliestMs: 10, latestMs: 10, wallMs: 10 })
  const idle = new Draft(Timed, 'a', { row: { state: { n: 0 } }, version: 1 }, { now }).fireTimers()
  idle.run({ name: 'update', args: { n: 0 } })
  expect([uniqueEntriesAddedBy(idle), evaluations]).toEqual([[], 0])
  const Starter = actor({
    ...Timed.definition,
    on: { start: (_state: object, _args: never, { timer }: Context) => timer('tick', 0) },
  } as never) as Actor<{ start: () => void }>
  await play(
    [Starter],
    async ({ apps: [starter, app] }) => {
      await starter.get(Starter, 'a').start()
      expect(await app.get(Timed, 'a').get()).toEqual({ n: 1 })
    },
    [Timed],
  )
})

test('[AP213] get and a later method keep the order of the fields', async () => {
  const Board = actor({
    type: 'boards',
    state: () => ({ columns: { todo: 1, done: 2 }, title: '', log: collection<number>(), views: counter() }),
  })
  await play([Board], async ({ apps: [app] }) => {
    await app.get(Board, 'a').create()
    const updated = await app.transaction(async tx => {
      await tx.get(Board, 'a').update({ columns: { done: 2, todo: 1 } })
      return tx.get(Board, 'a').update({ title: 'x' })
    })
    expect(Object.keys(updated.columns)).toEqual(['done', 'todo'])
    expect(JSON.stringify(await app.get(Board, 'a').get())).toBe(JSON.stringify(updated))
  })
})
