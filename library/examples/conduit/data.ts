/** The data layer. `user` is the key of the user who is signed in, or `''` for a visitor. */
import type { Database, Job, StateOf, Transaction } from 'synod'
import { actor, each, job, range, unique } from 'synod'
import { Forbidden, found } from './errors.ts'
import type { Changes, Draft, Filter, Page } from './schemas.ts'

const signed = () => ({ author: '', body: '', createdAt: new Date(0), updatedAt: new Date(0) })
export const User = actor({
  type: 'users',
  state: () => ({ username: '', email: '', passwordHash: '', bio: '', image: '' }),
  index: { username: unique('username'), email: unique('email') },
})
export const Article = actor({
  type: 'articles',
  state: () => ({ slug: '', title: '', description: '', tagList: [] as string[], ...signed() }),
  index: {
    slug: unique('slug'),
    // An empty author or tag stands for any, so one index serves each combination of these filters.
    recent: each(({ author, tagList, createdAt }) =>
      ['', author].flatMap(by => ['', ...tagList].map(tag => [by, tag, createdAt] as const)),
    ),
  },
})
// The keys of these three are `user/author`, `article/id` and `article/user`.
export const Follow = actor({ type: 'follows', state: () => ({ author: '' }) })
export const Comment = actor({ type: 'comments', state: () => ({ id: 0, ...signed() }) })
export const Favorite = actor({
  type: 'favorites',
  state: () => ({ article: '', user: '' }),
  index: { user: 'user' },
})
const Cleanup: Job<{ key: string }, void> = job({
  type: 'cleanups',
  run: ({ key }: { key: string }, context) => context.transaction('batch', tx => deleteDependents(tx, key)),
})
export const model = { actors: [User, Article, Follow, Comment, Favorite], runs: [Cleanup] }
export type Row = { key: string; state: StateOf<typeof Article> }

export async function findUser(db: Database, index: 'username' | 'email', value: string) {
  return (await db.find(User, index, value))[0]
}

export async function profile(db: Database, user: string, key: string) {
  const { username, bio, image } = (await db.read(User, key)).state
  const following = user !== '' && (await db.exists(Follow, `${user}/${key}`))
  return { username, bio: bio || null, image: image || null, following }
}

export async function setFollowing(tx: Transaction, user: string, username: string, isOn: boolean) {
  const author = found(await findUser(tx, 'username', username), 'profile').key
  const follow = tx.get(Follow, `${user}/${author}`)
  if (!isOn) await follow.delete()
  else if (!(await follow.get())) await follow.create({ author })
  return profile(tx, user, author)
}

export async function findArticle(db: Database, slug: string, owner?: string): Promise<Row> {
  const article = found((await db.find(Article, 'slug', slug))[0], 'article')
  if (owner !== undefined && article.state.author !== owner) throw new Forbidden('article')
  return article
}

export async function articleView(db: Database, user: string, { key, state }: Row) {
  const favoritesCount = await db.count(Favorite, `${key}/`)
  const favorited = user !== '' && (await db.exists(Favorite, `${key}/${user}`))
  return { ...state, favorited, favoritesCount, author: await profile(db, user, state.author) }
}

async function freeSlug(tx: Transaction, title: string, key: string): Promise<string> {
  const slug = (title.toLowerCase().match(/[\p{L}\p{N}]+/gu) ?? ['article']).join('-')
  const [other] = await tx.find(Article, 'slug', slug)
  return slug === 'feed' || (other && other.key !== key) ? `${slug}-${key.slice(0, 8)}` : slug
}

export async function createArticle(tx: Transaction, author: string, draft: Draft): Promise<Row> {
  const [key, now] = [crypto.randomUUID(), new Date()]
  const fields = { ...draft, author, slug: await freeSlug(tx, draft.title, key) }
  return { key, state: await tx.get(Article, key).create({ ...fields, createdAt: now, updatedAt: now }) }
}

export async function updateArticle(tx: Transaction, user: string, old: string, changes: Changes) {
  const { key, state } = await findArticle(tx, old, user)
  const slug = changes.title && changes.title !== state.title ? await freeSlug(tx, changes.title, key) : old
  return { key, state: await tx.get(Article, key).update({ ...changes, slug, updatedAt: new Date() }) }
}

export async function deleteArticle(tx: Transaction, user: string, slug: string): Promise<void> {
  const { key } = await findArticle(tx, slug, user)
  await tx.get(Article, key).delete()
  await deleteDependents(tx, key)
}

