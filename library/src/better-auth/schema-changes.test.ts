/** [SC5, SC14, SC17] Releases that rename, retype, add and remove the fields and models of Better Auth. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import type { BetterAuthOptions } from 'better-auth'
import { admin, organization, twoFactor } from 'better-auth/plugins'
import { expect, onTestFinished, test } from 'vitest'
import { deploy } from '../data/queries/deployments.fixture.ts'
import { define, type LooseState } from '../data/queries/loose-types.fixture.ts'
import { type Actor, type Application, IncompatibleDefinition, Invalid, join } from '../index.ts'
import { authActors, synodAdapter } from './index.ts'

const withFields = (additionalFields: object) => ({ user: { additionalFields } }) as BetterAuthOptions
const withAdmin = (banned = 'banned') => ({ plugins: [admin({ schema: { user: { fields: { banned } } } })] })
const byId = (id: string) => ({ model: 'user', where: [{ field: 'id', value: id }] })

function users(app: Application, options: BetterAuthOptions) {
  const db = synodAdapter(app)(options)
  return {
    db,
    add: (id: string, data: LooseState = {}) =>
      db.create({ model: 'user', data: { id, email: id, ...data }, forceAllowId: true }),
    get: (id: string) => db.findOne<LooseState>(byId(id)),
    set: (id: string, update: LooseState) => db.update({ ...byId(id), update }),
  }
}

type Users = ReturnType<typeof users>

/** `start` runs a member with these options. The members take turns, so the previous one keeps running. */
function withProcesses(program: (start: (options: BetterAuthOptions) => Promise<Users>) => Promise<void>) {
  let starts = 0
  return deploy({ actors: [] }, ({ members }) =>
    program(async options => {
      const app = members[starts++ % members.length] ?? members[0]
      await app.wiring.reload(authActors(options))
      await app.wiring.checkInitialStates(() => undefined)
      return users(app, options)
    }),
  )
}

/** Returns a function that restarts one member with other definitions. */
function restarts() {
  const data = mkdtempSync(`${tmpdir()}/synod-better-auth-`)
  const warnings: string[] = []
  const logger = {
    info: () => undefined,
    warn: (text: string) => warnings.push(text),
    error: () => undefined,
  }
  let app: Awaited<ReturnType<typeof join>> | undefined
  onTestFinished(async () => {
    await app?.leave()
    rmSync(data, { recursive: true })
  })
  async function restart(options: BetterAuthOptions, actors: Actor[] = authActors(options)) {
    await app?.leave()
    app = await join({ actors, data, deadlineMs: 60_000, logger })
    return { app, ...users(app, options) }
  }
  return { restart, warnings }
}

test('a renamed column is refused until its values have been copied', () =>
  withProcesses(async start => {
    await (await start(withAdmin())).add('ann', { banned: true })
    await expect(start(withAdmin('is_banned'))).rejects.toThrow(
      `auth.user "ann" cannot be read: it has banned instead of is_banned, which looks like a rename. Restore the fieldName 'banned'`,
    )
    const copying = await start({
      ...withAdmin(),
      ...withFields({ copy: { type: 'boolean', fieldName: 'is_banned' } }),
    })
    await copying.set('ann', { copy: true })
    expect(await (await start(withAdmin('is_banned'))).get('ann')).toMatchObject({ banned: true })
  }))

test('beside a release that renames a column, and after its rollback, neither reads the rows of the other', () =>
  withProcesses(async start => {
    const [old, renamed] = [await start(withAdmin()), await start(withAdmin('is_banned'))]
    await renamed.add('bob', { banned: true })
    await old.add('ann', { banned: true })
    await expect(renamed.get('ann')).rejects.toThrow(IncompatibleDefinition)
    await expect(old.get('bob')).rejects.toThrow(IncompatibleDefinition)
    const restored = await start(withAdmin())
    expect(await restored.get('ann')).toMatchObject({ banned: true })
    await expect(restored.get('bob')).rejects.toThrow(IncompatibleDefinition)
  }))

const text = (fieldName: string) => ({ type: 'string', fieldName })

test.each([
  ['swaps two columns', { home: text('b'), work: text('a') }],
  ['gives the column of one field to another', { home: text('c'), work: text('b'), other: text('a') }],
  ['moves a field to the column of a removed one', { home: text('b') }],
  ['makes text a number', { home: { type: 'number', fieldName: 'a' } }],
  ['makes text a boolean', { home: { type: 'boolean', fieldName: 'a', defaultValue: false } }],
  ['makes text an array', { home: { type: 'string[]', fieldName: 'a', defaultValue: [] } }],
  ['makes text JSON', { home: { type: 'json', fieldName: 'a' } }],
])('[SC5, SC18] a release is refused if it %s', (_, fields) =>
  withProcesses(async start => {
    await (await start(withFields({ home: text('a'), work: text('b') }))).add('ann', {
      home: 'Bonn',
      work: 'Rome',
    })
    await expect(start(withFields(fields))).rejects.toThrow(/cannot start.*\n- auth.user "ann"/)
  }),
)

