/** The HTTP API of the RealWorld specification. A write is one transaction, and a read is one snapshot. */
import { type Context, Hono } from 'hono'
import { bodyLimit } from 'hono/body-limit'
import { cors } from 'hono/cors'
import { HTTPException } from 'hono/http-exception'
import type { Application, StateOf } from 'synod'
import { IndefiniteError, Unavailable, UniqueViolation } from 'synod'
import { z } from 'zod'
import { hashPassword, isPassword, tokenFor, userOf } from './auth.ts'
import * as data from './data.ts'
import { ApiError, found } from './errors.ts'
import { Changes, Draft, Filter, Login, NewComment, Page, Registration, UserChanges } from './schemas.ts'

type Env = { Variables: { user: string } }

/** `secret` signs the tokens, and must be the same in all processes. */
export function routes(app: Application, secret: string): Hono<Env> {
  return new Hono<Env>()
    .use(cors(), bodyLimit({ maxSize: 1 << 20 }), async (c, next) => {
      c.set('user', await userOf(c.req.header('Authorization'), secret))
      await next()
    })
    .route('/api', userRoutes(app, secret))
    .route('/api/articles', articleRoutes(app))
    .get('/api/tags', async c => c.json({ tags: await app.query(db => data.listTags(db)) }))
    .onError(respondWithError)
}

function userRoutes(app: Application, secret: string): Hono<Env> {
  const view = async (key: string, { email, username, bio, image }: StateOf<typeof data.User>) => ({
    user: { email, username, bio: bio || null, image: image || null, token: await tokenFor(key, secret) },
  })
  return new Hono<Env>()
    .post('/users', async c => {
      const { password, ...fields } = await bodyOf(c, 'user', Registration)
      const [key, passwordHash] = [crypto.randomUUID(), await hashPassword(password)]
      return c.json(await view(key, await app.get(data.User, key).create({ ...fields, passwordHash })), 201)
    })
    .post('/users/login', async c => {
      const { email, password } = await bodyOf(c, 'user', Login)
      const user = await data.findUser(app, 'email', email)
      if (user === undefined || !(await isPassword(password, user.state.passwordHash)))
        throw new ApiError(401, 'credentials', 'invalid')
      return c.json(await view(user.key, user.state))
    })
    .get('/user', async c => {
      const user = signedIn(c)
      return c.json(await view(user, found(await app.get(data.User, user).get(), 'user')))
    })
    .put('/user', async c => {
      const user = signedIn(c)
      const { password, ...fields } = await bodyOf(c, 'user', UserChanges)
      const passwordHash = password && (await hashPassword(password))
      return c.json(await view(user, await app.get(data.User, user).update({ ...fields, passwordHash })))
    })
    .get('/profiles/:username', async c => {
      const profile = await app.query(async db => {
        const { key } = found(await data.findUser(db, 'username', c.req.param('username')), 'profile')
        return data.profile(db, c.var.user, key)
      })
      return c.json({ profile })
    })
    .on(['POST', 'DELETE'], '/profiles/:username/follow', async c => {
      const [user, username, isOn] = [signedIn(c), c.req.param('username'), c.req.method === 'POST']
      return c.json({ profile: await app.transaction(tx => data.setFollowing(tx, user, username, isOn)) })
    })
}

function articleRoutes(app: Application): Hono<Env> {
  // This runs after the commit. In the transaction, the count would conflict with every new favorite of the article.
  const view = async (user: string, row: data.Row) => ({
    article: await app.query(db => data.articleView(db, user, row)),
  })
  return new Hono<Env>()
    .get('/', async c => {
      const [filter, page] = [Filter.parse(c.req.query()), Page.parse(c.req.query())]
      return c.json(await app.query(db => data.listArticles(db, c.var.user, filter, page)))
    })
    .get('/feed', async c => {
      const [user, page] = [signedIn(c), Page.parse(c.req.query())]
      return c.json(await app.query(db => data.feed(db, user, page)))
    })
    .post('/', async c => {
      const [user, draft] = [signedIn(c), await bodyOf(c, 'article', Draft)]
      return c.json(await view(user, await app.transaction(tx => data.createArticle(tx, user, draft))), 201)
    })
    .get('/:slug', async c => {
      const article = await app.query(async db =>
        data.articleView(db, c.var.user, await data.findArticle(db, c.req.param('slug'))),
      )
      return c.json({ article })
    })
    .put('/:slug', async c => {
      const [user, slug, changes] = [signedIn(c), c.req.param('slug'), await bodyOf(c, 'article', Changes)]
      return c.json(
        await view(user, await app.transaction(tx => data.updateArticle(tx, user, slug, changes))),
      )
    })
    .delete('/:slug', async c => {
      const user = signedIn(c)
      await app.transaction(tx => data.deleteArticle(tx, user, c.req.param('slug')))
      return c.body(null, 204)
    })
    .on(['POST', 'DELETE'], '/:slug/favorite', async c => {
      const [user, slug, isOn] = [signedIn(c), c.req.param('slug'), c.req.method === 'POST']
      return c.json(await view(user, await app.transaction(tx => data.setFavorite(tx, user, slug, isOn))))
    })
    .get('/:slug/comments', async c =>
      c.json({ comments: await app.query(db => data.listComments(db, c.var.user, c.req.param('slug'))) }),
    )
    .post('/:slug/comments', async c => {
      const [user, slug, { body }] = [
        signedIn(c),
        c.req.param('slug'),
        await bodyOf(c, 'comment', NewComment),
      ]
      return c.json({ comment: await app.transaction(tx => data.addComment(tx, user, slug, body)) }, 201)
    })
    .delete('/:slug/comments/:id', async c => {
      const [user, { slug, id }] = [signedIn(c), c.req.param()]
      await app.transaction(tx => data.deleteComment(tx, user, slug, Number(id)))
      return c.body(null, 204)
    })
}

function signedIn(c: Context<Env>): string {
  if (c.var.user === '') throw new ApiError(401, 'token', 'is missing')
  return c.var.user
}

async function bodyOf<Output>(c: Context, name: string, schema: z.ZodType<Output>): Promise<Output> {
  return schema.parse((await c.req.json())?.[name])
}

function respondWithError(error: Error, c: Context): Response {
  const errors = (subject: string, message: string) => ({ errors: { [subject]: [message] } })
  if (error instanceof ApiError) return c.json(errors(error.subject, error.message), error.status)
  if (error instanceof UniqueViolation) return c.json(errors(error.index, 'has already been taken'), 409)
  if (error instanceof z.ZodError) {
    const messages = error.issues.map(({ path: [field = 'body'], message }) => [field, [message]])
    return c.json({ errors: Object.fromEntries(messages) }, 422)
  }
  if (error instanceof SyntaxError) return c.json(errors('body', 'is not JSON'), 422)
  if (error instanceof HTTPException) return error.getResponse()
  if (error instanceof Unavailable) return c.json(errors('server', 'is unavailable; try again'), 503)
  if (error instanceof IndefiniteError) return c.json(errors('request', 'may have taken effect'), 504)
  console.error(error)
  return c.json(errors('server', 'has failed'), 500)
}
