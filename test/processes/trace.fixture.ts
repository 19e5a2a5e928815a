/** Traces as Jaeger's API shows them at the base port, and another store to which a cluster sends them. */
import { createServer, type RequestListener, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { Access, door, guardedServer } from '@synod/cli/edge'
import { traceRoutes } from '../../dashboard/server/traces/routes.ts'
import { TraceStore } from '../../dashboard/server/traces/store.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { until } from './cluster.fixture.ts'

export interface JaegerSpan {
  readonly spanID: string
  readonly processID: string
  readonly operationName: string
  readonly references: readonly { readonly spanID: string }[]
  readonly tags: readonly { readonly key: string; readonly value: unknown }[]
}
export interface JaegerTrace {
  readonly traceID: string
  readonly spans: readonly JaegerSpan[]
  readonly processes: Readonly<Record<string, { readonly serviceName: string }>>
}

/** The caller's span, which no store has. */
export const callerSpan = 'b7ad6b7169203331'

/** A header that asks to keep the trace, and the trace's id. */
export function askedTrace(): { readonly traceId: string; readonly headers: Record<string, string> } {
  const traceId = Buffer.from(crypto.getRandomValues(new Uint8Array(16))).toString('hex')
  return { traceId, headers: { traceparent: `00-${traceId}-${callerSpan}-01` } }
}

/** Waits for the trace at a base port. */
export async function traceAt(url: string, traceId: string): Promise<JaegerTrace> {
  let found: JaegerTrace | undefined
  await until('the trace is in the store', async () => {
    const answer = await asOwner(`${url}/api/traces/${traceId}`)
    if (answer.ok) found = ((await answer.json()) as { data: readonly JaegerTrace[] }).data[0]
    return found !== undefined
  })
  if (found === undefined) throw new Error('there is no trace')
  return found
}

/** The services of a trace. Throws unless it has one root, and a parent for each other span. */
export function servicesOf({ spans, processes }: JaegerTrace): ReadonlySet<string | undefined> {
  const ids = new Set(spans.map(({ spanID }) => spanID))
  const parents = spans.flatMap(({ references }) => references.map(({ spanID }) => spanID))
  const outside = parents.filter(id => !ids.has(id))
  if (ids.size !== spans.length) throw new Error('a span is there twice')
  if (outside.join() !== callerSpan) throw new Error(`these parents are missing: ${outside.join()}`)
  return new Set(spans.map(({ processID }) => processes[processID]?.serviceName))
}

/** It can be told to answer like a broken one. */
export class OtherStore {
  url = ''
  broken: RequestListener | undefined
  readonly #server: Server
  readonly #store = new TraceStore({ file: ':memory:', maxBytes: 64 << 20, maxAgeMs: 3_600_000 })

  constructor() {
    const own = door(traceRoutes(this.#store).fetch, 'everybody')
    const working = guardedServer(new Access({ admin: 'secret' }), () => own)
    this.#server = createServer((request, response) => {
      if (this.broken === undefined) working.emit('request', request, response)
      else this.broken(request, response)
    })
  }

  async start(): Promise<void> {
    await new Promise<void>(resolve => this.#server.listen(0, '127.0.0.1', resolve))
    this.url = `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  stop(): void {
    this.#server.closeAllConnections()
    this.#server.close()
    this.#store.close()
  }
}
