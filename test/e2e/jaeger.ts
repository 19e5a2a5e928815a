/** A real Jaeger on loopback ports, and a cluster that exports to it. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { expect } from '@playwright/test'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import type { TraceV1 } from '../../dashboard/server/traces/jaeger/trace-v1.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { ensureCondaServer, type ServerProgram } from '../server-package.ts'
import { test as base, type Cluster } from './cluster.ts'
import { otlpBridge } from './jaeger-bridge.ts'

interface Jaeger {
  readonly ui: string
  readonly otlp: string
}

/** Port offsets of all listeners, which would otherwise bind to all interfaces. The last three use UDP. */
const listeners = {
  'query.http-server.host-port': 0,
  'collector.http-server.host-port': 1,
  'collector.grpc-server.host-port': 2,
  'query.grpc-server.host-port': 3,
  'admin.http.host-port': 4,
  'http-server.host-port': 5,
  'processor.jaeger-compact.server-host-port': 0,
  'processor.jaeger-binary.server-host-port': 1,
  'processor.zipkin-compact.server-host-port': 2,
}

export const test = base.extend<object, { jaeger: Jaeger }>({
  jaeger: [
    // biome-ignore lint/correctness/noEmptyPattern: Playwright reads a fixture's dependencies from this pattern.
    async ({}, use) => {
      const { path } = await ensureCondaServer('jaeger-all-in-one', '1.31.0', 'JAEGER')
      const port = await freeBasePort()
      const at = (offset: number): string => `127.0.0.1:${port + offset}`
      const args = Object.entries(listeners).map(([flag, offset]) => `--${flag}=${at(offset)}`)
      // Otherwise Jaeger sends traces of itself to the default agent port.
      const env = { JAEGER_DISABLED: 'true', JAEGER_AGENT_HOST: '127.0.0.1', JAEGER_AGENT_PORT: `${port}` }
      const ui = `http://${at(0)}`
      await withServer({ path, env }, [...args, `--reporter.grpc.host-port=${at(2)}`], ui, async () => {
        const bridge = otlpBridge(`http://${at(1)}`).listen(port + 6, '127.0.0.1')
        await once(bridge, 'listening')
        await use({ ui, otlp: `http://${at(6)}` })
        bridge.close()
      })
    },
    { scope: 'worker', timeout: 300_000 },
  ],
  // The Jaeger UI would load its icon font from the internet.
  context: async ({ context }, use) => {
    await context.route(
      url => url.hostname !== '127.0.0.1',
      route => route.abort(),
    )
    await use(context)
  },
  flags: [
    ({ jaeger }, use) => use(`--faults --otlp ${jaeger.otlp} --jaeger ${jaeger.ui}`),
    { scope: 'worker' },
  ],
})

/** Starts a program, runs `work` once `url` responds, and stops the program. */
export async function withServer(
  { path, env }: ServerProgram,
  args: readonly string[],
  url: string,
  work: () => Promise<void>,
): Promise<void> {
  const child = spawn(path, args, { env, stdio: ['ignore', 'ignore', 'pipe'] })
  const closed = once(child, 'close')
  let log = ''
  child.stderr.on('data', chunk => {
    log = `${log}${chunk}`.slice(-2_000)
  })
  try {
    await expect
      .poll(() =>
        fetch(url).then(
          ({ status }) => status,
          () => log,
        ),
      )
      .toBe(200)
    await work()
  } finally {
    child.kill('SIGKILL')
    await closed
  }
}

/** Places an order as the dashboard's button does, and returns its trace id. A `fault` starts just before the checkout. */
export async function checkout(cluster: Cluster, fault?: object): Promise<string> {
  await cluster.run('lead', 'orders.0', 'n1')
  await cluster.run('lead', 'stock.0', 'n2')
  const response = await asOwner(`${cluster.dashboard}/api/order`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ fault }),
  })
  const order = (await response.json()) as { trace: string }
  expect(order).toMatchObject({ outcome: 'paid' })
  return order.trace
}

export const coordinatorCrash = {
  kind: 'crash',
  node: 'n1',
  group: 'orders.0',
  messageType: 'vote',
  when: 'before',
  restart: true,
}

/** Waits until Jaeger has the same spans as Synod's own store, and returns Jaeger's trace. */
export async function exportedTrace(cluster: Cluster, jaeger: Jaeger, traceId: string): Promise<TraceV1> {
  const read = async (get: (url: string) => Promise<Response>, origin: string): Promise<TraceV1> => {
    const response = await get(`${origin}/api/traces/${traceId}`)
    expect(response.status).toBe(200)
    return ((await response.json()) as { data: [TraceV1] }).data[0]
  }
  const outline = ({ spans }: TraceV1): string[] =>
    spans
      .map(span =>
        [
          span.spanID,
          span.operationName,
          span.startTime,
          span.duration,
          span.references.length,
          span.logs.length,
        ].join(),
      )
      .sort()
  await expect(async () => {
    expect(outline(await read(fetch, jaeger.ui))).toEqual(outline(await read(asOwner, cluster.dashboard)))
  }).toPass()
  return read(fetch, jaeger.ui)
}
