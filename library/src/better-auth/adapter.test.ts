import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { type BetterAuthOptions, betterAuth, type Where } from 'better-auth'
import type { DBTransactionAdapter } from 'better-auth/adapters'
import { describe, expect, test, vi } from 'vitest'
import { deploy } from '../data/queries/deployments.fixture.ts'
import {
  type Application,
  actor,
  IndefiniteError,
  RecordExists,
  simulate,
  UniqueViolation,
} from '../index.ts'
import { authActors, synodAdapter, TransactionConflict } from './index.ts'
import { maxLockWaitMs } from './locks.ts'
import { Tombstone } from './rows.ts'
import { maxWrites } from './storage.ts'

const hourMs = 3_600_000
const options = {
  baseURL: 'http://127.0.0.1',
  logger: { disabled: true },
  emailAndPassword: {
    enabled: true,
    // A simulation does not wait for scrypt.
    password: { hash: async text => text, verify: async ({ hash, password }) => hash === password },
  },
  user: {
    modelName: 'people',
    fields: { email: 'address' },
    additionalFields: { handle: { type: 'string', unique: true, required: false } },
  },
  session: { fields: { expiresAt: 'ends' } },
  plugins: [
    {
      id: 'notes',
      schema: {
        note: {
          fields: {
            owner: { type: 'string', references: { model: 'user', field: 'id' } },
            editor: { type: 'string', references: { model: 'user', field: 'id', onDelete: 'set null' } },
            title: { type: 'string' },
            views: { type: 'number' },
          },
          indexes: [{ fields: ['owner', 'title'], unique: true }],
        },
        comment: { fields: { note: { type: 'string', references: { model: 'note', field: 'id' } } } },
      },
    },
  ],
} satisfies BetterAuthOptions
const Audit = actor({ type: 'audits', state: () => ({}) })
const actors = [Audit, ...authActors(options)]
const ann = { name: 'Ann', email: 'ann@example.com', password: 'a long password' }

type Db = DBTransactionAdapter
type Fields = Record<string, unknown>

const adapterOf = (app: Application) => synodAdapter(app)(options)
const authOf = (app: Application, more: BetterAuthOptions = {}) =>
  betterAuth({ ...options, ...more, database: synodAdapter(app) })
const by = (field: string, value: unknown) => [{ field, value } as Where]
const add = (db: Db, model: string, data: Fields) => db.create<Fields>({ model, data, forceAllowId: true })
const get = (db: Db, model: string, id: string) => db.findOne<Fields>({ model, where: by('id', id) })
const takeSeat = (db: Db, id: string) =>
  db.incrementOne({
    model: 'note',
    where: [...by('id', id), { field: 'views', operator: 'lt', value: 1 }],
    increment: { views: 1 },
  })
const cookieOf = ({ headers }: { headers: Headers }) =>
  new Headers({ cookie: headers.getSetCookie()[0]?.split(';')[0] ?? '' })
const alone = (program: (app: Application) => Promise<void>) => simulate({ actors, faults: false }, program)

