/** `connect` over real sockets, to a member that is mounted on an HTTPS server. */
import { execFile, execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createServer, request, type Server } from 'node:https'
import { tmpdir } from 'node:os'
import { json } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { trace } from '@opentelemetry/api'
import { request as inSpan, registerSdk } from '@synod/cluster/client/tracing.fixture.ts'
import { freeBasePort } from '@synod/cluster/launcher/ports.fixture.ts'
import { RequestRecorder } from '@synod/cluster/node/gateway/request-recorder.ts'
import { adminToken } from '@synod/cluster/node/http/auth/access.ts'
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { next } from '../../app.fixture.ts'
import type { Application } from '../../application/application.ts'
import { recordRows } from '../../data/calls/version-record.ts'
import type { ClientRequest } from '../../data/groups/remote/client-protocol.ts'
import { keysFor, Ticket, write } from '../../data/search/tickets.fixture.ts'
import {
  AccessDenied,
  actor,
  type ConnectionOptions,
  connect,
  type Joined,
  job,
  join,
  queue,
  Unavailable,
} from '../../index.ts'
import { SocketLink } from './socket-link.ts'
import { topUp, Wallet } from './wallets.fixture.ts'

const folder = mkdtempSync(`${tmpdir()}/synod-connect-`)
const secret = 'a secret of the test'
const opened: { close(): unknown }[] = []
let server: Server
let member: Joined
let options: { urls: string[]; token: string; ca: string; deadlineMs: number }

const start = () => join({ actors: [Wallet], data: `${folder}/data`, server, secret, deadlineMs: 60_000 })

async function open(changes: Partial<ConnectionOptions> = {}) {
  const app = await connect({ ...options, actors: [Wallet], ...changes })
  opened.push(app)
  return app
}

async function tokens(method: string, name: string, body?: object) {
  const headers = { authorization: `Bearer ${adminToken(secret)}`, 'content-type': 'application/json' }
  const sent = request(`${options.urls[0]}/_synod/admin/tokens/${name}`, {
    method,
    headers,
    ca: options.ca,
    agent: false,
  })
  const [response] = await once(sent.end(JSON.stringify(body)), 'response')
  expect(response.statusCode).toBe(200)
  return ((await json(response)) as { token: string }).token
}

beforeAll(async () => {
  const flags =
    '-x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=test -keyout key -out cert'
  execFileSync('openssl', ['req', ...flags.split(' '), '-addext', 'subjectAltName=IP:127.0.0.1'], {
    cwd: folder,
    stdio: 'pipe',
  })
  const ca = readFileSync(`${folder}/cert`, 'utf8')
  server = createServer({ key: readFileSync(`${folder}/key`), cert: ca }, (_, response) =>
    response.writeHead(404).end(),
  )
  const port = await freeBasePort()
  await once(server.listen(port, '127.0.0.1'), 'listening')
  member = await start()
  options = { urls: [`https://127.0.0.1:${port}`], token: adminToken(secret), ca, deadlineMs: 60_000 }
  await open()
  options.token = await tokens('PUT', 'web', { write: ['app'] })
})
afterEach(() => Promise.all(opened.splice(0).map(one => one.close())))
afterAll(async () => {
  await member.leave()
  server.close()
  rmSync(folder, { recursive: true })
})

test('[CN1] long keys, large results, claims and sagas pass the socket', async () => {
  const TopUp = topUp(async () => 'web')
  const app = await open({ runs: [TopUp], worker: false })
  const worker = await open({ runs: [topUp(async () => 'worker')], urls: [`${options.urls[0]}/_synod/`] })
  const key = 'k'.repeat(900)
  await Promise.all([app, worker, app, worker].map(one => one.transaction(tx => tx.get(Wallet, key).add())))
  expect(await app.run(TopUp, key, {})).toEqual({ charge: 'worker', credit: 5 })
  expect(await app.transaction(async tx => (await tx.take(Wallet, 'funded', 'yes'))?.add())).toBe(6)
  const keys = [1, 2, 3, 4, 5].map(number => `large/${number}`)
  const note = 'x'.repeat(900_000)
  const together = app.transaction(tx => Promise.all(keys.map(one => tx.get(Wallet, one).annotate({ note }))))
  await expect(together).rejects.toMatchObject({
    name: 'Refused',
    reason: 'tooLarge',
    message: expect.stringMatching(/^the transaction has 450\d{4} bytes, and the limit is 4194304/),
  })
  for (const one of keys) await app.get(Wallet, one).annotate({ note })
  expect((await next(app.watch(Wallet, 'large/'))).actors).toHaveLength(5)
  await app.erase('large/')
  expect(await app.list(Wallet, 'large/')).toEqual([])
})