test('a field may get another name if it keeps its column', () =>
  withProcesses(async start => {
    await (await start(withFields({ home: text('a') }))).add('ann', { home: 'Bonn' })
    expect(await (await start(withFields({ city: text('a') }))).get('ann')).toMatchObject({ city: 'Bonn' })
  }))

test('a search fails if another release has stored another type', () =>
  withProcesses(async start => {
    const old = await start(withFields({ rank: { type: 'string', index: true } }))
    const retyped = await start(withFields({ rank: { type: 'number', index: true } }))
    await old.add('ann', { rank: '5' })
    await expect(retyped.get('ann')).rejects.toThrow("rank: a string does not fit the field's type, number")
    const search = retyped.db.findMany({ model: 'user', where: [{ field: 'rank', value: 5 }] })
    await expect(search).rejects.toThrow(/ann/)
  }))

test('a write converts a value as a SQL database would, or is rejected', () =>
  withProcesses(async start => {
    const { add, get, set } = await start(withFields({ age: { type: 'number' }, tags: { type: 'number[]' } }))
    await add('ann', { name: 7, emailVerified: 'false', age: '20', tags: [1] })
    for (const update of [{ age: 'many' }, { age: '' }, { name: {} }, { emailVerified: 2 }, { tags: ['a'] }])
      await expect(set('ann', update)).rejects.toThrow(Invalid)
    expect(await get('ann')).toMatchObject({ name: '7', emailVerified: false, age: 20, tags: [1] })
  }))

test('a generated default is stored by the first read, even if its transaction fails', () =>
  withProcesses(async start => {
    const old = await start({})
    for (const id of ['a', 'b', 'c', 'd']) await old.add(id)
    let generated = 0
    const options = withFields({ code: { type: 'number', defaultValue: () => ++generated } })
    const [one, other] = [await start(options), await start(options)]
    const [first, second] = await Promise.all([one.get('a'), other.get('a')])
    expect(second).toEqual(first)
    const seen = [first?.code]
    const failing = one.db.transaction(async tx => {
      seen.push((await tx.findOne<LooseState>(byId('b')))?.code)
      throw new Error('abort')
    })
    await expect(failing).rejects.toThrow('abort')
    const updated = await one.db.transaction(tx =>
      tx.update<LooseState>({ ...byId('c'), update: { name: 'C' } }),
    )
    const all = await one.db.findMany<LooseState>({ model: 'user' })
    expect(all.map(({ code }) => code)).toEqual([...seen, updated?.code, expect.any(Number)])
    expect(await other.db.findMany({ model: 'user' })).toEqual(all)
  }))

test('an adapter with another column or type than the registered one is rejected', () =>
  deploy({ actors: authActors(withFields({ home: text('a') })) }, async ({ members: [app] }) => {
    for (const home of [text('b'), { type: 'number', fieldName: 'a' }])
      await expect(users(app, withFields({ home })).get('ann')).rejects.toThrow('pass the same options')
  }))

test('plugins come and go without a warning, and a default keeps its first value', async () => {
  const { restart, warnings } = restarts()
  const since = (defaultValue: number) => withFields({ since: { type: 'number', defaultValue } })
  await (await restart(withAdmin())).add('ann', { banned: true })
  await restart({ ...since(1), plugins: [twoFactor(), organization()] })
  const { get } = await restart({ ...since(2), ...withAdmin() })
  expect(await get('ann')).toMatchObject({ banned: true, since: 1 })
  expect(warnings).toEqual([])
})

test('a renamed model is refused, even if its fields change too', async () => {
  const { restart } = restarts()
  await (await restart({})).add('ann')
  await expect(restart({ ...withAdmin(), user: { modelName: 'people' } })).rejects.toThrow(
    'auth.people replaces auth.user, which has stored actors and is no longer defined. Restore the modelName of the model user',
  )
  expect(await (await restart({ session: { modelName: 'logins' } })).get('ann')).toMatchObject({ id: 'ann' })
})

test('a renamed column is refused if the record has no columns yet', async () => {
  const { restart } = restarts()
  const Stored = define({ type: 'auth.user', state: () => ({ id: null, banned: false }) })
  const { app } = await restart({}, [Stored as never])
  await app.get(Stored, 'ann').create({ id: 'ann', banned: true })
  await expect(restart(withAdmin('is_banned'))).rejects.toThrow('it has banned instead of is_banned')
})
