/** The package, installed with npm, in an application that sets up `NodeSDK` as the guide does. */
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { root } from './cluster.fixture.ts'

const place = mkdtempSync(join(tmpdir(), 'synod-opentelemetry-'))
const [current, older] = [join(place, 'current'), join(place, 'older')]
const cli = join(current, 'node_modules/synod/dist/synod-cli/synod.js')
const secret = 'a secret of the test'
const env = {
  ...process.env,
  NODE_PATH: '',
  OTEL_METRICS_EXPORTER: 'none',
  OTEL_LOGS_EXPORTER: 'none',
  OTEL_NODE_RESOURCE_DETECTORS: 'none',
  OTEL_BSP_SCHEDULE_DELAY: '20',
  OTEL_EXPORTER_OTLP_PROTOCOL: 'http/json',
}
const run = (cwd: string, program: string, ...args: readonly string[]) =>
  promisify(execFile)(program, args, { cwd, env })

const program = `
import { createServer } from 'node:http'
import { trace } from '@opentelemetry/api'
import { actor, join, saga } from 'synod'
import { readFileSync } from 'node:fs'
import { connect } from 'synod/client'
const [port, data, mode] = process.argv.slice(2)
const Seat = actor({ type: 'seats', state: () => ({ holds: 0 }), on: { hold: seat => ++seat.holds } })
const Order = saga({ type: 'orders', steps: {
  hold: { change: tx => tx.get(Seat, 'a1').hold() },
  charge: { async call() {
    trace.getTracer('shop').startSpan('bank').end()
    if (mode === 'hang') await new Promise(() => {})
  } },
} })
const routes = {
  '/spans': () => exporter.getFinishedSpans().map(span =>
    ({ name: span.name, attributes: span.attributes, ...span.spanContext(), parentSpanId: span.parentSpanContext?.spanId })),
  '/start': app => app.transaction(tx => tx.run(Order, 'later')),
  async '/checkout'(app) {
    await app.get(Seat, 'a1').hold()
    await app.transaction(tx => tx.get(Seat, 'a2').hold())
    await app.run(Order, 'now')
  },
  async '/client'() {
    const db = connect([mode], { token: readFileSync('cluster/operator-token', 'utf8').trim(), deadlineMs: 60000 })
    await db.put('kv', 'a', 1)
    await db.transaction(async tx => tx.put('kv', 'b', await tx.get('kv', 'a')))
    await Promise.all([db.get('kv', 'b'), db.scan('kv', 'a/'), db.delete('kv', 'a')])
    db.close()
  },
}
const server = createServer(async ({ url }, response) => response.end(JSON.stringify(await routes[url](await joined) ?? null)))
const joined = join({ actors: [Seat], runs: [Order], data, server, secret: '${secret}', deadlineMs: 60000,
  name: 'n1', members: { n1: '127.0.0.1:' + port } })
joined.then(() => server.listen(Number(port), '127.0.0.1'))
`

async function install(folder: string, tarball: string, api: string, sdk: string, exporter: string) {
  mkdirSync(folder)
  const guide = readFileSync(join(root, 'docs/how-to/monitoring.md'), 'utf8')
  const [, setup = ''] = /```js\n(.*?)```/s.exec(guide) ?? []
  const inMemory = `traceExporter: globalThis.exporter = new (require('@opentelemetry/${exporter}').InMemorySpanExporter)(),`
  expect(setup).toContain('new NodeSDK({')
  const files = {
    'package.json': '{}',
    'server.mjs': program,
    secret,
    'telemetry.cjs': setup.replace('new NodeSDK({', `$& ${inMemory}`),
  }
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text, { mode: 0o600 })
  const packages = [`api@${api}`, `sdk-node@${sdk}`, `instrumentation-http@${sdk}`].map(
    name => `@opentelemetry/${name}`,
  )
  await run(
    folder,
    'npm',
    'install',
    '--prefer-offline',
    '--no-audit',
    '--no-fund',
    tarball,
    'esbuild@0.28.2',
    ...packages,
  )
}

beforeAll(async () => {
  const { stdout } = await run(root, process.execPath, 'cli/packages/build.ts', place)
  const tarball = stdout.trim().split('\n').at(-1) ?? ''
  await install(current, tarball, '1.10.0', '0.302.0', 'sdk-trace')
  await install(older, tarball, '1.9.0', '0.203.0', 'sdk-trace-base')
  await run(
    current,
    'npx',
    '--no-install',
    'esbuild',
    'server.mjs',
    '--bundle',
    '--minify',
    '--keep-names',
    '--platform=node',
    '--external:better-sqlite3',
    '--outfile=bundle.cjs',
  )
}, 600_000)
afterAll(() => rmSync(place, { recursive: true, force: true }))

interface Span {
  readonly name: string
  readonly spanId: string
  readonly traceId: string
  readonly parentSpanId?: string
  /** An object from the SDK, or a list from OTLP. */
  readonly attributes?: unknown
}

/** Each span below a POST request, with its ancestors. */
function pathsOf(spans: readonly Span[]): string[] {
  const pathOf = ({ name, traceId, parentSpanId }: Span): string => {
    const parent = spans.find(span => span.spanId === parentSpanId && span.traceId === traceId)
    return parent === undefined ? name : `${pathOf(parent)} > ${name}`
  }
  return spans
    .map(pathOf)
    .filter(path => path.startsWith('POST > '))
    .map(path => path.slice('POST > '.length))
    .sort()
}