/** Deletes one batch, and leaves the rest to a job. Without their article, those rows are unreachable. */
async function deleteDependents(tx: Transaction, key: string): Promise<void> {
  const comments = await tx.list(Comment, `${key}/`, { limit: 200 })
  const favorites = await tx.list(Favorite, `${key}/`, { limit: 200 })
  for (const comment of comments) await tx.get(Comment, comment.key).delete()
  for (const favorite of favorites) await tx.get(Favorite, favorite.key).delete()
  if (comments.next || favorites.next) await tx.start(Cleanup, { key })
}

export async function setFavorite(tx: Transaction, user: string, slug: string, isOn: boolean) {
  const row = await findArticle(tx, slug)
  const favorite = tx.get(Favorite, `${row.key}/${user}`)
  if (!isOn) await favorite.delete()
  else if (!(await favorite.get())) await favorite.create({ article: row.key, user })
  return row
}

const newest = (rows: Row[], { limit, offset }: Page): Row[] =>
  rows.toSorted((a, b) => +b.state.createdAt - +a.state.createdAt).slice(offset, offset + limit)

async function pageView(db: Database, user: string, rows: readonly Row[], articlesCount: number) {
  const views = await Promise.all(rows.map(row => articleView(db, user, row)))
  return { articles: views.map(({ body: _, ...view }) => view), articlesCount }
}

export async function listArticles(db: Database, user: string, { tag = '', ...filter }: Filter, page: Page) {
  const keyOf = async (name = '') => name && ((await findUser(db, 'username', name))?.key ?? 'unknown')
  const [author, fan] = [await keyOf(filter.author), await keyOf(filter.favorited)]
  if (fan === '') {
    const match = range({ prefix: [author, tag] })
    const rows = await db.find(Article, 'recent', match, { ...page, reverse: true })
    return pageView(db, user, rows, await db.count(Article, 'recent', match))
  }
  const keys = (await db.find(Favorite, 'user', fan)).map(({ state }) => state.article)
  const all = await Promise.all(keys.map(async key => ({ key, ...(await db.read(Article, key)) })))
  // A deleted article has the initial state, and so no slug.
  const rows = all.filter(
    ({ state }) => state.slug && ['', state.author].includes(author) && ['', ...state.tagList].includes(tag),
  )
  return pageView(db, user, newest(rows, page), rows.length)
}

export async function feed(db: Database, user: string, page: Page) {
  const follows = await db.list(Follow, `${user}/`)
  const matches = follows.map(({ state }) => range({ prefix: [state.author, ''] }))
  const first = { reverse: true, limit: page.offset + page.limit }
  const rows = await Promise.all(matches.map(match => db.find(Article, 'recent', match, first)))
  const counts = await Promise.all(matches.map(match => db.count(Article, 'recent', match)))
  const total = counts.reduce((sum, count) => sum + count, 0)
  return pageView(db, user, newest(rows.flat(), page), total)
}

/** Skips from each tag to the next one in the index, so it reads one article per tag. */
export async function listTags(db: Database, after = ''): Promise<string[]> {
  const [row] = await db.find(Article, 'recent', range({ prefix: [''], gt: after }), { limit: 1 })
  const tag = row?.state.tagList.toSorted().find(tag => tag > after)
  return tag === undefined ? [] : [tag, ...(await listTags(db, tag))]
}

export async function addComment(tx: Transaction, author: string, slug: string, body: string) {
  const [{ key }, now] = [await findArticle(tx, slug), new Date()]
  let id = now.getTime()
  while (await tx.exists(Comment, `${key}/${id}`)) id += 1
  await tx.get(Comment, `${key}/${id}`).create({ id, author, body, createdAt: now, updatedAt: now })
  return { id, body, createdAt: now, updatedAt: now, author: await profile(tx, author, author) }
}

export async function listComments(db: Database, user: string, slug: string) {
  const { key } = await findArticle(db, slug)
  const states = (await db.list(Comment, `${key}/`, { reverse: true, limit: 1_000 })).map(row => row.state)
  return Promise.all(states.map(async one => ({ ...one, author: await profile(db, user, one.author) })))
}

export async function deleteComment(tx: Transaction, user: string, slug: string, id: number): Promise<void> {
  const comment = tx.get(Comment, `${(await findArticle(tx, slug)).key}/${id}`)
  if (found(await comment.get(), 'comment').author !== user) throw new Forbidden('comment')
  await comment.delete()
}
