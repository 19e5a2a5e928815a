/** The HTTP API. It has no authentication; see README.md. */
import type { IncomingMessage, ServerResponse } from 'node:http'
import { type Application, range, SynodError } from 'synod'
import { z } from 'zod'
import { Account, Invoice, Order, payInvoice, Rejected } from './actors.ts'
import { deleteAccount, openAccount, placeOrder, receivePayment } from './billing.ts'

const maxBodyLength = 4_096
const Id = z.string().regex(/^[\w-]{1,64}$/)
const Amount = z.object({ cents: z.int().min(1).max(100_000_000) })
const Webhook = Amount.extend({ id: Id, order: z.templateLiteral([Id, '/', Id]) })

async function route(app: Application, request: IncomingMessage): Promise<unknown> {
  const url = new URL(request.url ?? '/', 'http://localhost')
  const segments = url.pathname
    .split('/')
    .filter(Boolean)
    .map(segment => Id.parse(segment))
  const [, account = '', , id] = segments
  const page = { limit: 20, after: url.searchParams.get('after') ?? undefined }
  switch (`${request.method} /${segments.map((segment, at) => (at % 2 ? '*' : segment)).join('/')}`) {
    case 'PUT /accounts/*':
      return openAccount(app, account)
    case 'GET /accounts/*': {
      const { isOpen, cents } = await app.get(Account, account).get()
      return isOpen ? { cents } : null
    }
    case 'DELETE /accounts/*':
      return deleteAccount(app, account)
    case 'GET /accounts/*/ledger':
      return app.entries(Account, account, 'ledger', { ...page, reverse: true })
    case 'PUT /accounts/*/orders/*':
      return placeOrder(app, `${account}/${id}`, Amount.parse(await readJson(request)).cents)
    case 'GET /accounts/*/orders':
      return paged(
        await app.find(Order, 'byAccount', range({ prefix: [account] }), { ...page, reverse: true }),
      )
    case 'GET /accounts/*/invoices':
      return paged(await app.list(Invoice, `${account}/`, { ...page, reverse: true }))
    case 'PUT /accounts/*/invoices/*/payment':
      return app.transaction(tx => payInvoice(tx, `${account}/${id}`))
    case 'GET /overdue':
      return paged(await app.find(Invoice, 'unpaid', range({ lt: Date.now() }), page))
    case 'POST /webhook': {
      const { order, ...payment } = Webhook.parse(await readJson(request))
      return receivePayment(app, order, payment)
    }
    default:
      return null
  }
}

const paged = (items: { readonly next?: string | undefined }): object => ({ items, next: items.next })

async function readJson(request: IncomingMessage): Promise<unknown> {
  let body = ''
  for await (const chunk of request) if (body.length <= maxBodyLength) body += chunk
  if (body.length > maxBodyLength) throw new RangeError('the request body is too large')
  return JSON.parse(body)
}

export async function serve(
  app: Application,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const send = (status: number, body: unknown): void =>
    void response.writeHead(status, { 'Content-Type': 'application/json' }).end(`${JSON.stringify(body)}\n`)
  try {
    const result = await route(app, request)
    if (result === null) send(404, { error: 'not found' })
    else send(result === undefined ? 204 : 200, result)
  } catch (error) {
    send(statusOf(error), {
      error: error instanceof z.ZodError ? z.prettifyError(error) : (error as Error).message,
    })
  }
}

function statusOf(error: unknown): number {
  if (error instanceof Rejected) return 409
  if ([z.ZodError, SyntaxError, TypeError, RangeError].some(type => error instanceof type)) return 400
  return error instanceof SynodError ? 503 : 500
}
