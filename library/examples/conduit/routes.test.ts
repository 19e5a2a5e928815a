/** Calls the HTTP API of one real process. Password hashes and tokens need real time, which `simulate` lacks. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { type Joined, join } from 'synod'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { tokenFor } from './auth.ts'
import { model } from './data.ts'
import { routes } from './routes.ts'

vi.setConfig({ testTimeout: 60_000, hookTimeout: 60_000 })
const folder = mkdtempSync(`${tmpdir()}/conduit-`)
let app: Joined
let api: ReturnType<typeof routes>

beforeAll(async () => {
  app = await join({ ...model, data: folder })
  api = routes(app, 'the secret of the test')
})
afterAll(async () => {
  await app.leave()
  rmSync(folder, { recursive: true })
})

/** Returns a function that sends a request such as `GET /tags`, and resolves to the status and the fields of the response. */
function clientWith(token?: string) {
  return async (request: string, body?: unknown) => {
    const [method = '', path] = request.split(' ')
    const headers = token === undefined ? {} : { Authorization: `Token ${token}` }
    const response = await api.request(`/api${path}`, { method, headers, body: JSON.stringify(body) })
    return { status: response.status, ...JSON.parse((await response.text()) || '{}') }
  }
}
type Client = ReturnType<typeof clientWith>

const visitor = clientWith()
const password = 'a long password'
const account = (username: string) => ({ username, email: `${username}@example.test`, password })
const register = async (username: string): Promise<Client> =>
  clientWith((await visitor('POST /users', { user: account(username) })).user.token)
const publish = async (author: Client, title: string, tagList?: string[]) =>
  (await author('POST /articles', { article: { title, description: 'd', body: 'b', tagList } })).article
const failure = (status: number, subject: string, message: string) => ({
  status,
  errors: { [subject]: [message] },
})

test('a user registers, changes the account, and signs in', async () => {
  const ann = await register('ann')
  await register('amy')
  const taken = (field: string) => failure(409, field, 'has already been taken')
  expect(await visitor('POST /users', { user: { ...account('a'), username: 'ann' } })).toEqual(
    taken('username'),
  )
  expect(await ann('PUT /user', { user: { email: 'AMY@example.test' } })).toEqual(taken('email'))

  await ann('PUT /user', { user: { bio: 'hello', image: 'a.png', password: 'another password' } })
  await ann('PUT /user', { user: { image: null, passwordHash: 'ignored' } })
  const user = {
    email: 'ann@example.test',
    username: 'ann',
    bio: 'hello',
    image: null,
    token: expect.any(String),
  }
  expect(await ann('GET /user')).toEqual({ status: 200, user })
  const login = (password: string) => visitor('POST /users/login', { user: { email: user.email, password } })
  expect(await login('another password')).toEqual({ status: 200, user })
  expect(await login(password)).toEqual(failure(401, 'credentials', 'invalid'))
})

test('invalid requests are rejected', async () => {
  const login = (email: unknown) => visitor('POST /users/login', { user: { email, password } })
  expect(await login('')).toEqual(failure(422, 'email', "can't be blank"))
  expect(await login({})).toEqual(failure(422, 'email', 'is invalid'))
  expect(await visitor('GET /articles/feed')).toEqual(failure(401, 'token', 'is missing'))
  const stranger = clientWith(await tokenFor('key', 'another secret'))
  expect(await stranger('GET /user')).toEqual(failure(401, 'token', 'is invalid'))
  expect(await visitor('POST /users')).toEqual(failure(422, 'body', 'is not JSON'))
  expect(await visitor('GET /articles?limit=-1')).toMatchObject({ status: 422 })
  expect(await visitor(`GET /articles/${'a'.repeat(2_000)}`)).toEqual(failure(404, 'article', 'not found'))
  expect(await visitor(`GET /profiles/${'a'.repeat(2_000)}`)).toEqual(failure(404, 'profile', 'not found'))
})

test('only its author changes or deletes an article or a comment', async () => {
  const [bob, ben] = [await register('bob'), await register('ben')]
  const slugs = [
    await publish(bob, 'Hello, World'),
    await publish(bob, 'hello world'),
    await publish(bob, 'Feed'),
  ]
  expect(slugs.map(({ slug }) => slug).join()).toMatch(/^hello-world,hello-world-\w{8},feed-\w{8}$/)
  const { comment } = await ben('POST /articles/hello-world/comments', { comment: { body: 'first' } })
  const changes = { article: { title: 'Renamed' } }
  expect(await ben('PUT /articles/hello-world', changes)).toEqual(failure(403, 'article', 'forbidden'))
  expect((await bob('PUT /articles/hello-world', changes)).article).toMatchObject({
    slug: 'renamed',
    body: 'b',
  })
  expect(await visitor('GET /articles/hello-world')).toEqual(failure(404, 'article', 'not found'))

  expect(await visitor('GET /articles/renamed/comments')).toEqual({ status: 200, comments: [comment] })
  const deletion = `DELETE /articles/renamed/comments/${comment.id}`
  expect(await bob(deletion)).toEqual(failure(403, 'comment', 'forbidden'))
  expect(await ben(deletion)).toEqual({ status: 204 })
  expect(await ben(deletion)).toEqual(failure(404, 'comment', 'not found'))
  expect(await ben('DELETE /articles/renamed')).toEqual(failure(403, 'article', 'forbidden'))
  expect(await bob('DELETE /articles/renamed')).toEqual({ status: 204 })
  expect(await visitor('GET /articles/renamed')).toMatchObject({ status: 404 })
})

test('lists and the feed are filtered, counted and paginated', async () => {
  const [cem, cho, cyd] = [await register('cem'), await register('cho'), await register('cyd')]
  await publish(cem, 'one', ['raft', 'paxos'])
  await publish(cho, 'two', ['paxos'])
  await publish(cem, 'three', ['vr'])
  for (const path of ['one/favorite', 'one/favorite', 'two/favorite']) await cyd(`POST /articles/${path}`)
  for (const name of ['cem', 'cho']) await cyd(`POST /profiles/${name}/follow`)
  const listed = async (query: string) => {
    const { articles, articlesCount } = await cyd(`GET /articles${query}`)
    return `${articlesCount}: ${articles.map(({ slug }: { slug: string }) => slug)}`
  }
  expect(await listed('?tag=paxos')).toBe('2: two,one')
  expect(await listed('?tag=paxos&author=cem')).toBe('1: one')
  expect(await listed('?author=cem&offset=1')).toBe('2: one')
  expect(await listed('?author=missing')).toBe('0: ')
  expect(await listed('?favorited=cyd')).toBe('2: two,one')
  expect(await listed('?favorited=cyd&tag=raft')).toBe('1: one')
  expect(await listed('?favorited=cyd&author=cho')).toBe('1: two')
  expect(await listed('/feed?limit=2&offset=1')).toBe('3: two,one')
  const [first] = (await cyd('GET /articles?tag=raft')).articles
  expect(first).toMatchObject({ favorited: true, favoritesCount: 1, author: { following: true } })
  expect(first).not.toHaveProperty('body')
  expect((await visitor('GET /tags')).tags).toEqual(['paxos', 'raft', 'vr'])

  expect((await cyd('DELETE /profiles/cem/follow')).profile.following).toBe(false)
  expect((await cyd('DELETE /articles/one/favorite')).article.favoritesCount).toBe(0)
  await cem('PUT /articles/one', { article: { tagList: [] } })
  expect([await listed('/feed'), await listed('?favorited=cyd')]).toEqual(['1: two', '1: two'])
  expect((await visitor('GET /tags')).tags).toEqual(['paxos', 'vr'])
})
