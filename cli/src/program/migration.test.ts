/** `synod app check` and `synod app migrate`, against a real member. */
import { join } from 'node:path'
import { actor } from '@synod/library'
import type { Application } from '@synod/library/application/application.ts'
import { dump, insert, oldStates, oldUser, User } from '@synod/library/data/migration/releases.fixture.ts'
import { startOrders } from '@synod/library/hosts/join/admin.fixture.ts'
import { expect, onTestFinished, test } from 'vitest'
import { migrationLines } from '../commands/app-migration-lines.ts'
import { cluster } from './program.fixture.ts'

const module = [
  '--module',
  join(import.meta.dirname, '../../../library/src/data/migration/releases.fixture.ts'),
]

test('[MG1] [MG9] [MG13] a deployment is checked with a read-only token, and then migrated', async () => {
  const Old = oldUser()
  const site = await startOrders(1, { actors: [Old] })
  onTestFinished(site.stop)
  const app = site.app as unknown as Application
  const runWith = (token: string, ...args: string[]) => cluster(...args, '--url', site.url, '--token', token)
  const run = (...args: string[]) => runWith(site.token, 'app', ...args, ...module)
  const reader = (await runWith(site.token, 'token', 'create', 'ci', '--read', 'app')).out.trim()
  await insert(app, Old, { ...oldStates(['ann', 'bob']), cem: { mail: 'ANN' } })
  await expect.poll(() => dump(app)).toContainEqual(expect.objectContaining({ key: '/~member-types' }))

  const before = await dump(app)
  for (const token of [reader, site.token]) {
    expect(await runWith(token, 'app', 'check', ...module)).toEqual({
      code: 4,
      out: [
        'users: 3 checked, 3 to migrate',
        'users: the index email will be built',
        'users: the index decade will be built',
        'users: the deployment cannot be rolled back: code of version 1 cannot read an actor once this code has written it with version 2',
        'users: the deployment cannot be rolled back: code that defines notes as an array cannot read an actor once this code has made it a collection',
        'users: the deployment cannot be rolled back: code without the unique index email cannot write once that constraint is enforced, until you run synod app drop-constraint users email',
        'users email: duplicate values (duplicate): 1',
        '  "ann", "cem": these actors have the same value\n',
      ].join('\n'),
      err: expect.stringContaining('found 1 problem'),
    })
  }
  expect(await run('check', '--ignore', 'state,duplicate')).toMatchObject({ code: 0 })
  for (const mistake of [['--ignore', 'duplicates'], ['usres']])
    expect(await run('check', ...mistake)).toMatchObject({ code: 2 })
  expect(await dump(app)).toEqual(before)
  expect(await run('migrate')).toMatchObject({
    code: 1,
    err: expect.stringMatching(/also after a rollback.*member n1 defines users with version 1 .*--force/s),
  })
  expect(await runWith(reader, 'app', 'migrate', '--force', ...module)).toMatchObject({ code: 2 })
  // Like any client, `migrate` has recorded its definition when it connected (SC10, SC16).
  const withoutRecord = (rows: unknown) =>
    (rows as { key: string }[]).filter(({ key }) => key !== '/~versions/users')
  expect(withoutRecord(await dump(app))).toEqual(withoutRecord(before))

  app.wiring.define([User])
  await app.wiring.checkInitialStates(() => undefined)
  expect(await run('migrate')).toMatchObject({
    code: 4,
    out: expect.stringContaining('3 stored, 3 rewritten'),
  })
  await app.get(User, 'cem').set({ email: 'cem' })
  expect(await run('migrate', 'users')).toMatchObject({
    code: 0,
    out: expect.stringMatching(/email is enforced.*you can delete migrations\[2\].*client.*backup/s),
  })
  expect(JSON.parse((await run('check', '--json')).out)).toEqual({
    problems: [],
    notes: [],
    deployment: [{ type: 'users', indexes: [], rollbackObstacles: [] }],
    checked: [{ type: 'users', count: 3, outdated: 0 }],
    unchecked: [],
  })
})

test('[SC16] a refused definition is printed on several lines', async () => {
  const Other = actor({ type: 'users', state: () => ({ mail: '', age: 'unknown' }) })
  const site = await startOrders(1, { actors: [Other] })
  onTestFinished(site.stop)
  await site.app.get(Other, 'ann').create({ age: 'old' })
  for (const command of [['migrate'], ['enforce', 'users']]) {
    const { err } = await cluster('app', ...command, ...module, '--url', site.url, '--token', site.token)
    expect(err).toContain('no changes were applied.\n- ')
    expect(err).not.toContain('\\u000a')
  }
})

test('[MG13] a check that reaches no cluster exits with 1', async () => {
  const site = await startOrders(1)
  await site.stop()
  expect(await cluster('app', 'check', ...module, '--url', site.url, '--token', site.token)).toMatchObject({
    code: 1,
  })
})

test('[MG10] migrate names the steps that no actor needs any more', () => {
  const step = { from: ['old'], to: [] }
  const advice = (oldestVersion: number) => {
    const type = actor({ type: 'users', state: () => ({}), migrations: { 3: step, 4: step } })
    const types = [{ type: 'users', version: 4, count: 0, rewritten: 0, oldestVersion, enforced: [] }]
    return migrationLines({ types, problems: [] }, [type], new Date()).join('\n')
  }
  expect(advice(3)).toMatch(/keep migrations\[4],.*delete migrations\[3] \(but set version: 4\)/s)
  expect(advice(1)).toMatch(/keep migrations\[3], migrations\[4].*need$/)
  expect(advice(4)).toContain('delete migrations[3], migrations[4]')
})