test('a client with a read-only token searches a type that the member lacks', async () => {
  const writer = await open({ actors: [Ticket] })
  const reader = await open({ actors: [Ticket], token: await tokens('PUT', 'finder', { read: ['app'] }) })
  for (const keys of [['a/1'], ['a/1', 'a/2']]) {
    await write(writer, { [keys.at(-1) as string]: 'printer jam' })
    expect(await keysFor(reader, 'printer ja')).toEqual(keys)
  }
})

test('[CN37] equal options share a client, which gains their definitions, and one close ends it', async () => {
  const named = (name: string) => actor({ type: 'names', state: () => ({}), on: { name: () => name } })
  const [First, Second] = [named('first'), named('second')]
  const Added = job({ type: 'added', run: () => 'done' })
  const [app, same] = await Promise.all([
    open({ actors: [First] }),
    open({
      actors: [Second],
      runs: [Added],
      urls: [`${options.urls[0]}/_synod/`],
      ca: Buffer.from(options.ca),
    }),
  ])
  expect(same).toBe(app)
  expect([await app.get(First, 'a').name(), await app.get(Second, 'a').name()]).toEqual(['first', 'second'])
  expect(await app.run(Added, 'a')).toBe('done')
  await expect(app.get(named('third'), 'a').name()).rejects.toThrow('join or connect again')
  await expect(open({ actors: [First, Second] })).rejects.toThrow('two definitions have the type names')
  const [, next] = await Promise.all([same.close(), open({ actors: [First] })])
  await expect(app.get(First, 'a').name()).rejects.toThrow(Unavailable)
  expect(await next.get(First, 'a').name()).toBe('first')
})

test('[CN37] a client is not shared across credentials or settings, or with shared: false', async () => {
  const variants = [
    { shared: false },
    {},
    { shared: false },
    { token: adminToken(secret) },
    { worker: false },
    { deadlineMs: 59_000 },
    { drainMs: 6_000 },
    { leaseMs: 11_000 },
  ]
  expect(new Set(await Promise.all(variants.map(open))).size).toBe(variants.length)
  await expect(open({ token: 'wrong' })).rejects.toThrow(AccessDenied)
  await expect(open({ ca: undefined, deadlineMs: 500 })).rejects.toThrow(Unavailable)
})

test('[CN37] a client that the cluster rejects is not shared', async () => {
  const token = await tokens('PUT', 'shared', { write: ['app'] })
  await open({ token })
  await tokens('DELETE', 'shared')
  await expect.poll(() => open({ token }).catch(error => error)).toBeInstanceOf(AccessDenied)
})

test('[CN36] a client reports its own calls and steps, also without a connection', async () => {
  const Job = job({
    type: 'measured',
    backoff: { initialMs: 1 },
    run: (_, { attempt }): Promise<string> | string =>
      attempt === 1 ? Promise.reject(new Error('busy')) : worker.metrics(),
  })
  const app = await open({ runs: [Job], worker: false })
  const worker = await open({ runs: [Job] })
  const during = await (await app.start(Job)).result()
  expect(during).toContain('synod_client_connections 1\n')
  expect(during).toContain('synod_client_active_runs 1\n')
  await worker.close()
  expect(worker.metrics().split('\n')).toEqual(
    expect.arrayContaining([
      'synod_client_connections 0',
      'synod_client_active_runs 0',
      'synod_sagas_completed_total{type="measured"} 1',
      'synod_sagas_failed_attempts_total{type="measured"} 1',
      'synod_call_duration_seconds_count{call="measured.run",outcome="ok"} 1',
      'synod_call_duration_seconds_count{call="measured.run",outcome="refused"} 1',
    ]),
  )
  expect(app.metrics()).toContain('synod_sagas_completed_total{type="measured"} 0')
  expect(app.metrics()).toContain('_count{call="measured start",outcome="ok"} 1')
})

