/** Runs the guide's saga and transaction against a mock payment service. The card selects what the service does. */
import assert from 'node:assert/strict'
import { EventEmitter, once } from 'node:events'
import { createServer } from 'node:http'
import { text } from 'node:stream/consumers'
import { join } from 'synod'
import { Account } from './accounts.ts'
import { buy } from './buy.ts'
import { Seat } from './seats.ts'

const port = Number(process.argv[2])
process.env.CARDS_URL = `http://127.0.0.1:${port}`
const { Order } = await import('./order.ts')

// The guide's seat, with a way to skip the ten minutes.
const expire = (_seat, _args, { timer }) => timer('release', 0)
Object.assign(Seat.definition.on, { expire })
const app = await join({ actors: [Seat, Account], runs: [Order], data: 'data/failures' })

const charges = new Map()
const cardsByKey = new Map()
const refunds = new EventEmitter()
const cards = createServer(async (request, response) => {
  const [key, body] = [request.headers['idempotency-key'], await text(request)]
  if (request.url === '/refunds') {
    charges.set(body, 'refunded')
    return response.end(() => refunds.emit(cardsByKey.get(body)))
  }
  if (body === 'declined') return response.writeHead(402).end()
  if (charges.has(key)) return response.end(key)
  charges.set(key, 'paid')
  cardsByKey.set(key, body)
  if (body === 'expired') {
    await app.get(Seat, body).expire()
    await app.get(Seat, body).hold({ user: 'bob' })
  }
  if (body !== 'silent') response.end(key)
})
await once(cards.listen(port, '127.0.0.1'), 'listening')

const order = (card, options) => app.run(Order, card, { seat: card, user: 'ann', card }, options)
const refunded = Promise.all(
  ['expired', 'silent'].map(card => once(refunds, card, { signal: AbortSignal.timeout(30_000) })),
)
await order('good')
await assert.rejects(order('declined'), { name: 'Undone', step: 'charge' })
await assert.rejects(order('expired'), { name: 'Undone', step: 'sell' })
await assert.rejects(order('silent', { withinMs: 2_000 }), { name: 'Undone', step: 'charge' })
await refunded
assert.deepEqual([...charges.values()], ['paid', 'refunded', 'refunded'])

await assert.rejects(buy(app, { seat: 'expired', user: 'bob' }), /insufficient credit/)
const ann = app.get(Account, 'ann')
await ann.add({ amount: 100 })
await assert.rejects(buy(app, { seat: 'expired', user: 'ann' }), /hold the seat first/)
assert.equal(await ann.add({ amount: 0 }), 100)
await ann.close()
assert.deepEqual(await app.list(Account, ''), [])

assert.deepEqual(Object.fromEntries((await app.list(Seat, '')).map(({ key, state }) => [key, state])), {
  good: { user: 'ann', isSold: true },
  expired: { user: 'bob', isSold: false },
})
await app.leave()
cards.close().closeAllConnections()
process.stdout.write('passed\n')
