/** The export of every trace to an OTLP backend: what it costs at full load, and what arrives at a steady rate. */
import { createServer, type IncomingMessage } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { drive } from '../cli/src/workloads/drive.ts'
import { prepareShop } from './checkouts.ts'
import type { BenchReport, Figure, Measured } from './figures/figure.ts'
import { meanOf } from './figures/mean.ts'
import { percentile, type Value } from './figures/value.ts'
import { checkouts } from './harness/cluster-loads.ts'
import type { BenchOptions } from './harness/options.ts'
import { type SynodCluster, startSynod } from './harness/synod-cluster.ts'

const steady = { rate: 200, seconds: 60 }
const maxDelayMs = 5_000
const rounds = 3

interface OtlpSpan {
  readonly name: string
  readonly endTimeUnixNano: string
  readonly attributes: readonly { readonly key: string }[]
}
interface OtlpRequest {
  readonly resourceSpans: readonly { readonly scopeSpans: readonly { readonly spans: OtlpSpan[] }[] }[]
}

export async function benchTraceExport({ seconds, progress }: BenchOptions): Promise<BenchReport> {
  progress('trace-export: full load')
  const figure = await withExport(
    'http/protobuf',
    () => undefined,
    cluster => compare(cluster, seconds),
  )
  progress('trace-export: steady rate')
  const { delay, note } = await measureSteadyRate()
  const title = 'checkouts with the sampler always_on, compared with no exporter'
  return { bench: 'trace-export', title, figures: [figure], values: [delay], notes: [note] }
}

/** The rounds are long, and followed by a pause, because the export works behind the load. */
async function compare(exporting: SynodCluster, seconds: number): Promise<Figure> {
  const plain = await startSynod()
  const sides = [exporting, plain].map(cluster => ({
    load: checkouts(cluster, (rounds + 1) * seconds),
    runs: [] as Measured[],
  }))
  try {
    for (let round = 0; round <= rounds; round++) {
      for (const { load, runs } of round % 2 === 0 ? sides : sides.toReversed()) {
        runs.push(await load.run(seconds))
        await sleep(maxDelayMs)
      }
    }
  } finally {
    for (const { load } of sides) await load.stop()
    await plain.stop()
  }
  // The first round is the warm-up.
  const [ours, theirs] = sides.map(({ runs }) => meanOf(runs.slice(1))) as [Measured, Measured]
  return { what: 'checkout, 64 users', ours, peer: { name: 'no exporter', ...theirs }, floor: { ratio: 0.7 } }
}

async function measureSteadyRate(): Promise<{ delay: Value; note: string }> {
  const delaysMs: number[] = []
  let complete = 0
  const receive = (body: Buffer): void => {
    const { resourceSpans } = JSON.parse(body.toString()) as OtlpRequest
    for (const span of resourceSpans.flatMap(({ scopeSpans }) => scopeSpans.flatMap(({ spans }) => spans))) {
      if (!span.name.startsWith('POST /orders/checkout')) continue
      delaysMs.push(Date.now() - Number(span.endTimeUnixNano) / 1e6)
      if (!span.attributes.some(({ key }) => key === 'synod.complete')) complete++
    }
  }
  const paid = await withExport('http/json', receive, async ({ nodes }) => {
    const shop = await prepareShop({
      nodes,
      users: 64,
      orders: 2 * steady.rate * steady.seconds,
      items: 10_000,
    })
    const { outcomes } = await drive(
      shop,
      { users: 64, ...steady },
      () => undefined,
      new AbortController().signal,
    )
    shop.close()
    await sleep(2 * maxDelayMs)
    return outcomes.ok
  })
  return {
    delay: {
      what: 'from a response to its export, longest',
      ours: percentile(delaysMs, 1),
      unit: 'ms',
      goal: maxDelayMs,
    },
    note: `${complete} complete traces of ${paid} checkouts, at ${steady.rate} per second for ${steady.seconds} s`,
  }
}

async function withExport<Result>(
  protocol: string,
  receive: (body: Buffer) => void,
  use: (cluster: SynodCluster) => Promise<Result>,
): Promise<Result> {
  const backend = createServer(async (request: IncomingMessage, response) => {
    receive(await buffer(request))
    response.writeHead(200, { 'content-type': request.headers['content-type'] })
    response.end(protocol === 'http/json' ? '{}' : '')
  })
  await new Promise<void>(resolve => backend.listen(0, '127.0.0.1', resolve))
  try {
    const cluster = await startSynod({
      config: { otlp: `http://127.0.0.1:${(backend.address() as AddressInfo).port}` },
      env: { OTEL_TRACES_SAMPLER: 'always_on', OTEL_EXPORTER_OTLP_PROTOCOL: protocol },
    })
    return await use(cluster).finally(() => cluster.stop())
  } finally {
    backend.close().closeAllConnections()
  }
}
