/** The HTTP API. All requests are idempotent, so clients can retry them. */

import { Hono } from 'hono'
import { type Application, IndefiniteError, Unavailable } from 'synod'
import { buy, Customer, Seat, Show, Sorry } from './actors.ts'

export function routes(app: Application): Hono {
  const seats = '/shows/:show/seats/:seat'
  return new Hono()
    .get('/shows/:show', async c => c.json(await app.get(Show, c.req.param('show')).look()))
    .get(seats, async c => c.json(await app.get(Seat, keyOf(c.req.param())).look()))
    .put(`${seats}/hold/:by`, async c => {
      await app.get(Seat, keyOf(c.req.param())).hold({ by: c.req.param('by') })
      return c.body(null, 204)
    })
    .delete(`${seats}/hold/:by`, async c => {
      await app.get(Seat, keyOf(c.req.param())).release({ by: c.req.param('by') })
      return c.body(null, 204)
    })
    .put(`${seats}/ticket/:by`, async c => {
      const { show, seat, by } = c.req.param()
      await buy(app, show, seat, by)
      return c.body(null, 204)
    })
    .get('/customers/:name', async c => c.json(await app.get(Customer, c.req.param('name')).look()))
    .put('/customers/:name/deposits/:id/:amount{[0-9]{1,6}}', async c => {
      const { name, id, amount } = c.req.param()
      await app.get(Customer, name).deposit({ id, amount: Number(amount) })
      return c.body(null, 204)
    })
    .onError((error, c) => {
      if (error instanceof Sorry) return c.text(`${error.message}\n`, 409)
      if (error instanceof Unavailable) return c.text('Nothing has happened. Please try again.\n', 503)
      if (error instanceof IndefiniteError) return c.text('We cannot tell. Please send it again.\n', 504)
      throw error
    })
}

function keyOf({ show, seat }: { show: string; seat: string }): string {
  return `${show}/${seat}`
}
