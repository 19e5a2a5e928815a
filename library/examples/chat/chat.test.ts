/** Tests the API through the same client as the page uses, in virtual time. */
import { setTimeout as sleep } from 'node:timers/promises'
import { type Application, type LiveRequest, serve, simulate } from 'synod'
import type { LiveClient } from 'synod/browser'
import { expect, test } from 'vitest'
import { actors, Post, Purge } from './actors.ts'
import { api } from './api.ts'

const options = { actors, runs: [Purge] }

/** Better Auth checks cookies with asynchronous cryptography, whose timing a seed does not determine. */
function mockAuthenticate({ token = '' }: LiveRequest) {
  return { user: token, name: token }
}

function signIn(app: Application, user: string): LiveClient<typeof api> {
  return serve(app, { api, authenticate: mockAuthenticate }).client({ token: user, timeoutMs: 600_000 })
}

test('only the members of a room read it, post to it and find its posts', () =>
  simulate({ ...options, faults: false }, async app => {
    const [ann, bob] = [signIn(app, 'ann'), signIn(app, 'bob')]
    const room = await ann.create('Plans')
    await ann.post({ room, text: "Don't tell", files: [] })
    const search = async () => (await bob.search.read({ text: 'dont', offset: 0 })).total
    await expect(bob.posts.read({ room, limit: 9 })).rejects.toThrow('not in this room')
    await expect(bob.post({ room, text: 'Hello', files: [] })).rejects.toThrow('not in this room')
    expect(await search()).toBe(0)
    await bob.enter(room)
    expect(await search()).toBe(1)
    await bob.leave(room)
    expect(await search()).toBe(0)
  }))

test('a user who posts too often must wait', () =>
  simulate({ ...options, faults: false }, async app => {
    const ann = signIn(app, 'ann')
    const post = { room: await ann.create('Plans'), text: 'Hello', files: [] }
    for (let count = 1; count < 10; count++) await ann.post(post)
    await expect(ann.post(post)).rejects.toMatchObject({ code: 'LIMIT_EXCEEDED' })
    await sleep(30_000)
    await ann.post(post)
  }))

test('under faults, a purge deletes all posts of its user, and no others', { timeout: 600_000 }, () =>
  simulate({ ...options, seeds: Number(process.env.SEEDS ?? 10) }, async app => {
    const [ann, bob] = [signIn(app, 'ann'), signIn(app, 'bob')]
    const room = await ann.create('Plans')
    await bob.enter(room)
    for (const client of [ann, bob, ann]) await client.post({ room, text: 'Hello', files: [] })
    await ann.purge()
    await new Promise(resolve =>
      ann.purgeStatus.subscribe(undefined, ({ data }) => data?.result && resolve(0)),
    )
    expect((await app.list(Post, '')).map(({ state }) => state.author)).toEqual(['bob'])
  }),
)