describe.each<[string, number | undefined, boolean]>([
  ['a member', undefined, false],
  ['a client', undefined, true],
  ['a member with replicas', 3, false],
])('on %s', (_, replicas, isClient) => {
  const run = (program: (app: Application, other: Application) => Promise<void>) =>
    deploy({ actors, replicas }, ({ members, connect }) =>
      program(isClient ? connect({ actors }) : members[0], members[1]),
    )

  test('sign-up, sign-in, validation, a password reset and sign-out scan nothing', () =>
    run(async app => {
      const [list, find] = [vi.spyOn(app, 'list'), vi.spyOn(app, 'find')]
      let token = ''
      const auth = authOf(app, {
        emailAndPassword: {
          ...options.emailAndPassword,
          sendResetPassword: async mail => {
            token = mail.token
          },
        },
      })
      const { user } = await auth.api.signUpEmail({ body: ann })
      await auth.api.requestPasswordReset({ body: ann })
      await auth.api.resetPassword({ body: { token, newPassword: 'another password' } })
      await expect(auth.api.signInEmail({ body: ann })).rejects.toMatchObject({ statusCode: 401 })
      const body = { ...ann, password: 'another password' }
      const headers = cookieOf(await auth.api.signInEmail({ body, returnHeaders: true }))
      expect((await auth.api.getSession({ headers }))?.user.id).toBe(user.id)
      const { internalAdapter } = await auth.$context
      const key = { providerId: 'credential', accountId: user.id }
      expect(await internalAdapter.findAccountByKey(key)).toMatchObject({ userId: user.id })
      await internalAdapter.findVerificationValue('unknown')
      await auth.api.signOut({ headers })
      expect(await auth.api.getSession({ headers })).toBeNull()

      expect(list).not.toHaveBeenCalled()
      expect(new Set(find.mock.calls.map(([{ type }, index]) => `${type} ${index}`))).toEqual(
        new Set([
          'auth.people email',
          'auth.account userId',
          'auth.account providerId+accountId',
          'auth.session token',
          'auth.verification identifier',
          'auth.verification expiresAt',
        ]),
      )
    }))

  test('one of two processes consumes a row, and a guarded increment stops at its limit', () =>
    run(async (app, other) => {
      const dbs = [adapterOf(app), adapterOf(other)] as const
      for (const id of ['a', 'b']) await add(dbs[0], 'note', { id, views: 0 })
      const consumed = await Promise.all(
        dbs.map(db => db.consumeOne({ model: 'note', where: by('id', 'a') })),
      )
      expect(consumed.filter(row => row !== null)).toHaveLength(1)
      const where: Where[] = [...by('id', 'b'), { field: 'views', operator: 'lt', value: 3 }]
      const counted = await Promise.all(
        [...dbs, ...dbs].map(db =>
          db.incrementOne<Fields>({ model: 'note', where, increment: { views: 1 } }),
        ),
      )
      expect(counted.map(row => row?.views).sort()).toEqual([1, 2, 3, undefined])
    }))

  test('a transaction commits although the rows that it has read have changed, and loses no increment', () =>
    run(async (app, other) => {
      const db = adapterOf(app)
      await add(db, 'note', { id: 'a', owner: 'ann', views: 0 })
      const view = { model: 'note', where: by('id', 'a'), increment: { views: 1 } }
      await db.transaction(async tx => {
        expect(await tx.count({ model: 'note', where: by('owner', 'ann') })).toBe(1)
        await tx.incrementOne(view)
        await add(adapterOf(other), 'note', { id: 'theirs', owner: 'ann' })
        await adapterOf(other).transaction(theirs => theirs.incrementOne(view))
      })
      expect(await get(db, 'note', 'a')).toMatchObject({ views: 2 })
    }))

  test('a guard that another process has made false fails the commit, and the callback does not run again', () =>
    run(async (app, other) => {
      const db = adapterOf(app)
      await add(db, 'note', { id: 'a', views: 0 })
      const callback = vi.fn(async (tx: Db) => {
        await add(tx, 'note', { id: 'mine' })
        expect(await takeSeat(tx, 'a')).not.toBeNull()
        await adapterOf(other).transaction(theirs => takeSeat(theirs, 'a'))
      })
      await expect(db.transaction(callback)).rejects.toThrow(TransactionConflict)
      expect(callback).toHaveBeenCalledOnce()
      expect(await db.findMany({ model: 'note' })).toMatchObject([{ id: 'a', views: 1 }])
    }))

  test('a reference to a row that another process deletes meanwhile does not survive', () =>
    run(async (app, other) => {
      const [db, theirs] = [adapterOf(app), adapterOf(other)]
      for (const id of ['ann', 'bob']) await add(db, 'user', { id })
      const late = db.transaction(async tx => {
        await add(tx, 'note', { owner: 'ann' })
        await theirs.delete({ model: 'user', where: by('id', 'ann') })
      })
      await expect(late).rejects.toThrow(
        /owner of a row of auth.note refers to a row of auth.people that has been deleted/,
      )
      await db.transaction(async tx => {
        await tx.delete({ model: 'user', where: by('id', 'bob') })
        await add(theirs, 'note', { id: 'early', owner: 'bob' })
        await add(theirs, 'comment', { note: 'early' })
      })
      expect([await db.count({ model: 'note' }), await db.count({ model: 'comment' })]).toEqual([0, 0])
    }))
})

