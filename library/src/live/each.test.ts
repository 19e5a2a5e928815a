import { expect, test } from 'vitest'
import { actor, each, query, range } from '../index.ts'
import { Lot, observe, playLive, sleep } from './live.fixture.ts'

const Post = actor({
  type: 'posts',
  state: () => ({ tags: [] as string[] }),
  index: { tag: each(post => post.tags) },
})

test.each([
  ['a member', 1, undefined],
  ['a client', 3, undefined],
  ['a member with five groups', 1, 3],
])('[OQ33] [LQ2] a live query on %s follows every entry of a row', (_, at, replicas) => {
  const later = range({ gte: 'm' })
  const found = query({ run: async db => (await db.find(Post, 'tag', later)).map(({ key }) => key).join('') })
  const total = query({ run: db => db.count(Post, 'tag', later) })
  return playLive(
    { found, total },
    async ({ apps: [app], connect }) => {
      const [client] = connect(at)
      const seen = [observe(client.found), observe(client.total)]
      const after = async (write: Promise<unknown>) => {
        await write
        await sleep(500)
        return seen.map(({ data }) => data()).join()
      }
      expect(await after(app.get(Post, 'p').create({ tags: ['a'] }))).toBe(',0')
      expect(await after(app.get(Post, 'p').update({ tags: ['a', 'm', 'z'] }))).toBe('pp,2')
      expect(await after(app.get(Post, 'q').create({ tags: ['b', 'n', 'c'] }))).toBe('pqp,3')
      expect(await after(app.get(Post, 'p').update({ tags: ['a', 'z'] }))).toBe('qp,2')
      expect(await after(app.get(Post, 'q').delete())).toBe('p,1')
    },
    { replicas, actors: [Lot, Post] },
  )
})
