/** The adapter across releases of Better Auth, and with options that differ from the registered ones. */
import { createHash } from 'node:crypto'
import { type BetterAuthOptions, betterAuth } from 'better-auth'
import { admin, organization } from 'better-auth/plugins'
import { describe, expect, test } from 'vitest'
import { deploy } from '../data/queries/deployments.fixture.ts'
import { define, type LooseState } from '../data/queries/loose-types.fixture.ts'
import { type Application, UniqueViolation, unique } from '../index.ts'
import { authActors, synodAdapter } from './index.ts'

function withUserFields(additionalFields: object) {
  return {
    baseURL: 'http://127.0.0.1',
    logger: { disabled: true },
    emailAndPassword: { enabled: true, password: { hash: async (text: string) => text } },
    user: { additionalFields },
  } as BetterAuthOptions
}

const handle = { type: 'string', unique: true, required: false }
const first = withUserFields({ handle })
const long = 'x'.repeat(2_000)
const addUser = (app: Application, options: BetterAuthOptions, data: LooseState) =>
  synodAdapter(app)(options).create({ model: 'user', data, forceAllowId: true })

function signUp(app: Application, options: BetterAuthOptions, name: string) {
  const body = { name, email: `${name}@example.com`, password: 'a long password' }
  return betterAuth({ ...options, database: synodAdapter(app) }).api.signUpEmail({ body })
}

/** Writes users and records constraints with index functions, as stored data may have them. */
const sha256 = (text: string, encoding: 'utf8' | 'utf16le') =>
  createHash('sha256').update(text, encoding).digest('hex')
const hashed = (column: string) =>
  unique((row: LooseState) => {
    const value = row[column] as string | null | undefined
    if (value === null || value === undefined) return undefined
    return [value.length < 64 ? value : sha256(value, 'utf16le')]
  })
const StoredUser = define({
  type: 'auth.user',
  state: () => ({}),
  on: { create: (state: object, row: object) => void Object.assign(state, row) },
  index: { email: hashed('email'), handle: hashed('handle') },
  indexIds: Object.fromEntries(
    ['email', 'handle'].map(name => [name, `better-auth-1 ${sha256(name, 'utf8')}`]),
  ),
})

describe('data with constraints that were recorded for functions', () => {
  test.each([
    ['removes a unique field', {}],
    ['removes unique', { handle: { ...handle, unique: false } }],
    ['renames a unique field', { nick: handle }],
    ['renames its column', { handle: { ...handle, fieldName: 'nick' } }],
  ])('sign-ups continue after an upgrade and a release that %s', (_, fields) => {
    const next = withUserFields(fields)
    return deploy({ actors: authActors(next) }, async ({ members: [member], connect }) => {
      await connect({ actors: [StoredUser] })
        .get(StoredUser, 'a')
        .create({ id: 'a', email: 'a', handle: 'a' })
      const upgraded = connect({ actors: authActors(first) })
      await signUp(upgraded, first, 'ann')
      expect(await member.constraints.list()).toContainEqual(
        expect.objectContaining({ index: 'handle', state: 'enforced' }),
      )
      await signUp(member, next, 'bob')
      await signUp(member, next, 'cy')
      await signUp(upgraded, first, 'dee')
      await expect(addUser(member, next, { email: 'ann@example.com' })).rejects.toThrow(UniqueViolation)
      await expect(addUser(upgraded, first, { email: 'b', handle: 'a' })).rejects.toThrow(UniqueViolation)
    })
  })
})

test('existing users have the defaults of fields that are added later', () => {
  const next = withUserFields({
    handle,
    plan: { type: 'string', defaultValue: 'free', index: true, fieldName: 'tier' },
    credits: { type: 'number', defaultValue: 5 },
    tags: { type: 'string[]', defaultValue: ['new'] },
    theme: { type: 'string', defaultValue: () => 'light' },
    motto: { type: 'string', required: false },
  })
  return deploy({ actors: authActors(next) }, async ({ members: [app], connect }) => {
    await connect({ actors: [StoredUser] })
      .get(StoredUser, 'a')
      .create({ id: 'a', email: 'a' })
    await addUser(connect({ actors: authActors(first) }), first, { id: 'b', email: 'b' })
    await addUser(app, next, { id: 'c', email: 'c', plan: 'pro' })
    const db = synodAdapter(app)(next)
    const free = { model: 'user', where: [{ field: 'plan', value: 'free' }] }
    const defaults = { plan: 'free', credits: 5, tags: ['new'], theme: 'light', motto: null }
    expect(await db.findMany(free)).toMatchObject([
      { id: 'a', ...defaults },
      { id: 'b', ...defaults },
    ])
    expect(await db.count(free)).toBe(2)
    const { problems, notes = [] } = await app.check()
    expect([...problems, ...notes]).toEqual([])
    const where = [{ field: 'id', value: 'a' }, { field: 'credits', operator: 'gt', value: 0 } as const]
    expect(await db.incrementOne({ model: 'user', where, increment: { credits: -1 } })).toMatchObject({
      credits: 4,
    })
  })
})

test('a column may have a name that a list of fields cannot', () => {
  const options = withUserFields({ handle: { ...handle, fieldName: 'profile.handle' } })
  return deploy({ actors: authActors(options) }, async ({ members: [app] }) => {
    await addUser(app, options, { email: 'a', handle: long })
    await expect(addUser(app, options, { email: 'b', handle: long })).rejects.toThrow(UniqueViolation)
  })
})

