/** The HTTP API, and a page for each room that is updated by server-sent events. */
import { readFileSync } from 'node:fs'
import { Hono } from 'hono'
import { streamSSE } from 'hono/streaming'
import { type Application, Invalid, type Update } from 'synod'
import { Room, Visitor } from './actors.ts'

const page = readFileSync(new URL('page.html', import.meta.url), 'utf8')

export function routes(app: Application): Hono {
  return new Hono()
    .get('/', c => c.redirect('/lobby'))
    .get('/:room', c => c.html(page))
    .post('/:room/messages', async c => {
      await app.get(Room, c.req.param('room')).say(await c.req.json())
      return c.body(null, 204)
    })
    .put('/:room/visitors/:name', async c => {
      await app.get(Visitor, `${c.req.param('room')}/${c.req.param('name')}`).stay()
      return c.body(null, 204)
    })
    .get('/:room/live', c =>
      streamSSE(c, async stream => {
        const follow = async (event: string, updates: AsyncIterable<Update<object>>) => {
          for await (const update of updates) {
            await stream.writeSSE({ event, data: JSON.stringify(update) })
          }
        }
        const room = c.req.param('room')
        const { signal } = c.req.raw
        await Promise.all([
          follow('room', app.watch(Room, room, { signal })),
          follow('visitors', app.watch(Visitor, `${room}/`, { signal })),
        ])
      }),
    )
    .onError((error, c) => c.text(`${error.message}\n`, error instanceof Invalid ? 400 : 503))
}
