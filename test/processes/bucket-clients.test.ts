/** Named tokens and `connect` clients while a single process with a lease is replaced. */
import { createConnection, createServer } from 'node:net'
import { pipeline } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import { AccessDenied, actor, connect, saga, workflow } from '../../library/src/index.ts'
import { type Machine, Platform } from './disposable.fixture.ts'
import { type Minio, startMinio } from './minio.fixture.ts'

const secret = 's'.repeat(40)
const Counter = actor({ type: 'counters', state: () => ({ count: 0 }), on: { add: state => ++state.count } })

let minio: Minio
beforeAll(async () => {
  minio = await startMinio()
})
afterAll(() => minio.stop())

async function deployment() {
  const platform = new Platform(`${await minio.createBucket()}/app`)
  const port = await freeBasePort()
  const urlOf = (at: number): string => `http://127.0.0.1:${port + at}`
  const urls = [0, 1].map(urlOf)
  const start = (at: number): Promise<Machine> =>
    platform.write(platform.launch({ secret, backup: { leaseMs: 10_000, handover: true } }, port + at))
  const tokens = async (at: number, method = 'GET', path = '') => {
    const response = await fetch(`${urlOf(at)}/_synod/admin/tokens${path}`, {
      method,
      headers: { Authorization: `Bearer ${adminToken(secret)}` },
      body: JSON.stringify({ PUT: { write: ['app'] }, POST: { all: true } }[method]),
    })
    return { ...((await response.json()) as { token: string }), status: response.status }
  }
  return { platform, port, urls, start, tokens }
}

test('[CN34, TK16] a client continues through replacements and a crash, but not through a recovery', async () => {
  const { platform, urls, start, tokens } = await deployment()
  const first = await start(0)
  const { token } = await tokens(0, 'PUT', '/web')
  const client = await connect({ urls, token, actors: [Counter], deadlineMs: 60_000 })
  onTestFinished(() => client.close())
  let isWriting = true
  const writers = ['a', 'b', 'c', 'd'].map(async key => {
    for (let count = 1; isWriting; count++) expect(await client.get(Counter, key).add()).toBe(count)
  })
  const watched = client.get(Counter, 'watched')
  const watching = (async () => {
    for await (const update of client.watch(Counter, 'watched'))
      if (JSON.stringify(update).includes('"count":2')) return
  })()
  const second = await start(1)
  expect(await watched.add()).toBe(1)
  expect(await tokens(0, 'PUT', '/late')).toMatchObject({ status: 504 })
  await Promise.all([first.stop(), second.stop()])
  const third = await start(0)
  expect([await watched.add(), third.stderr]).toEqual([2, expect.not.stringContaining('disabled')])
  isWriting = false
  await Promise.all([...writers, watching])

  await platform.whenStored()
  const at = new Date(await platform.storedUntilMs()).toISOString()
  const stored = [...platform.expected]
  minio.fault = ({ url }) => (url?.includes('app-head') ? undefined : 'reset')
  expect([await watched.add(), await watched.add()]).toEqual([3, 4])
  const updates = client.watch(Counter, 'watched')[Symbol.asyncIterator]()
  await updates.next()
  await third.stop('SIGKILL')
  minio.fault = undefined
  const fourth = await start(1)
  expect(await watched.add(), 'the crash has lost two writes').toBe(3)
  while (!JSON.stringify((await updates.next()).value).includes('"count":3'));
  await updates.return?.()

  await fourth.stop()
  platform.expected = stored
  platform.options = { ...platform.options, at }
  await start(1)
  expect(await tokens(1, 'POST', '/enable')).toMatchObject({ enabled: [{ name: 'web' }] })
  await expect(watched.add()).rejects.toThrow(AccessDenied)
  await expect.poll(() => watched.add().catch(String)).toContain('another cluster')
})

