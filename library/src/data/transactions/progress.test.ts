import { windowLimits } from '@synod/actors'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import type { Application } from '../../application/application.ts'
import { actor, unique } from '../../index.ts'
import { Draft } from '../model/actors/draft.ts'
import type { Transaction as Tx } from '../model/transaction.ts'
import { type Deployment, deploy } from '../queries/deployments.fixture.ts'

const Post = actor({
  type: 'posts',
  state: () => ({ author: '', slug: '' }),
  index: { author: post => post.author, slug: unique(post => post.slug || undefined) },
})
const actors = [Post]
const post = (app: Pick<Tx, 'get'>, key: string, author: string) => app.get(Post, key).create({ author })

// Every label leaves the window at once, as under the heaviest load.
const defaults = { ...windowLimits }
beforeEach(() => void Object.assign(windowLimits, { bytes: 0 }))
afterEach(() => void Object.assign(windowLimits, defaults))

/** Returns a function that a body can call to make writes outside its transaction. */
function outside(write: () => Promise<unknown>): () => Promise<void> {
  let request = Promise.withResolvers<() => void>()
  const serve = (): Promise<void> =>
    request.promise.then(async done => {
      request = Promise.withResolvers()
      void serve()
      await write()
      done()
    })
  void serve()
  return () => new Promise(done => request.resolve(done))
}

/** Runs `work` while loops write posts of these authors without a pause. */
async function beside<Result>(
  app: Application,
  authors: string[],
  work: () => Promise<Result>,
): Promise<Result> {
  let isOver = false
  const loops = authors.map(async (author, at) => {
    for (let round = 0; !isOver; round++) await post(app, `k${at}.${round}`, author)
  })
  try {
    return await work()
  } finally {
    isOver = true
    await Promise.all(loops)
  }
}

describe.each<[string, number | undefined, boolean]>([
  ['a member', undefined, false],
  ['a client', undefined, true],
  ['a member with replicas', 3, false],
])('on %s', (_, replicas, isClient) => {
  const run = (program: (app: Application, other: Application, deployment: Deployment) => Promise<void>) =>
    deploy({ actors, replicas, deadlineMs: 5_000 }, async deployment => {
      const [first, other] = deployment.members
      await post(other, 'blog/first', 'ann')
      await deployment.environment.sleep(500)
      await program(isClient ? deployment.connect({ actors }) : first, other, deployment)
    })

  test.each<[string, (tx: Tx) => Promise<unknown>]>([
    ['a count', tx => tx.count(Post, 'author', 'ann')],
    ['a page', tx => tx.find(Post, 'author', 'ann', { limit: 1 })],
    ['a list', tx => tx.list(Post, '', { limit: 1 })],
    ['an empty take', tx => tx.take(Post, 'author', 'cy', { validate: true })],
    ['its own write', tx => post(tx, 'draft', 'ann').then(() => tx.find(Post, 'author', 'ann'))],
  ])('[TQ7] a slow retry with %s commits, although it waits for writes that evict the labels', (_, read) =>
    run(async (app, other, { environment }) => {
      let attempts = 0
      const evict = outside(() => post(other, `other${attempts}`, 'bo'))
      await app.transaction(async tx => {
        attempts += 1
        await read(tx)
        await Promise.all([evict(), environment.sleep(100)])
        await post(tx, 'own', 'ann')
      })
      expect(attempts).toBe(2)
    }),
  )

  test.each<[string, (tx: Tx, author: string) => Promise<number>]>([
    ['count', (tx, author) => tx.count(Post, 'author', author)],
    ['page', async (tx, author) => (await tx.find(Post, 'author', author)).length],
  ])('[TQ7] a retry whose %s has changed runs again', (_, read) =>
    run(async (app, other, { environment }) => {
      const seen: number[] = []
      // The second attempt reads another range than the first, so its hold does not keep the writer out.
      const author = () => (seen.length <= 1 ? 'bo' : 'cy')
      const write = outside(() => post(other, `other${seen.length}`, author()))
      await app.transaction(async tx => {
        seen.push(-1)
        seen[seen.length - 1] = await read(tx, author())
        if (seen.length <= 2) await Promise.all([write(), environment.sleep(100)])
      })
      expect(seen).toEqual([0, 0, 1])
    }),
  )

  test('[TQ7] a body that leaves no time for a retry commits after its labels were evicted', () =>
    run(async (app, other, { environment }) => {
      const evict = outside(() => post(other, 'other', 'bo'))
      await app.transaction(async tx => {
        const count = await tx.count(Post, 'author', 'ann')
        await Promise.all([evict(), environment.sleep(3_000)])
        await post(tx, `own${count}`, 'ann')
      })
      expect(await app.exists(Post, 'own1')).toBe(true)
    }))

  test('[TQ8] a transaction commits beside steady writes inside and outside its range', () =>
    run(async (app, other, { environment }) => {
      const counted = await beside(other, ['ann', 'bo', 'bo', 'bo', 'bo', 'bo'], () =>
        app.transaction(async tx => {
          const count = await tx.count(Post, 'author', 'ann')
          await environment.sleep(30)
          await post(tx, 'own', `${count}`)
          return count
        }),
      )
      expect(counted).toBeGreaterThan(1)
    }))

  test('[TQ8] a call adds a unique value beside steady writes', () =>
    run(async (app, other) => {
      const attempts = vi.spyOn(Draft.prototype, 'run')
      await beside(other, Array(12).fill('bo'), () => app.get(Post, 'own').create({ slug: 'hello' }))
      expect((attempts.mock.contexts as Draft[]).filter(({ key }) => key === 'own').length).toBeLessThan(10)
      attempts.mockRestore()
      expect(await app.count(Post, 'slug', 'hello')).toBe(1)
    }))

  test.each<[string, (tx: Tx) => Promise<unknown>, RegExp]>([
    [
      'query',
      tx => tx.count(Post, 'author', 'ann'),
      /1 conflict \(last on a query of posts: a range of posts was read before/,
    ],
    ['row', tx => tx.read(Post, 'later'), /1 conflict \(last key: app\/later\/posts\)/],
  ])('[TQ9] a timeout in the body names the last conflict, on a %s', (_, read, message) =>
    run(async (app, other, { environment }) => {
      const write = outside(() => post(other, 'later', 'ann'))
      let attempts = 0
      const result = app.transaction(async tx => {
        await read(tx)
        await (attempts++ === 0 ? Promise.all([write(), environment.sleep(100)]) : environment.sleep(6_000))
      })
      await expect(result).rejects.toThrow(message)
      await expect(result).rejects.toMatchObject({ name: 'Unavailable', message: /exceeded its deadline/ })
    }),
  )
})