test('a deleted row can be created again with references, and its tombstone expires', () =>
  alone(async app => {
    const db = adapterOf(app)
    await add(db, 'user', { id: 'ann' })
    await db.transaction(async tx => {
      await tx.delete({ model: 'user', where: by('id', 'ann') })
      await add(tx, 'user', { id: 'ann' })
      await add(tx, 'note', { owner: 'ann' })
    })
    await add(db, 'note', { owner: 'ann' })
    expect([await db.count({ model: 'note' }), await app.count(Tombstone)]).toEqual([2, 1])
    await sleep(1.1 * hourMs)
    expect(await app.count(Tombstone)).toBe(0)
  }))

test('the transactions of one process see the guards and unique values of each other', () =>
  alone(async app => {
    const db = adapterOf(app)
    await add(db, 'note', { id: 'a', views: 0 })
    const thrice = <Result>(callback: (tx: Db) => Promise<Result>) =>
      Promise.all([1, 2, 3].map(() => db.transaction(callback)))
    expect(await thrice(tx => takeSeat(tx, 'a'))).toMatchObject([{ views: 1 }, null, null])
    const added = await thrice(tx => add(tx, 'user', { email: 'a' }).catch((error: unknown) => error))
    expect(added.filter(result => result instanceof UniqueViolation)).toHaveLength(2)
  }))

test('deadlocks delay a transaction by one wait for each lock, however long the queue', () =>
  alone(async app => {
    const db = adapterOf(app)
    for (const id of ['a', 'b']) await add(db, 'note', { id, views: 0 })
    const view = (ids: string[]) =>
      db.transaction(async tx => {
        for (const id of ids)
          await tx.incrementOne({ model: 'note', where: by('id', id), increment: { views: 1 } })
      })
    const startedAt = Date.now()
    await Promise.all(Array.from({ length: 20 }, (_, at) => view(at % 2 ? ['a', 'b'] : ['b', 'a'])))
    expect(Date.now() - startedAt).toBeLessThan(3 * maxLockWaitMs)
    expect(await db.findMany({ model: 'note' })).toMatchObject([{ views: 20 }, { views: 20 }])
  }))

test('unique fields and table indexes hold, except for null, and for values of any length', () =>
  alone(async app => {
    const db = adapterOf(app)
    const long = 'x'.repeat(2_000)
    await add(db, 'user', { id: 'a', email: `${long}a`, handle: 'ann' })
    await add(db, 'user', { id: 'b', email: `${long}b`, handle: null })
    await add(db, 'user', { id: 'c', email: 'c', handle: null })
    await add(db, 'note', { owner: 'a', title: 'one' })
    await add(db, 'note', { owner: 'b', title: 'one' })
    expect(await db.findOne({ model: 'user', where: by('email', `${long}b`) })).toMatchObject({ id: 'b' })
    const rename = { model: 'user', where: by('id', 'b'), update: { handle: 'ann' } }
    const rejectDuplicates = async (target: Db): Promise<void> => {
      await expect(add(target, 'user', { email: `${long}a` })).rejects.toThrow(UniqueViolation)
      await expect(add(target, 'note', { owner: 'a', title: 'one' })).rejects.toThrow(UniqueViolation)
      await expect(target.update(rename)).rejects.toThrow(UniqueViolation)
      await expect(add(target, 'user', { id: 'a' })).rejects.toThrow(RecordExists)
      await expect(target.update({ ...rename, update: { id: 'z' } })).rejects.toThrow('cannot be changed')
    }
    await rejectDuplicates(db)
    await db.transaction(rejectDuplicates)
  }))

test('a scan reads several pages, up to its bound', () =>
  alone(async app => {
    const db = adapterOf(app)
    await Promise.all(Array.from({ length: 450 }, (_, views) => add(db, 'note', { views })))
    const query = { model: 'note', where: [{ field: 'views', operator: 'gte', value: 10 } as const] }
    expect(await db.count(query)).toBe(440)
    const last = await db.findMany({
      ...query,
      sortBy: { field: 'views', direction: 'desc' },
      offset: 1,
      limit: 1,
    })
    expect(last).toMatchObject([{ views: 448 }])
    const bounded = synodAdapter(app, { maxScannedRows: 449 })(options)
    await expect(bounded.deleteMany(query)).rejects.toThrow(/auth.note by views reads more than 449 rows/)
    expect(await bounded.count({ model: 'note' })).toBe(450)
    expect(await bounded.findMany({ ...query, limit: 5 })).toHaveLength(5)
    expect(() => synodAdapter(app, { maxScannedRows: 0 })).toThrow('maxScannedRows is 0')
  }))