test('[CN5] a read-only token follows runs, queues and schedules, but changes none', async () => {
  const Job = job({ type: 'followed', queue: queue({ name: 'followed' }), run: () => 7 })
  const { key } = await (await open({ runs: [Job] })).start(Job)
  const app = await open({ runs: [Job], token: await tokens('PUT', 'follower', { read: ['app'] }) })
  expect(await app.handle(Job, key).result()).toBe(7)
  expect([await app.queues.list(), await app.schedules.list()]).toMatchObject([
    [{ name: 'followed' }],
    { schedules: [] },
  ])
  const changes = [
    app.start(Job, {}, { debounce: 'a' }),
    app.queues.pause('followed'),
    app.queues.drain('followed'),
    app.schedules.set(Job, { cron: '* * * * *' }),
  ]
  await Promise.all(changes.map(change => expect(change).rejects.toThrow(AccessDenied)))
})

test('[CN2] calls and subscriptions survive a restart of the member', async () => {
  const app = await open()
  const updates = app.watch(Wallet, 'restart')
  await next(updates)
  await member.leave()
  const added = app.get(Wallet, 'restart').add()
  member = await start()
  expect(await added).toBe(1)
  await next(updates, ({ actors }) => actors[0]?.state.balance === 1)
})

test('[CN5] a token needs permission on the keyspace', async () => {
  for (const token of ['wrong', 'synod_wrong', await tokens('PUT', 'view', { role: 'viewer' })])
    await expect(open({ token })).rejects.toThrow(AccessDenied)
  const token = await tokens('PUT', 'reports', { read: ['app'] })
  const app = await open({ token })
  await member.get(Wallet, 'read').add()
  expect(await app.get(Wallet, 'read').balance()).toBe(1)
  expect(await app.find(Wallet, 'funded', 'yes')).toEqual(await member.find(Wallet, 'funded', 'yes'))
  await expect(app.get(Wallet, 'read').add()).rejects.toThrow(AccessDenied)
  await expect(open({ token, worker: true })).rejects.toThrow(AccessDenied)
  const link = new SocketLink(`${options.urls[0]}/_synod`, token, { ca: [options.ca] })
  opened.push(link)
  expect(await link.request(forward({ type: 'work', types: [], limit: 1 }), 60_000)).toMatchObject({
    type: 'denied',
  })
})

test('[CN5] a read-only token fails only the calls that write, and at once', async () => {
  const app = await open({ token: await tokens('PUT', 'audit', { read: ['app'] }) })
  await member.get(Wallet, 'audited').add()
  const wallet = app.get(Wallet, 'audited')
  const calls = [
    wallet.balance(),
    wallet.add(),
    wallet.balance(),
    app.transaction(tx => tx.get(Wallet, 'audited').add()),
    app.transaction(
      async tx => (await tx.get(Wallet, 'audited').balance()) + (await tx.get(Wallet, 'none').balance()),
    ),
    app.transaction(tx => tx.take(Wallet, 'funded', 'yes')),
  ]
  const denied = 'AccessDenied'
  expect(await Promise.all(calls.map(call => call.catch(({ name }) => name)))).toEqual([
    1,
    denied,
    1,
    denied,
    1,
    denied,
  ])
})