test.for(['SIGTERM', 'SIGKILL'] as const)(
  '[CN34, TK16] a client continues after a release that it never reached has ended with %s',
  async signal => {
    const { platform, urls, start, tokens } = await deployment()
    const survivor = await start(0)
    const { token } = await tokens(0, 'PUT', '/web')
    await tokens(0, 'PUT', '/leaked')
    const client = await connect({ urls, token, actors: [Counter], deadlineMs: 60_000 })
    onTestFinished(() => client.close())
    expect(await client.get(Counter, 'a').add()).toBe(1)
    const release = await start(2)
    await platform.whenStored()
    minio.fault = ({ url }) => (signal === 'SIGKILL' && !url?.includes('app-head') ? 'reset' : undefined)
    expect(await tokens(2, 'DELETE', '/leaked')).toMatchObject({ status: 200 })
    await release.stop(signal)
    minio.fault = undefined
    await survivor.whenExited()
    await start(0)
    expect(await client.get(Counter, 'a').add()).toBe(2)
    expect(await tokens(0)).toMatchObject({ tokens: [{ name: 'web' }] })
  },
)

test('[CN35] the running steps of clients outlast a handover that takes longer than their lease', async () => {
  const { port, urls, start, tokens } = await deployment()
  const first = await start(0)
  const { token } = await tokens(0, 'PUT', '/worker')
  const gates = { during: Promise.withResolvers<void>(), after: Promise.withResolvers<void>() }
  type Args = { end: keyof typeof gates }
  let calls = 0
  const call = async ({ end }: Args, signal: AbortSignal): Promise<void> => {
    calls++
    await gates[end].promise
    signal.throwIfAborted()
  }
  const options = [1, 5].map(maxAttempts => ({ maxAttempts, timeoutMs: 600_000 }))
  const sagas = options.map((limits, at) =>
    saga({
      type: `saga${at}`,
      steps: { charge: { ...limits, call: (args: Args, _, { signal }) => call(args, signal) } },
    }),
  )
  const workflows = options.map((limits, at) =>
    workflow({
      type: `workflow${at}`,
      run: (ctx, args: Args) => ctx.step('charge', ({ signal }) => call(args, signal), limits),
    }),
  )
  const leaseMs = 5_000
  const settings = {
    urls,
    token,
    actors: [Counter],
    runs: [...sagas, ...workflows],
    leaseMs,
    deadlineMs: leaseMs,
  }
  const client = await connect({ ...settings, worker: false, deadlineMs: 120_000 })
  for (const app of [client, await connect(settings), await connect({ ...settings, shared: false })])
    onTestFinished(() => app.close())
  const runs = Promise.allSettled(
    (['during', 'after'] as const).flatMap(end => [
      ...sagas.map(one => client.run(one, end, { end })),
      ...workflows.map(one => client.run(one, end, { end })),
    ]),
  )
  await expect.poll(() => calls).toBe(8)
  // As behind a slow load balancer, the successor runs for a while before the clients can reach it.
  const unreachable = await start(2)
  gates.during.resolve()
  await Promise.all([first.stop(), sleep(2 * leaseMs)])
  const forwarder = createServer(socket => {
    const target = createConnection(port + 2, '127.0.0.1')
    pipeline(socket, target, socket, () => target.destroy())
  }).listen(port + 1, '127.0.0.1')
  onTestFinished(() => void forwarder.close())
  await client.get(Counter, 'reconnected').add()
  gates.after.resolve()
  expect([(await runs).filter(({ status }) => status === 'rejected'), calls], unreachable.stderr).toEqual([
    [],
    8,
  ])
})

test('[TK16] a revoked token never returns with a replacement', async () => {
  const { platform, start, tokens } = await deployment()
  const first = await start(0)
  await tokens(0, 'PUT', '/leaked')
  await platform.whenStored()
  minio.fault = ({ url }) => (url?.includes('app-head') ? undefined : 'reset')
  expect(await tokens(0, 'DELETE', '/leaked')).toMatchObject({ status: 200 })
  await first.stop()
  minio.fault = undefined
  const second = await start(1)
  for (const name of ['/web', '/old']) await tokens(1, 'PUT', name)
  await platform.whenStored()
  await tokens(1, 'DELETE', '/old')
  await second.stop()
  await start(0)
  expect(await tokens(0)).toMatchObject({ tokens: [{ name: 'web' }], disabled: [] })
})

