import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { startOrders } from '@synod/library/hosts/join/admin.fixture.ts'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { commandRun, listSagas } from '../admin-client/sagas.ts'
import { cluster, fakeNode } from './program.fixture.ts'

describe('with a real application', () => {
  let orders: Awaited<ReturnType<typeof startOrders>>
  const run = (...args: string[]) => cluster(...args, '--url', orders.url, '--secret-file', orders.secretFile)
  const json = async (...args: string[]) => JSON.parse((await run('saga', ...args, '--json')).out)
  const get = (path: string) =>
    fetch(`${orders.url}${path}`, { headers: { authorization: `Bearer ${orders.token}` } })
  const oddKey = "a/../%2F +?#&'ü\n\u001b[2J\u009b"
  beforeAll(async () => {
    orders = await startOrders()
    orders.service.error = 'frozen\u001b[0m'
    await orders.schedule('later')
    await orders.park(oddKey)
    await Promise.all(Array.from({ length: 24 }, (_, at) => orders.park(`p${at}`)))
  })
  afterAll(() => orders.stop())

  test('[SG15] the list is bounded and filtered, with parked sagas first', async () => {
    expect(await json('list', '--limit', '1')).toMatchObject({
      sagas: [{ state: 'parked' }],
      total: 26,
      parked: 25,
      isComplete: true,
    })
    expect(await json('list', '--state', 'running')).toMatchObject({ sagas: [{ key: 'later' }] })
    expect(await json('list', '--state', 'stuck')).toMatchObject({ total: 25 })
    expect(await json('list', '--type', 'other')).toMatchObject({ total: 0 })
    expect((await run('saga', 'list', '--limit', '2')).out).toContain('showing 2 of 26')
    expect((await get('/admin/sagas?limit=1001')).status).toBe(400)
  })

  test('cluster status names parked sagas and the next command, from a bounded response', async () => {
    const { out } = await run('status')
    expect(out).toContain('is parked at compensation of charge: frozen\\u001b[0m')
    expect(out).toContain('and at least 20 more')
    expect(out).toContain(`saga list --state stuck --url ${orders.url}`)
    expect(await (await get('/admin/status')).json()).toHaveProperty('stuck.length', 20)
  })

  test('parked sagas degrade the health status', async () => {
    expect(await run('status', '--check')).toMatchObject({
      code: 4,
      out: expect.stringContaining('Runs are parked.'),
    })
    await expect
      .poll(async () => (await get('/admin/now')).json())
      .toHaveProperty(
        'alerts',
        expect.arrayContaining([expect.objectContaining({ name: 'SagaParked', subject: 'orders' })]),
      )
  })

  test('control characters are escaped', async () => {
    for (const args of [
      ['list'],
      ['list', '--json'],
      ['status', 'orders', oddKey],
      ['skip', 'other', oddKey],
    ]) {
      const { out, err } = await run('saga', ...args)
      expect(out + err).toContain('\\u001b[2J\\u009b')
      expect(out + err).not.toContain('\u009b')
      expect(out + err).not.toContain('frozen\u001b')
    }
  })

  test('[SG14] the metrics count sagas and keys', async () => {
    expect((await (await get('/metrics')).text()).split('\n')).toEqual(
      expect.arrayContaining([
        'synod_sagas{type="orders",state="parked"} 25',
        'synod_sagas{type="orders",state="running"} 1',
        'synod_sagas{type="orders",state="compensating"} 0',
        'synod_sagas_stuck{type="orders"} 25',
        'synod_sagas_parked_total{type="orders"} 25',
        'synod_app_idempotency_keys{group="app.0"} 26',
        'synod_app_idempotency_max_keys{group="app.0"} 140000000',
      ]),
    )
  })

  test.each([
    [['status', 'orders', 'none'], 1, 'there is no run orders none'],
    [['status', 'orders', '語'.repeat(900)], 1, 'there is no run orders'],
    [['skip', 'orders', 'later'], 1, 'no changes were applied'],
    [['retry', 'orders', '/a'], 2, 'must not be empty or begin with /'],
    [['retry', 'orders/a', 'b'], 2, 'invalid run type'],
    [['list', '--state', 'finished'], 2, 'parked, compensating, running, waiting, stuck'],
  ])('rejection %# has an exit code and a cause', async (args, code, message) => {
    expect(await run('saga', ...args)).toMatchObject({ code, err: expect.stringContaining(message) })
  })

  test('[SG15] skip, retry and cancel take effect, and are logged', async () => {
    expect(await json('skip', 'orders', oddKey)).toMatchObject({ key: oddKey, state: 'compensated' })
    orders.service.error = ''
    expect((await run('saga', 'retry', 'orders', 'p0')).code).toBe(0)
    await expect.poll(() => orders.service.refunds).toEqual(['orders/p0/charge'])
    expect(await json('cancel', 'orders', 'later', '--reason', 'duplicate')).toMatchObject({
      failure: { cause: 'cancelled', message: 'duplicate' },
    })
    await expect
      .poll(() => readFileSync(join(orders.folder, 'n1', 'node.log'), 'utf8'))
      .toContain('an operator requested saga skip')
  })
})

