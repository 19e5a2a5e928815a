/** Unique constraints through the commands, against a real member. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { actor, unique } from '@synod/library'
import type { Application } from '@synod/library/application/application.ts'
import { User, userWithoutIndex, writeByName } from '@synod/library/data/transactions/users.fixture.ts'
import { startOrders } from '@synod/library/hosts/join/admin.fixture.ts'
import type { JoinOptions } from '@synod/library/hosts/join/join-options.ts'
import { expect, onTestFinished, test } from 'vitest'
import { ndjson, staged } from '../import/import.fixture.ts'
import { Loader } from '../import/loader.ts'
import { SocketTarget } from '../import/socket-target.ts'
import { UniqueValues } from '../import/unique-values.ts'
import { cluster } from './program.fixture.ts'

const module = [
  '--module',
  join(import.meta.dirname, '../../../library/src/data/transactions/users.fixture.ts'),
]
const users = (count: number) => Array.from({ length: count }, (_, at) => ({ id: `u${at}`, email: `e${at}` }))

async function start(options: Partial<JoinOptions> = {}) {
  const site = await startOrders(1, { actors: [User], ...options })
  onTestFinished(site.stop)
  const run = (...args: string[]) => cluster(...args, '--url', site.url, '--token', site.token)
  const app = site.app as unknown as Application
  await expect.poll(() => app.constraints.list()).toHaveLength(options.actors?.length ?? 1)
  const load = (text: string, ...flags: string[]) => {
    writeFileSync(join(site.folder, 'input'), text)
    return run('import', join(site.folder, 'input'), '--type', 'users', ...flags)
  }
  const rawWrite = (key: string) =>
    run('kv', 'put', `${key}/users`, '{"state":{"email":"e0","name":""}}', '--keyspace', 'app')
  return { site, app, run, load, rawWrite }
}

test('[UQ3] [UQ4] [UQ5] the commands drop, show and enforce a constraint', async () => {
  const { app, run, rawWrite } = await start()
  expect((await run('app', 'constraints')).out).toMatch(/users +email +enforced +rejected/)
  expect(await rawWrite('raw')).toMatchObject({
    code: 1,
    err: expect.stringContaining('drop-constraint users email'),
  })
  expect((await run('app', 'drop-constraint', 'users', 'email')).out).toBe('users email: dropped\n')
  for (const key of ['a', 'b']) expect(await rawWrite(key)).toMatchObject({ code: 0 })
  expect(await run('app', 'enforce', 'users', ...module)).toMatchObject({
    code: 1,
    out: expect.stringContaining('"a", "b"'),
  })
  expect((await run('status')).out).toMatch(/unique +users email is pending.*app enforce users email/)
  await app.get(User, 'b').delete()
  expect(await run('app', 'enforce', 'users', 'email', ...module)).toMatchObject({
    code: 0,
    out: 'users email: enforced\n',
  })
  expect((await run('status')).out).not.toContain('pending')
  expect(await run('app', 'enforce', 'users', 'emial', ...module)).toMatchObject({ code: 2 })
  expect(await run('app', 'call', 'users', 'c', 'create', '{"email":"e0"}')).toMatchObject({
    code: 1,
    err: expect.stringContaining('users.create had no effect: users c would have the same value'),
  })
  expect(JSON.parse((await run('app', 'list', '--json')).out).types).toEqual([{ type: 'users', count: 1 }])
})

test('[UQ2] [TX71] a restore into another layout keeps the constraint in every group', async () => {
  const { site, app } = await start()
  await app.get(User, 'a').create({ email: 'a' })
  const restore = join(site.folder, 'backup.synod')
  await site.app.backup(restore)
  const restored = await start({ restore, replicas: 3 })
  const { groups } = restored.app.wiring
  const keys = Map.groupBy(users(100), ({ id }) => groups.of(`${id}/users`))
  expect(keys.size).toBe(5)
  for (const [first] of keys.values())
    expect((await restored.rawWrite(first?.id ?? '')).err).toContain('unique constraint')
  expect(await restored.app.constraints.list()).toMatchObject([{ state: 'enforced' }])
})

test('an import checks the constraint with a module, and is rejected without one', async () => {
  const { site, app, run, load } = await start()
  await app.get(User, 'stored').create({ email: 'taken' })
  for (const flags of [[], ['--dry-run']])
    expect((await load(ndjson(users(2)), ...flags)).err).toMatch(/add --module.*nothing was written/s)
  const failed = await load(
    ndjson([...users(2), { id: 'x', email: 'e1' }, { id: 'y', email: 'taken' }]),
    ...module,
  )
  expect(failed.err).toMatch(
    /line [23]: actor users "(x|u1)" has the same value as line [23] in the unique index email/,
  )
  expect(failed.err).toMatch(
    /line 4: actor users "y" has the same value as a stored actor.*nothing was written/s,
  )
  expect([failed.code, await app.count(User)]).toEqual([1, 1])
  expect((await load(ndjson(users(60)), ...module)).out).toContain('60 created')
  await run('export', '-o', join(site.folder, 'output'))
  const exported = readFileSync(join(site.folder, 'output'), 'utf8')
  expect(exported).not.toContain('constraints')
  await app.get(User, 'u1').update({ email: 'changed' })
  expect((await load(exported, ...module, '--on-conflict', 'replace')).out).toContain('1 replaced')
})

test('a value that is taken between the lookup of a batch and its commit stops the import', async () => {
  const { site, app } = await start()
  const silent = { problem() {}, warning() {}, note() {}, progress() {} }
  const retry = { timeoutMs: 60_000, reporter: silent }
  const target = new SocketTarget([site.url], site.token, retry)
  onTestFinished(() => target.close())
  await target.open()
  const { staging } = await staged(ndjson(users(1)), { type: 'users', actor: User as never }, target)
  const values = new UniqueValues([User as never], app.wiring, staging)
  const loader = new Loader(staging, target, { ...retry, id: 'race', onConflict: 'fail', unique: values })
  const commit = target.commit.bind(target)
  target.commit = async operations => {
    await app.get(User, 'first').create({ email: 'e0' })
    return commit(operations)
  }
  await loader.check()
  await expect(loader.write()).rejects.toThrow(
    'line 1: actor users "u0" has the same value as a stored actor',
  )
})

test('an export imports with a module for its functions, and without one for its lists of fields', async () => {
  const Badge = actor({
    type: 'badges',
    state: () => ({ site: { name: 'main' }, code: null as string | null }),
    index: { code: unique(['site.name', 'code']) },
  })
  const actors = [User, Badge]
  const [source, target] = [await start({ actors }), await start({ actors })]
  await source.app.get(User, 'a').create({ email: 'a' })
  for (const [key, code] of Object.entries({ a: 'a', b: null, c: null }))
    await source.app.get(Badge, key).create({ code })
  const file = join(source.site.folder, 'output')
  await source.run('export', '-o', file)
  expect((await target.run('import', file, '--dry-run')).err).toContain('email of users: add --module')
  await target.app.get(Badge, 'z').create({ code: 'a' })
  expect((await target.run('import', file, ...module)).err).toMatch(
    /badges "a" has the same value as a stored actor in the unique index code\n.*nothing was written/s,
  )
  await target.app.get(Badge, 'z').delete()
  expect((await target.run('import', file, ...module)).out).toContain('4 created')
  expect(await target.app.constraints.list()).toMatchObject([{ state: 'enforced' }, { state: 'enforced' }])
})

test('without a module, an import checks a hashed field beside stored actors', async () => {
  const Link = actor({
    type: 'users',
    state: () => ({ email: '' }),
    index: { email: unique(['email.$hash'] as never) },
  })
  const { app, load } = await start({ actors: [Link as never] })
  await app.get(Link, 'a').create({ email: 'e0' })
  expect((await load(ndjson(users(1)))).err).toContain('has the same value as a stored actor')
  expect((await load(ndjson(users(2).slice(1)))).out).toContain('1 created')
})

test('[UQ8] [UQ11] a restore keeps a mark, and members report a constraint that their code lacks', async () => {
  const { site, app } = await start()
  await writeByName(app, 'a', { email: 'a', name: '' })
  const restore = join(site.folder, 'backup.synod')
  await site.app.backup(restore)
  const warnings: string[] = []
  const logger = { ...console, info() {}, debug() {}, warn: (text: string) => void warnings.push(text) }
  const restored = await start({ restore, replicas: 3, actors: [userWithoutIndex()], logger })
  expect(await restored.app.constraints.list()).toMatchObject([{ state: 'pending' }])
  await expect.poll(() => warnings.join()).toContain('cannot write users')
  await expect
    .poll(async () => (await restored.run('status')).out)
    .toMatch(/Members cannot write users.*users email is pending/s)
})