test('a value that no row can have matches nothing', () =>
  alone(async app => {
    const db = adapterOf(app)
    await add(db, 'user', { id: 'a', email: 'a' })
    for (const field of ['id', 'email', 'handle', 'name'])
      for (const value of [undefined, {}, ['a'], '', '/', '\ud800', 'x'.repeat(2_000), Number.NaN])
        expect(await db.findOne({ model: 'user', where: by(field, value) })).toBeNull()
  }))

test('a transaction sees its own writes, which others see only after its commit', () =>
  alone(async app => {
    const db = adapterOf(app)
    for (const id of ['kept', 'moved', 'deleted']) await add(db, 'note', { id, owner: 'ann' })
    const owned = async (reader: Db) =>
      (await reader.findMany<Fields>({ model: 'note', where: by('owner', 'ann') })).map(({ id }) => id).sort()
    const ended = await db.transaction(async tx => {
      await add(tx, 'note', { id: 'new', owner: 'ann' })
      await tx.update({ model: 'note', where: by('id', 'moved'), update: { owner: 'bob' } })
      await tx.delete({ model: 'note', where: by('id', 'deleted') })
      expect(await owned(tx)).toEqual(['kept', 'new'])
      expect(await owned(db)).toEqual(['deleted', 'kept', 'moved'])
      // A write outside the ranges that were read causes no conflict.
      await add(db, 'note', { owner: 'dee' })
      return tx
    })
    expect(await owned(db)).toEqual(['kept', 'new'])
    await expect(add(ended, 'note', {})).rejects.toThrow('has ended')
  }))

test('a sign-up that loses a race runs its hook once, sends no mail, and sets no cookie', () =>
  alone(async app => {
    const db = adapterOf(app)
    const sendVerificationEmail = vi.fn(async () => undefined)
    const before = vi.fn(async () => {
      await app.get(Audit, 'hook').create()
      // This is longer than the deadline of a transaction.
      await sleep(60_000)
      await add(db, 'user', { id: 'winner', email: ann.email })
    })
    const auth = authOf(app, {
      emailVerification: { sendOnSignUp: true, sendVerificationEmail },
      databaseHooks: { session: { create: { before } } },
    })
    const request = {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(ann),
    }
    const response = await auth.handler(new Request('http://127.0.0.1/api/auth/sign-up/email', request))
    expect([response.status, response.headers.getSetCookie()]).toEqual([422, []])
    expect(await response.json()).toMatchObject({ code: 'USER_ALREADY_EXISTS_USE_ANOTHER_EMAIL' })
    expect(before).toHaveBeenCalledOnce()
    expect(sendVerificationEmail).not.toHaveBeenCalled()
    expect(await db.findMany({ model: 'user' })).toMatchObject([{ id: 'winner' }])
    expect(await db.count({ model: 'account' })).toBe(0)
  }))

test('bulk operations exceed the limits of one transaction, and still roll back with their callback', () =>
  alone(async app => {
    const db = adapterOf(app)
    const count = 1_050
    const all = { model: 'note', where: by('owner', 'ann') }
    await Promise.all(Array.from({ length: count }, () => add(db, 'note', { owner: 'ann' })))
    expect(await db.updateMany({ ...all, update: { views: 1 } })).toBe(count)
    const replace = async (tx: Db): Promise<void> => {
      expect(await tx.deleteMany(all)).toBe(count)
      await add(tx, 'note', { id: 'new', owner: 'ann' })
    }
    const failed = db.transaction(tx => replace(tx).then(() => Promise.reject(new Error('planned'))))
    await expect(failed).rejects.toThrow('planned')
    expect(await db.count({ model: 'note', where: by('views', 1) })).toBe(count)
    await db.transaction(replace)
    expect(await db.findMany(all)).toMatchObject([{ id: 'new' }])
  }))