describe('with scripted nodes', () => {
  const noRoute = { type: 'urn:synod:problem:no-such-route', status: 404, detail: 'no such route' }
  const withoutRoutes = { 'GET /admin/sagas': noRoute, 'GET /admin/sagas/status': noRoute }
  const replica = (group: string, position: number, isLeader: boolean, key: string) => {
    const sagas = [
      { type: 'orders', key, state: 'parked', waitingFor: '', stalledMs: position, isStuck: true },
    ]
    return { group, position, isLeader, sagas, total: 1, parked: 1, stuck: 1 }
  }
  const listing = (...replicas: object[]) => ({
    'GET /admin/sagas': { groups: ['app.0', 'app.1'], replicas },
  })
  async function start(...scripts: Record<string, unknown>[]) {
    const nodes = await Promise.all(
      scripts.map(async (script, at) => ({ id: `n${at + 1}`, ...(await fakeNode(script)) })),
    )
    for (const node of nodes) onTestFinished(() => void node.close())
    return { nodes, launcher: undefined, token: undefined }
  }

  test('each group is taken once, from its most recent replica', async () => {
    const found = await start(
      listing(replica('app.0', 1, false, 'stale'), replica('app.1', 5, true, 'b')),
      listing(replica('app.0', 2, true, 'a')),
      withoutRoutes,
    )
    expect(await listSagas(found, { limit: 10 })).toMatchObject({
      sagas: [{ key: 'b' }, { key: 'a' }],
      total: 2,
      isComplete: true,
    })
  })

  test.each([
    [
      'missing replicas',
      listing(replica('app.0', 1, false, 'a')),
      /incomplete.*app.0 may be out of date.*app.1 are missing/,
    ],
    ['a node without the route', withoutRoutes, /n1: no such route/],
  ])('the list reports %s', async (_, script, message) => {
    const { nodes } = await start(script)
    expect(await cluster('saga', 'list', '--url', String(nodes[0]?.url))).toMatchObject({
      code: 1,
      err: expect.stringMatching(message),
    })
  })

  test('a command passes over nodes that cannot serve it, and is never sent twice', async () => {
    const losesResponse = { 'GET /admin/sagas/status': {}, 'POST /admin/sagas/skip': 'hang up' }
    const found = await start(
      withoutRoutes,
      { 'GET /admin/sagas/status': 'hang up' },
      losesResponse,
      losesResponse,
    )
    await expect(commandRun(found, 'skip', { type: 'orders', key: 'a' })).rejects.toMatchObject({
      exitCode: 3,
    })
    expect(found.nodes.map(({ asked }) => asked.includes('POST /admin/sagas/skip'))).toEqual([
      false,
      false,
      true,
      false,
    ])
  })
})
