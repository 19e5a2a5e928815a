/** The HTTP API. It has no authentication; see README.md. */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { pipeline } from 'node:stream/promises'
import { type Application, ResultExpired, type StreamOptions, SynodError } from 'synod'
import { z } from 'zod'
import { type AgentWorkflow, Budget, Decision } from './agent.ts'

const maxBodyLength = 4_096
const Id = z.string().regex(/^[\w-]{1,64}$/)
const Start = z.object({ prompt: z.string().min(1) })
const EventId = z.coerce.number().int().min(0).optional()

export async function serve(
  app: Application,
  Agent: AgentWorkflow,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const send = (status: number, body: unknown): void =>
    void response.writeHead(status, { 'Content-Type': 'application/json' }).end(`${JSON.stringify(body)}\n`)
  const closed = new AbortController()
  response.once('close', () => closed.abort())
  try {
    const { pathname } = new URL(request.url ?? '/', 'http://localhost')
    const segments = z.array(Id).parse(pathname.split('/').filter(Boolean))
    const [, tenant = '', , id] = segments
    const key = `${tenant}/${id}`
    switch (`${request.method} /${segments.map((segment, at) => (at % 2 ? '*' : segment)).join('/')}`) {
      case 'GET /tenants/*':
        return send(200, await app.get(Budget, tenant).get())
      case 'PUT /tenants/*/runs/*': {
        const { prompt } = Start.parse(await readJson(request))
        await app.transaction(tx => tx.run(Agent, key, { tenant, prompt }))
        return send(202, { key })
      }
      case 'POST /tenants/*/runs/*/decisions': {
        const decision = Decision.parse(await readJson(request))
        if ((await app.sagas.status(Agent, key)) === undefined) break
        const options = { id: decision.approvalId }
        const outcome = await app.transaction(tx => tx.signal(Agent, key, 'decision', decision, options))
        return send(outcome === 'accepted' || outcome === 'duplicate' ? 200 : 409, { outcome })
      }
      case 'GET /tenants/*/runs/*/events': {
        const after = EventId.parse(request.headers['last-event-id'])
        if ((await app.sagas.status(Agent, key)) === undefined) break
        response.writeHead(200, { 'Content-Type': 'text/event-stream' }).flushHeaders()
        return await pipeline(events(app, Agent, key, { after, signal: closed.signal }), response)
      }
    }
    send(404, { error: 'not found' })
  } catch (error) {
    // `pipeline` has closed a broken stream, and its client can resume it.
    if (response.headersSent) return
    send(statusOf(error), {
      error: error instanceof z.ZodError ? z.prettifyError(error) : (error as Error).message,
    })
  }
}

/** Server-sent events. A client that reconnects sends the last `id` as `Last-Event-ID`. */
async function* events(
  app: Application,
  Agent: AgentWorkflow,
  key: string,
  options: StreamOptions,
): AsyncGenerator<string> {
  try {
    for await (const { index, ...event } of app.stream(Agent, key, options))
      yield `id: ${index}\ndata: ${JSON.stringify(event)}\n\n`
  } catch (error) {
    if (!(error instanceof ResultExpired)) throw error
  }
  const status = await app.sagas.status(Agent, key)
  yield `event: end\ndata: ${JSON.stringify({ state: status?.state, error: status?.failure?.message })}\n\n`
}

async function readJson(request: IncomingMessage): Promise<unknown> {
  let body = ''
  for await (const chunk of request.setEncoding('utf8')) if (body.length <= maxBodyLength) body += chunk
  if (body.length > maxBodyLength) throw new RangeError('the request body is too large')
  return JSON.parse(body)
}

function statusOf(error: unknown): number {
  if ([z.ZodError, SyntaxError, TypeError, RangeError].some(type => error instanceof type)) return 400
  return error instanceof SynodError ? 503 : 500
}