test('a large transaction fails if it loses a consumed row, and reports the batches that it has applied', () =>
  alone(async app => {
    const db = adapterOf(app)
    await add(db, 'note', { id: 'code' })
    const code = { model: 'note', where: by('id', 'code') }
    const committed = db.transaction(async tx => {
      await Promise.all(Array.from({ length: maxWrites }, () => add(tx, 'note', {})))
      await tx.consumeOne(code)
      await db.consumeOne(code)
    })
    await expect(committed).rejects.toThrow(IndefiniteError)
    await expect(committed).rejects.toMatchObject({ cause: expect.any(TransactionConflict) })
    expect(await db.count({ model: 'note' })).toBe(1)
  }))

test('a row that changes cannot prevent the deletion of all matches', () =>
  alone(async app => {
    const db = adapterOf(app)
    await add(db, 'note', { id: 'busy', owner: 'ann' })
    const all = { model: 'note', where: by('owner', 'ann') }
    await db.transaction(async tx => {
      await tx.findMany(all)
      await tx.deleteMany(all)
      await db.update({ model: 'note', where: by('id', 'busy'), update: { views: 1 } })
    })
    expect(await db.count({ model: 'note' })).toBe(0)
  }))

test('a large transaction that fails has not consumed its token', () =>
  alone(async app => {
    const db = adapterOf(app)
    await Promise.all(Array.from({ length: maxWrites + 1 }, () => add(db, 'note', { owner: 'ann' })))
    // Like a verification, a comment has no dependents, which would fix the order of the writes.
    await add(db, 'comment', { id: 'token' })
    const reset = db.transaction(async tx => {
      await tx.consumeOne({ model: 'comment', where: by('id', 'token') })
      await tx.deleteMany({ model: 'note', where: by('owner', 'ann') })
      await add(tx, 'note', { id: 'last' })
      await add(db, 'note', { id: 'last' })
    })
    await expect(reset).rejects.toThrow(IndefiniteError)
    expect(await db.findOne({ model: 'comment', where: by('id', 'token') })).not.toBeNull()
  }))

test('a duplicate has a cause that Better Auth recognizes', () =>
  alone(async app => {
    const db = adapterOf(app)
    await add(db, 'user', { id: 'a', email: 'a' })
    for (const duplicate of [
      { id: 'a', email: 'b' },
      { id: 'b', email: 'a' },
    ])
      await expect(add(db, 'user', duplicate)).rejects.toMatchObject({ cause: { code: '23505' } })
  }))

test('sessions and verifications are deleted an hour after their current expiry', () =>
  alone(async app => {
    const db = adapterOf(app)
    const inHours = (hours: number) => ({ expiresAt: new Date(Date.now() + hours * hourMs) })
    const models = ['session', 'verification']
    const left = () =>
      Promise.all(
        models.map(async model => (await db.findMany<Fields>({ model })).map(({ id }) => id).join()),
      )
    for (const model of models) {
      for (const id of ['extended', 'plain']) await add(db, model, { id, ...inHours(1) })
      await add(db, model, { id: 'never', expiresAt: new Date(8.64e15) })
      await db.update({ model, where: by('id', 'extended'), update: inHours(5) })
    }
    await sleep(1.9 * hourMs)
    expect(await left()).toEqual(['extended,never,plain', 'extended,never,plain'])
    await sleep(0.2 * hourMs)
    expect(await left()).toEqual(['extended,never', 'extended,never'])
    await sleep(4 * hourMs)
    expect(await left()).toEqual(['never', 'never'])
  }))

test('rows that Better Auth is configured to keep do not expire', () => {
  const keeping = { session: { preserveSessionInDatabase: true }, verification: { disableCleanup: true } }
  return simulate({ actors: authActors(keeping), faults: false }, async app => {
    const db = synodAdapter(app)(keeping)
    for (const model of ['session', 'verification']) {
      await add(db, model, { id: 'a', expiresAt: new Date() })
      await sleep(2 * hourMs)
      expect(await get(db, model, 'a')).not.toBeNull()
    }
  })
})

test('deleting a user deletes or clears the references of a plugin', () =>
  alone(async app => {
    const db = adapterOf(app)
    await add(db, 'user', { id: 'ann' })
    await add(db, 'note', { id: 'own', owner: 'ann', editor: 'ann' })
    await add(db, 'note', { id: 'shared', owner: 'bob', editor: 'ann' })
    await (await authOf(app).$context).internalAdapter.deleteUser('ann')
    expect(await db.findMany({ model: 'note' })).toMatchObject([{ id: 'shared', editor: null }])
  }))

