/** `GET /api/views/NAME?…`: each view once, for programs. */
import { problem } from '@synod/cli/edge'
import { Hono } from 'hono'
import { views } from './index.ts'
import { type Sources, Unreadable, type View } from './view.ts'

export function viewRoutes(sources: Sources): Hono {
  const app = new Hono()
  app.get('/api/views', c => c.json(Object.keys(views)))
  app.get('/api/views/:name', async c => {
    const name = c.req.param('name')
    const view: View | undefined = Object.hasOwn(views, name)
      ? (views as Record<string, View>)[name]
      : undefined
    if (view === undefined) {
      return problem(
        c,
        404,
        'not-found',
        `unknown view ${name}; available views: ${Object.keys(views).join(', ')}`,
      )
    }
    const query = view.query.safeParse(c.req.query())
    if (!query.success) {
      const flaws = query.error.issues.map(({ path, message }) => `${path.join('.')}: ${message}`)
      return problem(c, 400, 'bad-request', flaws.join('; '))
    }
    try {
      return c.json(await view.read(query.data, sources))
    } catch (error) {
      if (!(error instanceof Unreadable)) throw error
      const type = { 400: 'bad-request', 403: 'forbidden', 404: 'not-found', 503: 'unavailable' } as const
      return problem(c, error.status, type[error.status], error.message)
    }
  })
  return app
}