test('[CL21] members and clients have the same limits on a state, which fail no other call', async () => {
  // The replacement character makes the client validate the whole frame.
  const nested = (levels: number): unknown => (levels === 0 ? '\ufffd' : [nested(levels - 1)])
  const notes = ['small', nested(63), nested(64), 'x'.repeat(2 ** 20), 'small'] as string[]
  const outcomes = (app: Pick<Joined, 'get' | 'erase'>) =>
    Promise.all(
      notes.map((note, at) =>
        app
          .get(Wallet, `limits/${at}`)
          .annotate({ note })
          .then(() => 'ok', String),
      ),
    ).finally(() => app.erase('limits/'))
  const expected = [
    'ok',
    'ok',
    'TypeError.*deeper than 64',
    'Refused.* has 1048\\d+ bytes, and the limit is 1048576',
    'ok',
  ]
  for (const app of [member, await open()])
    expect(await outcomes(app)).toEqual(expected.map(pattern => expect.stringMatching(`^${pattern}`)))
})

test('[CN5] a read-only client gets a snapshot for a cursor of other data', async () => {
  const app = await open({ token: await tokens('PUT', 'feed', { read: ['app'] }) })
  expect((await next(app.watch(Wallet, 'a', { after: 'app.0:999999999999:00000000' }))).isSnapshot).toBe(true)
})

test('[CN1] a trace continues in the member and in a worker', async () => {
  const { named } = registerSdk()
  const begin = vi.spyOn(RequestRecorder.prototype, 'begin')
  onTestFinished(() => begin.mockRestore())
  const TopUp = topUp(async () => trace.getActiveSpan()?.spanContext().traceId ?? '')
  await open({ runs: [TopUp] })
  const app = await open({ runs: [TopUp], worker: false })
  await inSpan('PUT', () => app.get(Wallet, 'traced').add())
  expect(begin.mock.calls.map(call => call[2]).join()).toContain(named('PUT')[0]?.spanContext().traceId)
  const { charge } = await inSpan('POST', () => app.run(TopUp, 'traced', {}))
  expect(charge).toBe(named('POST')[0]?.spanContext().traceId)
})

test('[SC2] a client that closes at once records a type that no member defines, and writes nothing the next time', async () => {
  const Visit = actor({ type: 'visits', state: () => ({ isPrivate: true, atMs: Date.now() }) })
  const { wiring } = member as unknown as Application
  const read = () =>
    wiring.store.readRows(recordRows('visits'), { dueAt: wiring.store.environment.nowMs() + 60_000 })
  // The wait of `close` is limited, so a slow machine needs several clients.
  await vi.waitFor(async () => {
    await (await open({ actors: [Visit] })).close()
    expect((await read())[1]?.value).toMatchObject({ versions: [{ fields: { isPrivate: true } }] })
  })
  const recorded = await read()
  await ((await open({ actors: [Visit] })) as unknown as Application).wiring.checkInitialStates(
    expect.unreachable,
  )
  expect(await read()).toEqual(recorded)
})

test('[SC2] a client that cannot write reads an unregistered type without a warning', async () => {
  const logger = { info: () => undefined, warn: vi.fn(), error: vi.fn() }
  const app = await open({ token: await tokens('PUT', 'reader', { read: ['app'] }), logger })
  expect(await app.list(actor({ type: 'notes', state: () => ({ text: '' }) }), '')).toEqual([])
  expect([...logger.warn.mock.calls, ...logger.error.mock.calls]).toEqual([])
})

test('[CN5] a revocation ends calls and subscriptions', async () => {
  const app = await open({ token: await tokens('PUT', 'old', { write: ['app'] }) })
  const updates = app.watch(Wallet, 'revoked')
  await next(updates)
  await tokens('DELETE', 'old')
  await expect(updates.next()).rejects.toThrow(AccessDenied)
  await expect(app.get(Wallet, 'revoked').add()).rejects.toThrow(/revoked or expired/)
})

