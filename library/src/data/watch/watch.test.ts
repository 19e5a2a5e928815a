import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { describe, expect, test } from 'vitest'
import { type Cluster, next, play, Shelf } from '../../app.fixture.ts'
import { actor } from '../model/actors/definition.ts'
import { NewerState } from '../model/actors/row.ts'
import type { Follower } from '../replica/change-stream.ts'
import type { Update } from './update.ts'

describe('a subscription', () => {
  test('[AP30] tells each transaction at once, in order, and goes on in another process', () =>
    play([Shelf], async ({ apps: [one, other, third] }) => {
      for (const by of ['x', 'y']) await one.get(Shelf, 'a/1').take({ by })
      const updates = other.watch(Shelf, 'a/')
      await next(updates, ({ actors }) => actors[0]?.state.sold.length === 2)
      await one.transaction(async tx => {
        await tx.get(Shelf, 'a/2').take({ by: 'tx' })
        await tx.get(Shelf, 'a/3').take({ by: 'tx' })
        await tx.get(Shelf, 'b/1').take({ by: 'tx' })
      })
      const { actors, isSnapshot, point } = await next(updates)
      expect([actors.map(({ key }) => key), isSnapshot]).toEqual([['a/2', 'a/3'], false])
      const rest = third.watch(Shelf, 'a/', { after: point })
      await one.get(Shelf, 'a/1').take({ by: 'z' })
      expect(await next(rest)).toMatchObject({
        isSnapshot: false,
        actors: [{ key: 'a/1', state: { sold: ['x', 'y', 'z'] } }],
      })
    }))

  test('[AP31] from a point of other data, as before a copy was put back, begins with all present states', () =>
    play([Shelf], async ({ apps: [app, other] }) => {
      await other.get(Shelf, 'a').take({ by: 'x' })
      const updates = app.watch(Shelf, '', { after: 1_000_000 })
      expect(await next(updates)).toMatchObject({ isSnapshot: true, actors: [{ key: 'a' }] })
      await other.get(Shelf, 'b').take({ by: 'x' })
      expect(await next(updates)).toMatchObject({ isSnapshot: false, actors: [{ key: 'b' }] })
    }))

  test('[AP30] ends with its signal, also while it waits', () =>
    play([Shelf], async ({ apps: [app] }) => {
      const page = new AbortController()
      const updates = app.watch(Shelf, '', { signal: page.signal })
      await next(updates)
      const waiting = updates.next()
      page.abort()
      expect(await waiting).toEqual({ done: true, value: undefined })
      expect(await app.watch(Shelf, '', { signal: page.signal }).next()).toMatchObject({ done: true })
    }))

  test('[AP30] goes on from a cursor as from a point, also in another process', () =>
    play([Shelf], async ({ apps: [one, other, third] }) => {
      await one.get(Shelf, 'a/1').take({ by: 'x' })
      const { cursor, point } = await next(one.watch(Shelf, ''), ({ actors }) => actors.length === 1)
      await one.get(Shelf, 'a/2').take({ by: 'x' })
      for (const app of [one, other, third]) {
        for (const after of [cursor, point]) {
          const updates = app.watch(Shelf, '', { after })
          expect(await next(updates)).toMatchObject({ isSnapshot: false, actors: [{ key: 'a/2' }] })
        }
      }
      expect(new Headers({ 'Last-Event-ID': cursor }).get('Last-Event-ID')).toBe(cursor)
    }))

  test('[AP31] from anything that is no place begins with all present states', () =>
    play([Shelf], async ({ apps: [app] }) => {
      await app.get(Shelf, 'a').take({ by: 'x' })
      await app.get(Shelf, 'b').take({ by: 'x' })
      const { cursor, point } = await next(app.watch(Shelf, ''))
      const digest = Number.parseInt(cursor.slice(-8), 16)
      const wrong = [
        ...[Number.NaN, Number.POSITIVE_INFINITY, -1, 0.5, point + 1_000, 2 ** 60, null, {}, [point], true],
        ...[
          '',
          'NaN',
          '1',
          `${point}`,
          'message-7',
          '\u{1F600}',
          cursor.slice(0, -1),
          `${cursor}0`,
          cursor.slice(1),
        ],
        // Of other data.
        cursor.slice(0, -8) + (digest ^ 1).toString(16).padStart(8, '0'),
        cursor.replace(/:\d+:/, ':1000000:'),
      ]
      for (const after of wrong) {
        const first = await next(app.watch(Shelf, '', { after: after as string }))
        expect([after, first.isSnapshot, first.actors.length]).toEqual([after, true, 2])
      }
    }))

  test('[AP32] to one actor begins with its first state, and does not tell others', () =>
    play([Shelf], async ({ apps: [app] }) => {
      const updates = app.watch(Shelf, 'a')
      expect(await next(updates)).toMatchObject({
        actors: [{ key: 'a', state: { left: 3 } }],
        isSnapshot: true,
      })
      for (const key of ['ab', 'a/b', 'a']) await app.get(Shelf, key).take({ by: key })
      expect(await next(updates)).toMatchObject({ actors: [{ key: 'a', state: { sold: ['a'] } }] })
    }))

  test('[AP31] from a forgotten point begins with all present states, also if there are none', () =>
    play([Shelf], async ({ apps: [app] }) => {
      await app.get(Shelf, 'a').take({ by: 'x' })
      const forgotten = { after: -1 }
      expect(await next(app.watch(Shelf, '', forgotten))).toMatchObject({
        actors: [{ key: 'a' }],
        isSnapshot: true,
      })
      await app.get(Shelf, 'a').putBack()
      expect(await next(app.watch(Shelf, '', forgotten))).toMatchObject({ actors: [], isSnapshot: true })
    }))
})

