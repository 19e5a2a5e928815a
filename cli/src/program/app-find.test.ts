import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { User } from '@synod/library/data/inspection/users.fixture.ts'
import { startOrders } from '@synod/library/hosts/join/admin.fixture.ts'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { findActors } from '../admin-client/actors.ts'
import { cluster, fakeNode } from './program.fixture.ts'

let site: Awaited<ReturnType<typeof startOrders>>
const runAs = (token: string, ...args: string[]) => cluster(...args, '--url', site.url, '--token', token)
const find = (...args: string[]) => runAs(site.token, 'app', 'find', ...args)

beforeAll(async () => {
  site = await startOrders(1, { actors: [User] })
  await site.app.get(User, 'ann').create({ email: 'ann+1@example.com', code: 42 })
  await site.app.get(User, 'bo').create({ code: '42' })
})
afterAll(() => site.stop())

test('the output shows which value has matched, and the next page', async () => {
  const { out } = await find('users', 'code', '42', '--limit', '1')
  const [, cursor = ''] = /\nann +42 +\{.*\nnext page: --after (\S+)\n$/.exec(out) ?? []
  expect((await find('users', 'code', '42', '--after', cursor)).out).toMatch(/state\nbo +"42" +\{.*\n$/)
  expect(await find('users', 'code', '1.5')).toMatchObject({ code: 0, out: 'no actors match 1.5 or "1.5"\n' })
  expect(await find('users', 'email', 'a', '--after', cursor)).toMatchObject({ code: 2 })
})

test('an unknown index or type is reported with the known ones', async () => {
  expect(await find('users', 'mail', 'a')).toMatchObject({
    code: 2,
    err: expect.stringContaining('users has no index mail (defined indexes: email, code, team, tag)'),
  })
  expect((await find('user', 'email', 'a')).err).toContain('did you mean "users"?')
})

test('a search needs read permission, and a rejection is logged', async () => {
  const get = (path: string, token: string, init?: RequestInit) =>
    fetch(site.url + path, { ...init, headers: { authorization: `Bearer ${token}` } })
  const create = async (name: string, scope: object): Promise<string> => {
    const response = await get(`/admin/tokens/${name}`, site.token, {
      method: 'PUT',
      body: JSON.stringify(scope),
    })
    return JSON.parse(await response.text()).token
  }
  const search = ['app', 'find', 'users', 'email', 'ann+1@example.com', '--json']
  const { out } = await runAs(await create('support', { read: ['app'] }), ...search)
  expect(JSON.parse(out)).toMatchObject({ actors: [{ key: 'ann' }], unreadable: [] })
  const other = await create('scraper', { role: 'metrics' })
  expect(await runAs(other, ...search)).toMatchObject({ code: 1, out: '' })
  expect(await get('/app/find?type=users&index=email&value=ann%2B1@example.com', other)).toHaveProperty(
    'status',
    403,
  )
  expect(await get('/app/indexes?type=users', other)).toHaveProperty('status', 403)
  const log = () => readFileSync(join(site.folder, 'n1', 'node.log'), 'utf8')
  await expect.poll(log).toContain('"action":"GET /app/find","tokenName":"scraper"')
  expect(log()).not.toContain('example.com')
})

test('a search skips the members that cannot serve it, and reports the best cause', async () => {
  const failing = async (status: number, type: string, detail: string) => {
    const node = await fakeNode({ 'GET /app/find': { status, type: `urn:synod:problem:${type}`, detail } })
    onTestFinished(() => void node.close())
    return node.url
  }
  const standalone = await failing(404, 'no-such-route', 'no such route')
  const codeless = await failing(404, 'not-found', 'no code')
  const building = await failing(503, 'unavailable', 'being built')
  const search = (...urls: string[]) =>
    findActors(
      { nodes: urls.map(url => ({ id: url, url })), launcher: undefined, token: site.token },
      { type: 'users', index: 'code', value: '42' },
    )
  expect((await search(standalone, codeless, building, site.url)).actors).toHaveLength(2)
  await expect(search(standalone, codeless, building)).rejects.toThrow('being built')
  await expect(search(standalone, codeless)).rejects.toThrow('no code')
  await expect(search(standalone)).rejects.toThrow('this cluster serves no actors')
})

test('an unreadable actor makes the result incomplete, even without a match', async () => {
  const kv = (...args: string[]) => runAs(site.token, 'kv', ...args, '--keyspace', 'app')
  expect(await runAs(site.token, 'app', 'drop-constraint', 'users', 'email')).toMatchObject({ code: 0 })
  expect(await kv('put', 'newer/users', '{"state":{},"form":2}')).toMatchObject({ code: 0 })
  onTestFinished(async () => void (await kv('delete', 'newer/users')))
  const incomplete = { code: 1, err: expect.stringMatching(/incomplete.*\n {2}newer: .*version 2/) }
  expect(await find('users', 'email', 'x')).toMatchObject({
    ...incomplete,
    out: 'no readable actors match "x"\n',
  })
  const result = await find('users', 'code', '42', '--json')
  expect(result).toMatchObject(incomplete)
  expect(JSON.parse(result.out)).toMatchObject({
    actors: [{ key: 'ann' }, { key: 'bo' }],
    unreadable: [{ key: 'newer' }],
  })
})