test('[CN5] a revocation ends reads in flight, and the member logs the rejection', async () => {
  const app = await open({ token: await tokens('PUT', 'busy', { read: ['app'] }) })
  const reads = [
    () => app.get(Wallet, 'read').balance(),
    () => app.find(Wallet, 'funded', 'yes'),
    () => app.list(Wallet, ''),
    () => app.transaction(tx => Promise.all(['a', 'b'].map(key => tx.get(Wallet, key).balance()))),
  ]
  for (const read of reads) await read()
  const repeat = async (read: () => unknown): Promise<never> => {
    for (;;) await read()
  }
  const failures = reads.map(read => repeat(read).catch(({ name }) => name))
  await tokens('DELETE', 'busy')
  expect(await Promise.all(failures)).toEqual(reads.map(() => 'AccessDenied'))
  expect(readFileSync(`${folder}/data/node.log`, 'utf8')).toMatch(/"tokenName":"busy".*request rejected/)
})

test('[CN4] an untrusted certificate and invalid options are explained', async () => {
  const link = new SocketLink(`${options.urls[0]}/_synod`, options.token, undefined)
  expect(await link.request({ type: 'app.hello' }, 60_000)).toMatchObject({
    trouble: expect.stringContaining('connect({ ca })'),
  })
  await expect(open({ ca: undefined, deadlineMs: 50 })).rejects.toThrow(Unavailable)
  await expect(connect(options.urls as never)).rejects.toThrow('synod/client')
  for (const invalid of [{ urls: [] }, { urls: ['n1'] }, { token: '' }, { worker: 'no' as never }])
    await expect(open(invalid)).rejects.toThrow(TypeError)
})

test('[LV19] a member executes no request of a client that does not support its cluster version', async () => {
  const link = new SocketLink(`${options.urls[0]}/_synod`, options.token, { ca: [options.ca].flat() })
  onTestFinished(() => link.close())
  const read = { type: 'read', keys: [{ keyspace: 'app', key: 'a' }], deadlineMs: 60_000 } as const
  const detail = expect.stringContaining('upgrade its synod package')
  expect(await link.request(read, 60_000)).toMatchObject({ type: 'read' })
  expect(await link.request({ type: 'app.hello' }, 60_000)).toEqual({ type: 'denied', detail })
  for (const request of [read, forward({ type: 'work', types: [], limit: 1 })])
    expect(await link.request(request, 60_000)).toEqual({ type: 'failed', status: 'unavailable', detail })
})

function forward(question: unknown, to = 'n1') {
  return {
    type: 'app.forward',
    to,
    message: { type: 'app.question', group: 'app.0', question },
  } as ClientRequest
}

test('[CN8] a member survives malformed requests', async () => {
  const link = new SocketLink(`${options.urls[0]}/_synod`, options.token, { ca: [options.ca] })
  opened.push(link)
  const internal = { type: 'app.forward', to: 'n1', message: { type: 'app.answered' } }
  for (const invalid of [forward(null), { type: 'app.other' }, internal])
    expect(await link.request(invalid as ClientRequest, 60_000)).toMatchObject({ status: 'invalid' })
  const incomplete = ['changes', 'snapshot', 'choice', 'work', 'other'].map(type => forward({ type }))
  for (const one of [...incomplete, forward({ type: 'time' }, 'no such/member')])
    expect(await link.request(one, 60_000)).toEqual({ type: 'forwarded', portion: null })
  expect(await (await open()).get(Wallet, 'alive').add()).toBe(1)
})

test('[CN8] a query that cannot be sent fails with the reason', async () => {
  await expect((await open()).watch(Wallet, '\ud800').next()).rejects.toThrow('surrogate')
})

test('[CN9] a script exits after close, and after a failed connect', async () => {
  const script = `
    import { connect } from './connect.ts'
    import { Wallet } from './wallets.fixture.ts'
    const options = { ...${JSON.stringify(options)}, actors: [Wallet], deadlineMs: 600_000 }
    await connect({ ...options, token: 'wrong' }).catch(error => console.log(error.name))
    const app = await connect(options)
    await app.watch(Wallet, 'script').next()
    const add = () => app.transaction(tx => tx.get(Wallet, 'script').add()).catch(error => error.name)
    const pending = add()
    await app.close()
    console.log(String(await pending), await add())`
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', script], {
    cwd: import.meta.dirname,
  })
  expect(stdout).toBe('AccessDenied\n1 Unavailable\n')
})
