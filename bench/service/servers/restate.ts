/** The service on Restate. An account is a virtual object. A transfer is two durable calls, and is not isolated. */
import { once } from 'node:events'
import { createServer, type Http2ServerRequest, type Http2ServerResponse } from 'node:http2'
import { Pool } from 'undici'
import { loadPackage } from '../../peers/packages.ts'
import { charge, serve } from '../routes.ts'

export interface RestateSettings {
  readonly ingress: string
  /** A deployment has one address, so the web processes share this port. */
  readonly handlerPort: number
}

interface Context {
  get(name: string): Promise<number | null>
  set(name: string, value: number): void
  run(name: string, action: () => Promise<string>): Promise<string>
  objectClient(definition: object, key: string): { add(amount: number): Promise<number> }
}

interface Sdk {
  object(definition: object): object
  service(definition: object): object
  handlers: { object: { shared(handler: (context: Context) => Promise<number>): object } }
  createEndpointHandler(options: object): (request: Http2ServerRequest, response: Http2ServerResponse) => void
  TerminalError: ErrorConstructor
}

process.env.RESTATE_LOGGING = 'ERROR'
const restate = loadPackage<Sdk>('@restatedev/restate-sdk')

const accounts = restate.object({
  name: 'accounts',
  handlers: {
    async add(context: Context, amount: number): Promise<number> {
      const balance = ((await context.get('balance')) ?? 0) + amount
      if (balance < 0) throw new restate.TerminalError('insufficient funds')
      context.set('balance', balance)
      return balance
    },
    read: restate.handlers.object.shared(async context => (await context.get('balance')) ?? 0),
  },
})

const payments = restate.service({
  name: 'payments',
  handlers: {
    async transfer(context: Context, [from, to]: [string, string]): Promise<number> {
      await context.objectClient(accounts, from).add(-1)
      return context.objectClient(accounts, to).add(1)
    },
    async saga(context: Context, [from, to]: [string, string]): Promise<number> {
      await context.objectClient(accounts, from).add(-1)
      await context.run('charge', charge)
      return context.objectClient(accounts, to).add(1)
    },
  },
})

serve<RestateSettings>(async ({ ingress, handlerPort }) => {
  const server = createServer(restate.createEndpointHandler({ services: [accounts, payments] }))
  await once(server.listen({ port: handlerPort, host: '127.0.0.1', reusePort: true }), 'listening')
  const pool = new Pool(ingress)
  const invoke = async (path: string, input: unknown, key?: string): Promise<number> => {
    const headers = { 'content-type': 'application/json', 'idempotency-key': key }
    const { statusCode, body } = await pool.request({
      method: 'POST',
      path,
      headers,
      body: JSON.stringify(input),
    })
    const text = await body.text()
    if (statusCode !== 200) throw new Error(`${statusCode}: ${text}`)
    return Number(text)
  }
  return {
    add: (account, amount) => invoke(`/accounts/${account}/add`, amount),
    read: account => invoke(`/accounts/${account}/read`, null),
    transfer: (from, to) => invoke('/payments/transfer', [from, to]),
    saga: (from, to, id) => invoke('/payments/saga', [from, to], id),
  }
})
