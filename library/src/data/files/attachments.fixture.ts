/** The example of docs/how-to/files.md. A test checks that the guide shows exactly this code. */
import { Hono } from 'hono'
import { type Application, actor, FileRejected, type StoredFile, type Transaction } from '../../index.ts'

export const Post = actor({ type: 'posts', state: () => ({ text: '', files: [] as StoredFile[] }) })

/** `tenantOf` authenticates a request, and throws if it cannot. */
export function fileRoutes(app: Application, tenantOf: (request: Request) => string): Hono {
  return new Hono()
    .put('/files', async c => {
      const options = { name: c.req.query('name') ?? '', type: c.req.header('content-type') ?? '' }
      try {
        return c.json(
          await app.files.put(tenantOf(c.req.raw), c.req.raw.body, { ...options, maxBytes: 10e6 }),
        )
      } catch (error) {
        if (!(error instanceof FileRejected)) throw error
        return c.text(error.message, error.reason === 'tooLarge' ? 413 : 400)
      }
    })
    .get('/posts/:post/files/:id', c => {
      const key = `${tenantOf(c.req.raw)}/${c.req.param('post')}`
      return app.files.respond(Post, key, c.req.param('id'), c.req.raw)
    })
}

export async function publish(tx: Transaction, key: string, text: string, id: string): Promise<void> {
  const file = await tx.attach(Post, key, id)
  await tx.get(Post, key).create({ text, files: [file] })
}