test('[TK16] a successor acknowledges a change of tokens only when its predecessor can no longer resume', async () => {
  const { platform, start, tokens } = await deployment()
  await start(0)
  for (const name of ['/early', '/late']) await tokens(0, 'PUT', name)
  await platform.whenStored()
  minio.fault = ({ url }) => (url?.includes('.delta') ? 'reset' : undefined)
  await start(1)
  expect(await tokens(1, 'DELETE', '/early')).toMatchObject({ status: 504 })
  const changes = await Promise.all([tokens(1, 'PUT', '/new'), tokens(1, 'POST', '/enable')])
  expect(changes).toMatchObject([{ status: 504 }, { status: 504 }])
  minio.fault = undefined
  await platform.whenStored()
  expect(await tokens(1, 'DELETE', '/late')).toMatchObject({ status: 200 })
})

test('[TK16] a revocation that the head lacks is not acknowledged', async () => {
  const { platform, start, tokens } = await deployment()
  await start(0)
  await tokens(0, 'PUT', '/leaked')
  await platform.whenStored()
  minio.fault = () => 'reset'
  expect(await tokens(0, 'DELETE', '/leaked')).toMatchObject({ status: 504 })
  expect(await tokens(0, 'DELETE', '/leaked'), 'the repetition').toMatchObject({ status: 504 })
  minio.fault = undefined
  await expect.poll(() => tokens(0, 'DELETE', '/leaked')).toMatchObject({ status: 404 })
  expect((await platform.head()).tokens?.enabled).toEqual([])
})

test('[CN34] a client returns to a predecessor whose successor has stored no restore point', async () => {
  const { platform, urls, start, tokens } = await deployment()
  await start(0)
  const { token } = await tokens(0, 'PUT', '/web')
  const options = { token, actors: [Counter], deadlineMs: 60_000 }
  const client = await connect({ ...options, urls })
  onTestFinished(() => client.close())
  expect(await client.get(Counter, 'a').add()).toBe(1)
  await platform.whenStored()
  minio.fault = ({ url }) => (url?.includes('.delta') ? 'reset' : undefined)
  const release = await start(1)
  const added = client.get(Counter, 'a').add()
  await expect(connect({ ...options, urls: urls.slice(1), deadlineMs: 8_000 })).rejects.toThrow(
    'first restore point',
  )
  await release.stop('SIGKILL')
  minio.fault = undefined
  expect(await added).toBe(2)
})

test('[CN34] clients do not wait for the full backup of a successor that can store no delta', async () => {
  const { platform, port, urls, start, tokens } = await deployment()
  await start(0)
  const { token } = await tokens(0, 'PUT', '/web')
  await platform.whenStored()
  // Any public key will do, because nothing is decrypted.
  const recipients = 'age19ch4hw945svu708tkd4um0q5y6mnmr8gdahp0gnhhtx9ks4dpdvq3ce05p'
  minio.fault = ({ method, url }) => (method !== 'GET' && url?.includes('.synod.age') ? 'hang' : undefined)
  onTestFinished(() => {
    minio.fault = undefined
  })
  const backup = { leaseMs: 10_000, handover: true, encryption: { recipients } }
  await platform.write(platform.launch({ secret, backup }, port + 1))
  const client = await connect({ urls: urls.slice(1), token, actors: [Counter], deadlineMs: 60_000 })
  onTestFinished(() => client.close())
  expect(await client.get(Counter, 'a').add()).toBe(1)
  expect(await tokens(1, 'PUT', '/late')).toMatchObject({ status: 504 })
})