describe('a subscription that is dropped leaves nothing behind', () => {
  /** A test with an application whose change stream counts its additional followers. */
  const counting = (run: (app: Cluster['apps'][0], followers: Set<Follower>) => Promise<void>) => () =>
    play([Shelf], async ({ apps: [app] }) => {
      await app.get(Shelf, 'a').take({ by: 'x' })
      const { changeStream } = app.wiring.groups.all[0]
      const follow = changeStream.follow.bind(changeStream)
      const followers = new Set<Follower>()
      changeStream.follow = follower => {
        const stop = follow(follower)
        followers.add(follower)
        return () => followers.delete(follower) && stop()
      }
      await run(app, followers)
    })
  const ended = { done: true, value: undefined }

  test(
    '[AP34] by `return` and `throw`, before, while and after it waits',
    counting(async (app, followers) => {
      const error = new Error('no more')
      const ways = [
        (updates: AsyncGenerator) => updates.return(undefined),
        (updates: AsyncGenerator) => expect(updates.throw(error)).rejects.toBe(error),
      ]
      for (const end of ways) {
        for (const reads of [0, 1, 2, 3]) {
          const updates = app.watch(Shelf, '')
          const asked = Array.from({ length: reads }, () => updates.next())
          await asked[0]
          await end(updates)
          expect(await Promise.all(asked.slice(1))).toEqual(asked.slice(1).map(() => ended))
          expect([await updates.next(), followers.size]).toEqual([ended, 0])
        }
      }
    }),
  )

  test(
    '[AP34] by a signal, also if nobody reads on',
    counting(async (app, followers) => {
      for (const reads of [0, 1, 2]) {
        const page = new AbortController()
        const updates = app.watch(Shelf, '', { signal: page.signal })
        const asked = Array.from({ length: reads }, () => updates.next())
        await asked[0]
        page.abort()
        expect([await asked[1], followers.size]).toEqual([reads < 2 ? undefined : ended, 0])
      }
    }),
  )

  test(
    '[AP34] by a `break`, or by a reader that is collected after its first update',
    counting(async (app, followers) => {
      const updates = app.watch(Shelf, '')
      for await (const _ of updates) break
      expect(followers.size).toBe(0)
      setFlagsFromString('--expose-gc')
      const collect = runInNewContext('gc') as () => void
      await Promise.all(Array.from({ length: 20 }, () => app.watch(Shelf, '').next()))
      expect(followers.size).toBeGreaterThan(0)
      // Each call lets the event loop run the finalizers.
      while (followers.size > 0)
        await app
          .get(Shelf, 'a')
          .look()
          .then(() => collect())
    }),
  )

  test('[AP34] and calls at once get what waits, in order, as from any generator', () =>
    play([Shelf], async ({ apps: [app] }) => {
      const updates = app.watch(Shelf, 'a')
      await next(updates)
      const [first, second, last] = [updates.next(), updates.next(), updates.next()]
      for (const by of ['x', 'y']) await app.get(Shelf, 'a').take({ by })
      const end = updates.return()
      const sold = [await first, await second].map(({ value }) => (value as Update<object>).actors[0]?.state)
      expect(sold).toMatchObject([{ sold: ['x'] }, { sold: ['x', 'y'] }])
      expect([await last, await end]).toEqual([ended, ended])
      expect(Object.prototype.toString.call(updates)).toBe('[object AsyncGenerator]')
    }))
})

test('[AP39] an actor that cannot be read is named, and hides no other', () => {
  const Old = actor({
    type: 'users',
    state: () => ({ name: '' }),
    on: {
      rename(user, { to }: { to: string }) {
        user.name = to
      },
    },
  })
  const New = actor({
    type: 'users',
    version: 2,
    state: () => ({ names: [] as string[] }),
    migrations: { 2: { from: ['name'], to: ['names'], run: ({ name }) => ({ names: [name] }) } },
    on: {
      add(user, { name }: { name: string }) {
        user.names.push(name)
      },
    },
  })
  const program = async ({ apps: [old, newer] }: Cluster) => {
    for (const key of ['a/1', 'a/2', 'a/3']) await old.get(Old, key).rename({ to: key })
    const updates = old.watch(Old, 'a/', { allowIncomplete: true })
    await next(updates)
    await newer.get(New, 'a/2').add({ name: 'May' })
    const unreadable = [{ key: 'a/2', reason: expect.stringContaining('update it') }]
    expect(await next(updates)).toMatchObject({ actors: [], unreadable, isSnapshot: false })
    const others = [{ key: 'a/1' }, { key: 'a/3' }]
    for (const keys of ['a/', '']) {
      expect(await next(old.watch(Old, keys, { allowIncomplete: true }))).toMatchObject({
        actors: others,
        unreadable,
        isSnapshot: true,
      })
      const listed = await old.list(Old, keys, { allowIncomplete: true })
      expect([[...listed], listed.unreadable]).toMatchObject([others, unreadable])
      const page = await old.list(Old, keys, { after: 'a/1', limit: 1, allowIncomplete: true })
      expect([[...page], page.unreadable]).toMatchObject([[{ key: 'a/3' }], unreadable])
    }
    await expect(old.watch(Old, 'a/2').next()).rejects.toThrow(NewerState)
  }
  return play([Old], program, [New])
})