async function kill(child: ChildProcess) {
  if (child.kill('SIGKILL')) await once(child, 'exit')
}

function startNode(cwd: string, ...args: readonly string[]) {
  const child = spawn(process.execPath, args, { cwd, env, stdio: ['ignore', 'ignore', 'inherit'] })
  onTestFinished(() => kill(child))
  return child
}

async function serve(port: number, data: string, { folder = current, file = 'server.mjs', mode = '' } = {}) {
  const child = startNode(folder, '--require', './telemetry.cjs', file, `${port}`, data, mode)
  const url = `http://127.0.0.1:${port}`
  const spans = async () => (await (await fetch(`${url}/spans`)).json()) as Span[]
  await expect.poll(spans).toBeDefined()
  const post = async (path: string) => (await fetch(url + path, { method: 'POST' })).json()
  return { child, url, spans, post, paths: async () => pathsOf(await spans()) }
}

/** An OTLP backend. Returns the spans that it has received so far. */
async function backend(port: number) {
  const spans: Span[] = []
  const server = createServer(async (request, response) => {
    const { resourceSpans } = (await json(request)) as {
      resourceSpans: { scopeSpans: { spans: Span[] }[] }[]
    }
    spans.push(...resourceSpans.flatMap(({ scopeSpans }) => scopeSpans).flatMap(scope => scope.spans))
    response.setHeader('content-type', 'application/json').end('{}')
  })
  await once(server.listen(port, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  return spans
}

test.each([
  ['the current API', current, 'server.mjs'],
  ['an older copy of the API', older, 'server.mjs'],
  ['a single bundled file', current, 'bundle.cjs'],
])(
  '[OT1, OT7] calls, transactions and steps are under the HTTP span, with %s',
  async (name, folder, file) => {
    const app = await serve(await freeBasePort(), name, { folder, file })
    await app.post('/checkout')
    await expect
      .poll(app.paths)
      .toEqual([
        'orders run',
        'orders run > orders.charge',
        'orders run > orders.charge > bank',
        'orders run > orders.hold',
        'seats.hold',
        'transaction',
      ])
  },
)

test("[FN4] the SDK's spans name their function", async () => {
  const app = await serve(await freeBasePort(), 'named')
  await app.post('/checkout')
  for (const [span, kind, name] of [
    ['seats.hold', 'method', 'seats.hold'],
    ['transaction', 'transaction', 'transaction'],
    ['orders.charge', 'saga', 'orders'],
  ])
    await expect
      .poll(async () => (await app.spans()).find(one => one.name === span)?.attributes)
      .toMatchObject({ 'synod.function.kind': kind, 'synod.function.name': name })
})

test('[OT5] a saga continues its trace in another process after kill -9', async () => {
  const port = await freeBasePort()
  const first = await serve(port, 'killed', { mode: 'hang' })
  await first.post('/start')
  await expect
    .poll(async () => (await first.spans()).map(({ name }) => name))
    .toEqual(expect.arrayContaining(['POST', 'bank']))
  const before = await first.spans()
  await kill(first.child)
  const second = await serve(port, 'killed')
  await expect
    .poll(async () => pathsOf([...before, ...(await second.spans())]))
    .toContain('transaction > orders.charge > bank')
})

test("[OT1] the dashboard exports an embedded node's spans under those of the library", async () => {
  const port = await freeBasePort()
  const exported = await backend(port + 2)
  const app = await serve(port, 'exported')
  startNode(
    current,
    cli,
    'dashboard',
    '--nodes',
    `${app.url}/_synod`,
    '--secret-file',
    'secret',
    '--port',
    `${port + 1}`,
    '--otlp',
    `http://127.0.0.1:${port + 2}`,
  )
  await expect.poll(() => fetch(`http://127.0.0.1:${port + 1}`)).toBeDefined()
  await app.post('/checkout')
  const expected = [/^seats.hold > .*fsync/, /^transaction > .*fsync/, /^orders run > orders.hold > .*fsync/]
  await expect
    .poll(async () => pathsOf([...exported, ...(await app.spans())]))
    .toEqual(expect.arrayContaining(expected.map(path => expect.stringMatching(path))))
  expect(exported.flatMap(({ attributes }) => attributes)).toEqual(
    expect.arrayContaining(
      ['seats.hold', 'orders'].map(stringValue => ({ key: 'synod.function.name', value: { stringValue } })),
    ),
  )
})

test("[OT1, OT4] the client's spans are between the HTTP span and those of the cluster", async () => {
  const port = await freeBasePort()
  const exported = await backend(port + 2)
  const synod = (...args: readonly string[]) =>
    run(current, process.execPath, cli, ...args, '--data', 'cluster')
  await synod(
    'start',
    '--nodes',
    '1',
    '--port',
    `${port}`,
    '--detach',
    '--otlp',
    `http://127.0.0.1:${port + 2}`,
  )
  onTestFinished(async () => void (await synod('stop')))
  const app = await serve(port + 3, 'client', { mode: `http://127.0.0.1:${port + 1}` })
  await app.post('/client')
  await expect.poll(app.paths).toEqual(['delete kv', 'get kv', 'put kv', 'scan kv', 'transaction'])
  const expected = [/^put kv > .*fsync/, /^transaction > .*fsync/, /^get kv > /]
  await expect
    .poll(async () => pathsOf([...exported, ...(await app.spans())]))
    .toEqual(expect.arrayContaining(expected.map(path => expect.stringMatching(path))))
})
