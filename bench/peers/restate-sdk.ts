/** Restate in a web process: an endpoint for its handlers, and a client of the ingress. */
import { once } from 'node:events'
import { createServer, type Http2ServerRequest, type Http2ServerResponse } from 'node:http2'
import { Pool } from 'undici'
import { loadPackage } from './packages.ts'

export interface RestateSettings {
  readonly ingress: string
  /** A deployment has one address, so the web processes share this port. */
  readonly handlerPort: number
}

export interface Context {
  get(name: string): Promise<number | null>
  set(name: string, value: number): void
  run(name: string, action: () => Promise<string>): Promise<string>
  objectClient(definition: object, key: string): { add(amount: number): Promise<number> }
  objectSendClient(definition: object, key: string): { receive(): void }
}

interface Sdk {
  object(definition: object): object
  service(definition: object): object
  handlers: { object: { shared(handler: (context: Context) => Promise<number>): object } }
  createEndpointHandler(options: object): (request: Http2ServerRequest, response: Http2ServerResponse) => void
  TerminalError: ErrorConstructor
}

/** `key`: an idempotency key. */
type Invoke = (path: string, input: unknown, key?: string) => Promise<number>

process.env.RESTATE_LOGGING = 'ERROR'
export const restate = loadPackage<Sdk>('@restatedev/restate-sdk')

export async function serveHandlers(services: readonly object[], settings: RestateSettings): Promise<Invoke> {
  const server = createServer(restate.createEndpointHandler({ services }))
  await once(server.listen({ port: settings.handlerPort, host: '127.0.0.1', reusePort: true }), 'listening')
  const pool = new Pool(settings.ingress)
  return async (path, input, key) => {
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
}
