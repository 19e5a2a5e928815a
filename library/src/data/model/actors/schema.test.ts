import { expect, test } from 'vitest'
import { z } from 'zod'
import { next, play } from '../../../app.fixture.ts'
import { actor } from './definition.ts'
import { Invalid } from './schema.ts'

interface User {
  visits: number
  email?: string
}

const users = (initial: User, more: object = {}) =>
  actor({
    type: 'users',
    alwaysStore: true,
    state: () => initial,
    index: { visits: ({ visits }) => visits },
    timers: { visit: user => void user.visits++ },
    on: {
      get: user => user,
      update: (user, fields: Partial<User>) => void Object.assign(user, fields),
      visitSoon: (_user, _, { timer }) => timer('visit', 0),
      remove: (_user, _, { deleteActor }) => deleteActor(),
    },
    ...more,
  })

const schema = { state: z.object({ visits: z.int().max(2), email: z.email() }) }
const withEmail = { visits: 0, email: '' }

test.each([
  ['a new field', { visits: 0 }, {}],
  [
    'a migration',
    { visits: 0 },
    { migrations: { 2: { from: [], to: ['email'], run: () => ({ email: '' }) } } },
  ],
  ['a stricter schema', withEmail, {}],
])('[AP100, AP101] %s does not lock an actor that fails the schema', (_, initial, more) => {
  const [Old, New] = [users(initial), users(withEmail, { schema, ...more })]
  return play(
    [Old],
    async ({ apps: [old, app] }) => {
      for (const key of 'abc') await old.get(Old, key).update({ visits: 1 })
      const [ann, state] = [app.get(New, 'a'), { visits: 1, email: '' }]
      expect([
        await ann.get(),
        await app.transaction(async tx => (await tx.take(New, 'visits', 1))?.get()),
        (await app.read(New, 'a')).state,
        (await app.list(New, ''))[0]?.state,
        (await app.find(New, 'visits', 1))[0]?.state,
        (await next(app.watch(New, 'a'))).actors[0]?.state,
      ]).toEqual(Array(6).fill(state))
      await expect(ann.update({ visits: 2 })).rejects.toThrow(Invalid)
      await expect(app.get(New, 'new').update({ email: '' })).rejects.toThrow(Invalid)
      await app.transaction(tx => tx.get(New, 'b').update({ email: 'b@example.org' }))
      await app.get(New, 'c').remove()
      expect((await app.list(New, '')).map(({ state }) => state.email)).toEqual(['', 'b@example.org'])
      await old.wiring.end()
      await ann.visitSoon()
      expect((await ann.get()).visits).toBe(2)
      await ann.visitSoon()
      await expect(ann.get()).rejects.toThrow('visits')
    },
    [New],
  )
})

test('[AP100, AP101] invalid fields can be repaired one by one, and a timer can move an invalid element', () => {
  const contacts = (more: object) =>
    actor({
      type: 'contacts',
      state: () => ({ email: '', queue: [] as string[] }),
      timers: { pop: ({ queue }) => void queue.shift() },
      on: {
        update: (contact, fields: object) => Object.assign(contact, fields),
        popSoon: (_contact, _, { timer }) => timer('pop', 0),
      },
      ...more,
    })
  const state = z.object({ email: z.email(), queue: z.array(z.email()) })
  const [Old, New, email] = [contacts({}), contacts({ schema: { state } }), 'a@example.org']
  return play(
    [Old],
    async ({ apps: [old, app] }) => {
      await old.get(Old, 'a').update({ queue: [email, 'bad'] })
      await old.wiring.end()
      const ann = app.get(New, 'a')
      await expect(ann.update({ email, queue: [email, 'worse'] })).rejects.toThrow(Invalid)
      await ann.update({ email })
      await ann.popSoon()
      expect(await ann.update({})).toEqual({ email, queue: ['bad'] })
      await expect(ann.update({ email: 'bad', queue: [] })).rejects.toThrow(Invalid)
      expect(await ann.update({ queue: [] })).toEqual({ email, queue: [] })
    },
    [New],
  )
})
