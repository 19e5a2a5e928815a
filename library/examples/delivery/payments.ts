/**
 * A mock payment service. It declines the card of `broke`, fails at random and drops responses, but deduplicates
 * requests by key. Run `node payments.ts` to share it between several servers.
 */
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { Payments } from './actors.ts'

const paymentsPort = 3009
/** The timeout of a request to the payment service. */
const answerWithinMs = 2_000

/** Starts the service, and returns its URL. */
export async function startPayments(port = 0): Promise<string> {
  /** The charged amount by idempotency key: 0 after a refund, and undefined if the card was declined. */
  const charges = new Map<string, number | undefined>()
  const server = createServer((request, response) => {
    const [, path, customer, amount] = request.url?.split('/') ?? []
    if (path === 'charges' && request.method === 'GET') {
      return response.end(JSON.stringify([...charges].filter(([, amount]) => amount)))
    }
    request.resume()
    if (Math.random() < 0.1) return response.writeHead(500).end()
    const key = String(request.headers['idempotency-key'])
    if (path === 'refunds') charges.set(key, 0)
    else if (!charges.has(key)) charges.set(key, customer === 'broke' ? undefined : Number(amount))
    // The charge succeeds, but the response is lost.
    if (Math.random() < 0.1) return undefined
    return response.writeHead(charges.get(key) === undefined ? 402 : 200).end()
  })
  await once(server.listen(port, '127.0.0.1'), 'listening')
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

export function paymentsAt(url: string): Payments {
  const post = async (path: string, key: string) => {
    const { status } = await fetch(`${url}/${path}`, {
      method: 'POST',
      headers: { 'Idempotency-Key': key },
      signal: AbortSignal.timeout(answerWithinMs),
    })
    if (status >= 500) throw new Error(`the payment service returned ${status}`)
    return status
  }
  return {
    async charge(customer, amount, key) {
      const status = await post(`charges/${encodeURIComponent(customer)}/${amount}`, key)
      return status === 402 ? undefined : key
    },
    async refund(charge) {
      await post('refunds', charge)
    },
  }
}

if (process.argv[1] === import.meta.filename) console.log(await startPayments(paymentsPort))
