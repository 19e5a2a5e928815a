/** Runs the data layer with concurrent callers, while members and links fail. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Application, Transaction } from 'synod'
import { IndefiniteError, simulate, Unavailable, UniqueViolation } from 'synod'
import { describe, expect, test } from 'vitest'
import * as data from './data.ts'
import { ApiError } from './errors.ts'

const { Article, Comment, Favorite, User, model } = data
const page = { limit: 100, offset: 0 }
const draft = { title: 'Paxos', description: 'd', body: 'b', tagList: ['consensus'] }
const users = ['u0', 'u1', 'u2', 'u3']

/** Retries a transaction until its outcome is known. Resolves to undefined if the application has rejected it. */
async function write<Result>(app: Application, body: (tx: Transaction) => Promise<Result>) {
  const key = crypto.randomUUID()
  for (;;) {
    try {
      return await app.once(key, body)
    } catch (error) {
      if (error instanceof ApiError || error instanceof UniqueViolation) return undefined
      if (!(error instanceof Unavailable || error instanceof IndefiniteError)) throw error
      await sleep(1_000)
    }
  }
}

const each = (act: (user: string) => Promise<unknown>) => Promise.all(users.map(act))

describe.each([{}, { replicas: 3, clients: 2 }])('%j', { timeout: 1_200_000 }, cluster => {
  const options = { ...model, ...cluster, seeds: Number(process.env.SEEDS ?? 10) }

  test('usernames, addresses and slugs stay unique', () =>
    simulate(
      options,
      app =>
        each(async user => {
          await write(app, tx => tx.get(User, `a${user}`).create({ username: 'same', email: `a${user}` }))
          await write(app, tx => tx.get(User, `b${user}`).create({ username: user, email: 'same' }))
          await write(app, tx => data.createArticle(tx, user, draft))
        }),
      async app => {
        expect((await app.list(User, '')).map(({ key }) => key[0])).toEqual(['a', 'b'])
        const slugs = new Set((await app.list(Article, '')).map(({ state }) => state.slug))
        expect([slugs.size, slugs.has('paxos')]).toEqual([users.length, true])
      },
    ))

  test('repeated favorites and follows count once, and no comment is lost', () =>
    simulate(
      options,
      async app => {
        await write(app, tx => tx.get(User, 'ann').create({ username: 'ann', email: 'ann' }))
        await write(app, tx => data.createArticle(tx, 'ann', draft))
        const react = async (user: string) => {
          await write(app, tx => data.addComment(tx, user, 'paxos', 'hello'))
          await write(app, tx => data.setFavorite(tx, user, 'paxos', true))
          await write(app, tx => data.setFollowing(tx, user, 'ann', true))
        }
        await Promise.all([each(react), each(react)])
        await write(app, tx => data.setFavorite(tx, 'u0', 'paxos', false))
      },
      async app => {
        expect(await app.query(db => data.feed(db, 'u1', page))).toMatchObject({
          articles: [{ favorited: true, favoritesCount: users.length - 1, author: { following: true } }],
          articlesCount: 1,
        })
        expect(await app.query(db => data.listComments(db, '', 'paxos'))).toHaveLength(2 * users.length)
      },
    ))

  test('a deletion leaves nothing behind, although users keep reacting', () =>
    simulate(
      options,
      async app => {
        await write(app, tx => data.createArticle(tx, 'ann', draft))
        const reactions = each(async user => {
          for (
            let isOn = true;
            await write(app, tx => data.setFavorite(tx, user, 'paxos', isOn));
            isOn = !isOn
          )
            await write(app, tx => data.addComment(tx, user, 'paxos', 'hello'))
        })
        await sleep(100 * Math.random())
        await write(app, tx => data.deleteArticle(tx, 'ann', 'paxos'))
        await reactions
      },
      async app => {
        await sleep(60_000)
        expect(await Promise.all([Article, Comment, Favorite].map(type => app.count(type)))).toEqual([
          0, 0, 0,
        ])
        expect(await app.query(db => data.listTags(db))).toEqual([])
      },
    ))
})

test('an article with more dependents than fit into a transaction is deleted', { timeout: 120_000 }, () =>
  simulate({ ...model, faults: false }, async app => {
    await app.get(User, 'u999').create({ username: 'fan' })
    const { key } = await app.transaction(tx => data.createArticle(tx, 'ann', draft))
    const ids = Array.from({ length: 1_000 }, (_, id) => id)
    await Promise.all(
      ids.map(id => app.get(Favorite, `${key}/u${id}`).create({ article: key, user: `u${id}` })),
    )
    await Promise.all(ids.slice(500).map(id => app.get(Comment, `${key}/${id}`).create({ id })))

    await app.transaction(tx => data.deleteArticle(tx, 'ann', 'paxos'))
    const favorites = await app.query(db => data.listArticles(db, '', { favorited: 'fan' }, page))
    expect(favorites).toEqual({ articles: [], articlesCount: 0 })
    await sleep(60_000)
    expect([await app.count(Comment), await app.count(Favorite)]).toEqual([0, 0])
  }),
)
