/**
 * A user of the shop's HTTP API. The user stays with one node while it answers, and moves to the next one when it
 * does not.
 */

import { ConnectionLost, type HttpAnswer, HttpConnection } from './http-connection.ts'
import type { TargetNode, WorkloadStep } from './workload.ts'

/** A little longer than the nodes' own deadline, so that their answer can still say how the request ended. */
const timeoutMs = 13_000

export type Answered = { readonly step: WorkloadStep; readonly body: string }

interface Posting {
  readonly waitMs?: number
  readonly headers?: Readonly<Record<string, string>>
}

export class ShopUser {
  readonly #connections: readonly HttpConnection[]
  readonly #authorization: Readonly<Record<string, string>>
  #at: number

  constructor(nodes: readonly TargetNode[], startAt: number) {
    this.#connections = nodes.map(({ url }) => new HttpConnection(url))
    const token = nodes[0]?.token
    this.#authorization = token === undefined ? {} : { Authorization: `Bearer ${token}` }
    this.#at = startAt % nodes.length
  }

  /** `done` is the reason under which a 200 is counted. */
  async post(
    path: string,
    done: string,
    { waitMs = timeoutMs, headers = {} }: Posting = {},
  ): Promise<Answered> {
    const sent = { ...this.#authorization, ...headers }
    let why = ''
    for (let tries = 0; tries < this.#connections.length; tries++) {
      try {
        const answer = await this.#connection().request('POST', path, waitMs, sent)
        return { step: stepOf(answer, done), body: answer.body }
      } catch (error) {
        if (!(error instanceof ConnectionLost)) throw error
        this.#at = (this.#at + 1) % this.#connections.length
        if (error.sent) return { step: { outcome: 'unknown', reason: 'connection lost' }, body: '' }
        why = error.message
      }
    }
    return { step: { outcome: 'unavailable', reason: 'no node answers' }, body: why }
  }

  /** Creates an order with one unit of each item. Resolves to its ID, or to the step that has failed. */
  async createOrder(customer: string, items: readonly string[]): Promise<string | WorkloadStep> {
    const created = await this.post(`/orders/create/${customer}`, 'created')
    if (created.step.outcome !== 'ok') return created.step
    const order = (JSON.parse(created.body) as { order_id: string }).order_id
    for (const item of items) {
      const { step } = await this.post(`/orders/addItem/${order}/${item}/1`, 'added')
      // The item may have been added, so the order is abandoned. Unpaid orders reserve nothing.
      if (step.outcome !== 'ok') return step
    }
    return order
  }

  close(): void {
    for (const connection of this.#connections) connection.close()
  }

  #connection(): HttpConnection {
    const connection = this.#connections[this.#at]
    if (connection === undefined) throw new Error('a shop must have at least one node')
    return connection
  }
}

function stepOf({ status, body }: HttpAnswer, done: string): WorkloadStep {
  if (status === 200) return { outcome: 'ok', reason: done }
  if (status >= 400 && status < 500) return { outcome: 'refused', reason: reasonOf(body) ?? String(status) }
  return { outcome: status === 503 ? 'unavailable' : 'unknown', reason: String(status) }
}

/** Takes the reason from problem details: `outOfStock`, or the last part of the problem's type. */
function reasonOf(body: string): string | undefined {
  return (/"reason":"(\w+)"/.exec(body) ?? /"type":"urn:synod:problem:([\w-]+)"/.exec(body))?.[1]
}
