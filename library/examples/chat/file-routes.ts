/** Uploads and downloads. An upload that no post attaches is deleted after a day. */
import { Hono } from 'hono'
import type { Application, LiveRequest } from 'synod'
import { Member, Post, Uploading } from './actors.ts'
import type { Caller } from './auth.ts'

const maxBytes = 10_000_000

type Authenticate = (request: Pick<LiveRequest, 'headers'>) => Promise<Caller | undefined>

export function fileRoutes(app: Application, authenticate: Authenticate): Hono<{ Variables: Caller }> {
  const routes = new Hono<{ Variables: Caller }>()
  routes.use(async (c, next) => {
    const caller = await authenticate({ headers: c.req.header() })
    if (caller === undefined) return c.text('Your session has ended. Sign in again.', 401)
    c.set('user', caller.user)
    return next()
  })
  // A page of another site cannot send a PUT with the user's cookie.
  routes.put('/', async c => {
    if (!(Number(c.req.header('Content-Length')) <= maxBytes))
      return c.text('A file can have up to 10 MB.', 413)
    const { waitMs } = await app.get(Uploading, c.var.user).take()
    if (waitMs > 0) return c.text(`You can upload more files in ${Math.ceil(waitMs / 60_000)} min.`, 429)
    const [name, type] = [c.req.query('name')?.slice(-255) ?? '', c.req.header('Content-Type') ?? '']
    return c.json(await app.files.put(c.var.user, c.req.raw.body, { name, type, maxBytes }))
  })
  routes.get('/:author{[\\w-]{1,64}}/:post{[\\w-]{36}}/:id', async c => {
    const key = `${c.req.param('author')}/${c.req.param('post')}`
    const post = await app.get(Post, key).get()
    if (post === undefined || !(await app.exists(Member, `${c.var.user}/${post.room}`))) return c.notFound()
    return app.files.respond(Post, key, c.req.param('id'), c.req.raw)
  })
  return routes
}
