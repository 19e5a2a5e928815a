/** The HTTP API, the web page, and the server-sent events that update it. */
import { readFileSync } from 'node:fs'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { text } from 'node:stream/consumers'
import { type Actor, type Application, IndefiniteError, Unavailable, Undone } from 'synod'
import { actors, Courier, Order, Packet, type placingWith, Wallet, withinMs } from './actors.ts'

const page = readFileSync(new URL('page.html', import.meta.url))

type Placing = ReturnType<typeof placingWith>
type Answer = readonly [status: number, body: unknown]
/** `id`: the part of the path after the name. */
type Route = (app: Application, Placing: Placing, id: string, body: Record<string, string>) => Promise<Answer>

/** All actions are idempotent, so clients and proxies can retry them. */
const routes: Readonly<Record<string, Route>> = {
  async 'PUT orders'(app, Placing, id, { customer = '', dish = '' }) {
    const { packet, courier } = await app.run(Placing, id, { customer, dish }, { withinMs })
    return [201, { packet, courier }]
  },
  async 'PUT deliveries'(app, _, id) {
    await app.transaction(async tx => {
      const order = tx.get(Order, id)
      const { status, packet, courier } = await order.look()
      if (status !== 'placed') return
      await order.end({ status: 'delivered' })
      await tx.get(Packet, packet).eat()
      await tx.get(Courier, courier).release()
    })
    return [204, undefined]
  },
  async 'PUT packets'(app, _, id) {
    await app.get(Packet, id).cook({ dish: id.slice(0, id.indexOf('/')) })
    return [204, undefined]
  },
  async 'PUT couriers'(app, _, id) {
    await app.get(Courier, id).come()
    return [204, undefined]
  },
  async 'PUT gifts'(app, _, id, { customer = '' }) {
    await app.once(`gift/${id}`, tx => tx.get(Wallet, customer).add({ amount: 5 }))
    return [204, undefined]
  },
}

export async function serve(
  app: Application,
  Placing: Placing,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  try {
    const [, name = '', ...rest] = decodeURIComponent(request.url ?? '/').split('/')
    if (name === '') return void response.writeHead(200, { 'Content-Type': 'text/html' }).end(page)
    if (name === 'live') return await follow(app, response)
    const route = routes[`${request.method} ${name}`]
    if (route === undefined) return void response.writeHead(404).end()
    const body = JSON.parse((await text(request)) || '{}')
    const [status, answer] = await route(app, Placing, rest.join('/'), body)
    response.writeHead(status, { 'Content-Type': 'application/json' }).end(JSON.stringify(answer))
  } catch (error) {
    if (response.headersSent) return void response.destroy()
    response.writeHead(statusOf(error)).end((error as Error).message)
  }
}

function statusOf(error: unknown): number {
  if (error instanceof Undone) return 409
  if (error instanceof Unavailable) return 503
  return error instanceof IndefiniteError ? 504 : 400
}

/** Streams a snapshot, and then each change. */
async function follow(app: Application, response: ServerResponse): Promise<void> {
  const page = new AbortController()
  response.on('close', () => page.abort())
  response.writeHead(200, { 'Content-Type': 'text/event-stream' }).flushHeaders()
  const tell = async (actor: Actor) => {
    for await (const { actors, isSnapshot } of app.watch(actor, '', { signal: page.signal })) {
      response.write(`event: ${actor.type}\ndata: ${JSON.stringify({ actors, isSnapshot })}\n\n`)
    }
  }
  await Promise.all(actors.map(actor => tell(actor as Actor)))
  response.end()
}
