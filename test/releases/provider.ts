/** A mock of the external service that the applications of the fixtures call. It records every call. */
import { once } from 'node:events'
import { createServer, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { json } from 'node:stream/consumers'

export interface ExternalCall {
  readonly action: string
  /** The idempotency key that the library gave to the step. */
  readonly key: string
  /** The arguments of the saga and the results of its earlier steps. */
  readonly args: { readonly order: string }
}

/** Order → action → fault. All other calls succeed. */
export type Faults = Readonly<Record<string, Readonly<Record<string, 'hang' | 'fail' | 'decline'>>>>

const statuses = { succeed: 200, decline: 402, fail: 503 } as const

export class Provider {
  readonly calls: ExternalCall[] = []
  faults: Faults
  readonly #server: Server

  constructor(faults: Faults) {
    this.faults = faults
    this.#server = createServer((request, response) => {
      json(request).then(
        call => this.#respond(call as ExternalCall, response),
        // The caller was killed while it sent the request.
        () => response.destroy(),
      )
    })
  }

  #respond(call: ExternalCall, response: ServerResponse): void {
    this.calls.push(call)
    const behaviour = this.faults[call.args.order]?.[call.action] ?? 'succeed'
    if (behaviour === 'hang') return
    response
      .writeHead(statuses[behaviour], { Connection: 'close' })
      .end(`${call.action} of ${call.args.order}`)
  }

  /** Returns the URL. */
  async listen(): Promise<string> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening')
    return this.url
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  /** In the order of first arrival. Repetitions are left out, because external steps run at least once. */
  actionsOf(order: string): string[] {
    const actions = this.calls.filter(({ args }) => args.order === order).map(({ action }) => action)
    return [...new Set(actions)]
  }

  /** Returns the calls for an order, including repetitions, and removes them from `calls`. */
  takeCalls(order: string): ExternalCall[] {
    const all = this.calls.splice(0)
    this.calls.push(...all.filter(({ args }) => args.order !== order))
    return all.filter(({ args }) => args.order === order)
  }

  setFaults(order: string, faults: Faults[string]): void {
    this.faults = { ...this.faults, [order]: faults }
  }

  close(): void {
    this.#server.close()
    this.#server.closeAllConnections()
  }
}