test('a deletion commits with its cascades, and only one of several callers counts it', () =>
  alone(async app => {
    const db = adapterOf(app)
    await add(db, 'user', { id: 'ann' })
    await add(db, 'note', { owner: 'ann' })
    const user = { model: 'user', where: by('id', 'ann') }
    const commits = vi.spyOn(app, 'transaction')
    const counts = await Promise.all([db.deleteMany(user), db.deleteMany(user)])
    expect([counts.toSorted(), commits.mock.calls.length]).toEqual([[0, 1], 2])
    expect(await db.count({ model: 'note' })).toBe(0)
  }))

describe.each([1, maxWrites + 50])('a user with %i dependents who stops matching a deletion', count => {
  test.each([false, true])('keeps them (in a transaction: %s)', isInTransaction =>
    alone(async app => {
      const db = adapterOf(app)
      for (const id of ['ann', 'bob']) await add(db, 'user', { id, name: 'unverified' })
      await add(db, 'note', { owner: 'bob' })
      await Promise.all(Array.from({ length: count }, () => add(db, 'note', { owner: 'ann' })))
      const transaction = app.transaction.bind(app)
      vi.spyOn(app, 'transaction').mockImplementationOnce(async body => {
        await db.update({ model: 'user', where: by('id', 'ann'), update: { name: 'verified' } })
        return transaction(body)
      })
      const cleanUp = (target: Db) => target.deleteMany({ model: 'user', where: by('name', 'unverified') })
      if (isInTransaction) await expect(db.transaction(cleanUp)).rejects.toThrow(TransactionConflict)
      expect(await cleanUp(db)).toBe(1)
      expect([await db.count({ model: 'user' }), await db.count({ model: 'note' })]).toEqual([1, count])
    }),
  )
})

test.each<[string, (db: ReturnType<typeof adapterOf>) => Promise<void>]>([
  ['directly', db => db.delete({ model: 'user', where: by('id', 'ann') })],
  ['in a transaction', db => db.transaction(tx => tx.delete({ model: 'user', where: by('id', 'ann') }))],
])('repeating a deletion by ID %s removes the dependents that a failed batch has left', (_, remove) =>
  alone(async app => {
    const db = adapterOf(app)
    await add(db, 'user', { id: 'ann' })
    await Promise.all(Array.from({ length: maxWrites + 50 }, () => add(db, 'note', { owner: 'ann' })))
    const transaction = app.transaction.bind(app)
    vi.spyOn(app, 'transaction')
      .mockImplementationOnce(transaction)
      .mockRejectedValueOnce(new Error('planned'))
    await expect(remove(db)).rejects.toThrow(IndefiniteError)
    await remove(db)
    expect(await db.count({ model: 'note' })).toBe(0)
  }),
)

test('a dependent that moves to another owner during a deletion in batches keeps its own dependents', () =>
  alone(async app => {
    const db = adapterOf(app)
    const comments = maxWrites + 50
    await add(db, 'user', { id: 'ann' })
    await add(db, 'note', { id: 'n', owner: 'ann' })
    await Promise.all(Array.from({ length: comments }, () => add(db, 'comment', { note: 'n' })))
    const transaction = app.transaction.bind(app)
    vi.spyOn(app, 'transaction').mockImplementationOnce(async (...args) => {
      await db.update({ model: 'note', where: by('id', 'n'), update: { owner: 'bob' } })
      return transaction(...args)
    })
    await db.delete({ model: 'user', where: by('id', 'ann') })
    expect([await db.count({ model: 'user' }), await db.count({ model: 'comment' })]).toEqual([0, comments])
  }))

test('the guide shows the code of the auction', () => {
  const read = (path: string) =>
    readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8').replace(/^ +/gm, '')
  const blocks = [...read('../docs/how-to/sign-in.md').matchAll(/```tsx?\n\/\/ from (\S+)\n(.*?)```/gs)]
  expect(blocks).toHaveLength(7)
  for (const [, file, code] of blocks) expect(read(`examples/auction/${file}`)).toContain(code)
})