test('a date as a default may differ between two evaluations of the options', () => {
  const evaluatedAt = (ms: number) => withUserFields({ since: { type: 'date', defaultValue: new Date(ms) } })
  return deploy({ actors: authActors(evaluatedAt(1)) }, async ({ members: [app], connect }) => {
    await addUser(connect({ actors: authActors(first) }), first, { id: 'a', email: 'a' })
    const db = synodAdapter(app)(evaluatedAt(2))
    const user = await db.findOne({ model: 'user', where: [{ field: 'id', value: 'a' }] })
    expect(user).toMatchObject({ since: new Date(2) })
  })
})

test('if a constant default differs between evaluations of the options, the registered one applies', () => {
  const evaluatedAt = (ms: number) => withUserFields({ since: { type: 'number', defaultValue: ms } })
  return deploy({ actors: authActors(evaluatedAt(1)) }, async ({ members: [app], connect }) => {
    await addUser(connect({ actors: authActors(first) }), first, { id: 'a', email: 'a' })
    const other = connect({ actors: authActors(evaluatedAt(2)) })
    await addUser(app, evaluatedAt(3), { id: 'b', email: 'b' })
    const since = async (client: Application, id: string) => {
      const where = [{ field: 'id', value: id }]
      return (await synodAdapter(client)(evaluatedAt(4)).findOne<LooseState>({ model: 'user', where }))?.since
    }
    expect([await since(app, 'a'), await since(other, 'a'), await since(app, 'b')]).toEqual([1, 2, 3])
  })
})

describe('the options of authActors decide the cascades of an erasure', () => {
  const withRole = (defaultValue: unknown, plugins: BetterAuthOptions['plugins'] = []) => ({
    ...withUserFields({ role: { type: 'string', defaultValue } }),
    plugins,
  })
  const counts = (app: Application, options: BetterAuthOptions, models: string[]) =>
    Promise.all(models.map(model => synodAdapter(app)(options).count({ model })))

  test.each([
    ['a function as a default', withRole(() => 'guest')],
    ['more plugins and another default', withRole('guest', [organization(), admin()])],
  ])('beside an adapter with %s', (_, other) =>
    deploy({ actors: authActors(withRole('member')) }, async ({ members: [app] }) => {
      const { user } = await signUp(app, other, 'ann')
      expect(await counts(app, other, ['user', 'session', 'account'])).toEqual([1, 1, 1])
      await app.erase(`${user.id}/`)
      expect(await counts(app, other, ['user', 'session', 'account'])).toEqual([0, 0, 0])
    }),
  )

  test('beside an adapter with fewer plugins', () => {
    const options = withRole('member', [organization()])
    return deploy({ actors: authActors(options) }, async ({ members: [app] }) => {
      const { user } = await signUp(
        app,
        withRole(() => 'guest'),
        'ann',
      )
      const data = { userId: user.id, organizationId: 'acme', role: 'owner', createdAt: new Date(0) }
      await synodAdapter(app)(options).create({ model: 'member', data })
      await app.erase(`${user.id}/`)
      expect(await counts(app, options, ['user', 'member'])).toEqual([0, 0])
    })
  })

  test('beside another application whose sessions expire', () => {
    const options = { ...withRole('member'), session: { preserveSessionInDatabase: true } }
    const actors = authActors(options)
    authActors(withRole('member'))
    return deploy({ actors }, async ({ members: [app], environment }) => {
      const [ann, bob] = [await signUp(app, options, 'ann'), await signUp(app, options, 'bob')]
      await app.erase(`${ann.user.id}/`)
      const where = [{ field: 'userId', value: bob.user.id }]
      const update = { expiresAt: new Date(-7_200_000) }
      await synodAdapter(app)(options).update({ model: 'session', where, update })
      await environment.sleep(20_000)
      expect(await counts(app, options, ['session'])).toEqual([1])
    })
  })
})

test('a default may be a bigint', () => {
  const next = withUserFields({ bytes: { type: 'number', bigint: true, defaultValue: 5n } })
  return deploy({ actors: authActors(next) }, async ({ members: [app], connect }) => {
    await addUser(connect({ actors: authActors(first) }), first, { id: 'a', email: 'a' })
    expect(await synodAdapter(app)(next).findMany({ model: 'user' })).toMatchObject([{ bytes: 5n }])
  })
})

test('an adapter with other options changes neither the definitions nor the defaults', () => {
  const withPlan = (defaultValue: unknown) => withUserFields({ plan: { type: 'string', defaultValue } })
  return deploy({ actors: authActors(withPlan('free')) }, async ({ members: [app], connect }) => {
    await addUser(connect({ actors: authActors(withUserFields({})) }), withUserFields({}), {
      id: 'a',
      email: 'a',
    })
    const registered = [...app.wiring.registry.actors.values()]
    for (const options of [
      withPlan('pro'),
      withPlan(() => 'pro'),
      { ...withPlan('pro'), plugins: [admin()] },
    ])
      expect(await synodAdapter(app)(options).findMany({ model: 'user' })).toMatchObject([{ plan: 'free' }])
    expect([...app.wiring.registry.actors.values()].every((one, at) => one === registered[at])).toBe(true)
  })
})

test.each([
  ['that is not registered', { handle, nick: handle }],
  ['of another column', { handle: { ...handle, fieldName: 'nick' } }],
])('an adapter with a unique index %s is rejected', (_, fields) =>
  deploy({ actors: authActors(first) }, async ({ members: [app] }) => {
    await expect(addUser(app, withUserFields(fields), { email: 'a' })).rejects.toThrow(
      'pass the same options',
    )
    expect(await synodAdapter(app)(first).count({ model: 'user' })).toBe(0)
  }),
)
