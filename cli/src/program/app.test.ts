import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { connect } from '@synod/cluster/client'
import { Note, Wallet } from '@synod/library/data/inspection/wallets.fixture.ts'
import { startOrders } from '@synod/library/hosts/join/admin.fixture.ts'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { cluster, fakeNode } from './program.fixture.ts'

let site: Awaited<ReturnType<typeof startOrders>>
const runAs = (token: string, ...args: string[]) => cluster(...args, '--url', site.url, '--token', token)
const run = (...args: string[]) => runAs(site.token, ...args)
const json = async (...args: string[]) => JSON.parse((await run('app', ...args, '--json')).out)
const kv = (...args: string[]) => run('kv', ...args, '--keyspace', 'app')
const wallet = (key: string) => site.app.get(Wallet, key)
const keysOf = (page: { actors: { key: string }[] }) => page.actors.map(({ key }) => key)

async function http(method: string, path: string, body?: unknown, headers = {}) {
  const response = await fetch(site.url + path, {
    method,
    body: JSON.stringify(body),
    headers: { authorization: `Bearer ${site.token}`, ...headers },
  })
  return { ...JSON.parse(await response.text()), status: response.status }
}

beforeAll(async () => {
  site = await startOrders(1, { actors: [Wallet, Note] })
  await Promise.all(Array.from({ length: 300 }, (_, at) => wallet(`w${at}`).deposit({ amount: 1 })))
})
afterAll(() => site.stop())

test('the counts exclude counters, entries and idempotency keys', async () => {
  await json('call', 'wallets', 'w1', 'reward', '7')
  expect(await json('list')).toEqual({ types: [{ type: 'wallets', count: 300 }], more: false })
  expect((await run('app', 'list', 'walets')).err).toContain('did you mean "wallets"?')
})

test('an actor has its state, counters, timers and paged entries', async () => {
  const key = 'acme/../%2F +?#&\u001b\u009b\u202e'
  for (const amount of [1, 2, 3]) await wallet(key).deposit({ amount, note: key })
  await Promise.all([wallet(key).subscribe(), wallet(key).reward(4), wallet('acme').reward(9)])
  const actor = await json('get', 'wallets', key)
  expect(actor).toMatchObject({
    state: { balance: 6 },
    counters: [{ name: 'points', value: 4 }],
    collections: [{ name: 'ledger', length: 3 }],
  })
  expect(actor.timers).toHaveLength(2)
  expect(actor.timers).toContainEqual({
    name: 'remind',
    dueAt: expect.closeTo(Date.now() + 3_600_000, -6),
    dueClockMs: expect.any(Number),
  })
  expect(await json('get', 'wallets', 'acme')).toMatchObject({ counters: [{ value: 9 }] })
  const entries = ['get', 'wallets', key, '--collection', 'ledger', '--reverse', '--limit', '2']
  const page = await json(...entries)
  expect(page.entries).toMatchObject([{ index: 2 }, { index: 1 }])
  expect((await json(...entries, '--after', page.next)).entries).toEqual([
    { index: 0, value: { amount: 1, note: key } },
  ])
  expect(await run('app', ...entries, '--after', 'stale.1')).toMatchObject({ code: 2 })
  for (const args of [entries, ['get', 'wallets', key], ['list', 'wallets', '--prefix', 'acme/']])
    expect((await run('app', ...args)).out).toContain('\\u001b\\u009b\\u202e')
  expect((await run('app', 'get', 'wallets', 'missing')).err).toContain('is not stored')
})

test('pages follow any prefix, and large states shorten them', async () => {
  const first = await json('list', 'wallets', '--prefix', 'w2')
  const second = await json('list', 'wallets', '--prefix', 'w2', '--after', first.next, '--limit', '11')
  const expected = Array.from({ length: 300 }, (_, at) => `w${at}`).filter(key => key.startsWith('w2'))
  expect([first, second].flatMap(keysOf)).toEqual(expected.sort())
  expect(second.next).toBeUndefined()

  const large = ['a', 'b', 'c', 'd', 'e']
  for (const key of large) await site.app.get(Note, key).write('x'.repeat(900_000))
  expect(await http('GET', '/app/actors?type=notes')).toHaveProperty('next', 'c')
  // Together, they also exceed one read of the raw-write guard.
  const operations = large.map(key => ({ op: 'delete', keyspace: 'app', key: `${key}/notes` }))
  expect(await run('tx', JSON.stringify(operations))).toMatchObject({ code: 0, err: '' })
})

test('keyspace permissions apply, and the audit log names the caller', async () => {
  const create = async (name: string, scope: object) =>
    (await http('PUT', `/admin/tokens/${name}`, scope)).token
  const reader = await create('reader', { read: ['app'] })
  const writer = await create('support', { write: ['app'] })
  const call = ['app', 'call', 'notes', 'audited', 'write', '"hello"']
  expect((await runAs(reader, ...call)).err).toContain('lacks write permission on keyspace app')
  expect(await runAs(writer, ...call)).toMatchObject({ code: 0, out: 'committed\n' })
  expect((await runAs(reader, 'app', 'get', 'notes', 'audited')).out).toContain('hello')
  const authorization = `Bearer ${await create('scraper', { role: 'metrics' })}`
  expect(await http('GET', '/app/types', undefined, { authorization })).toMatchObject({ status: 403 })
  const entries = () =>
    readFileSync(join(site.folder, 'n1', 'node.log'), 'utf8')
      .split('\n')
      .filter(line => line.includes('"tokenName":"support"') && line.includes('audited'))
      .map(line => JSON.parse(line))
  await expect.poll(entries).toMatchObject([
    { actorType: 'notes', key: 'audited', method: 'write' },
    { action: 'POST /app/call', status: 200, parameters: expect.stringContaining('hello') },
  ])
})

test('retries take effect once, and a failed call does not use up its key', async () => {
  const deposit = (args: string) =>
    run('app', 'call', 'wallets', 'w3', 'deposit', args, '--idempotency-key', 'a "b"')
  expect(await deposit('{"amount":-9}')).toMatchObject({
    code: 1,
    err: expect.stringContaining('wallets.deposit failed: insufficient funds; no changes were applied'),
  })
  const body = { type: 'wallets', key: 'w3', method: 'deposit', args: { amount: 5, note: 'fix' } }
  const replies = await Promise.all(
    [1, 2, 3].map(() => http('POST', '/app/call', body, { 'Idempotency-Key': 'a "b"' })),
  )
  expect(replies.map(({ isReplay }) => isReplay).sort()).toEqual([false, true, true])
  expect(await deposit('{"note":"fix","amount":5}')).toMatchObject({ code: 0, out: '6\n' })
  expect((await deposit('{"amount":6}')).err).toContain('used for another method or argument')
  expect((await site.app.read(Wallet, 'w3')).state).toMatchObject({ balance: 6, ledger: 2 })
  expect(await run('app', 'call', 'wallets', 'w3', 'constructor')).toMatchObject({ code: 2 })
})

test('without a response, the command prints the key for a retry', async () => {
  const node = await fakeNode({ 'POST /app/call': 'hang up' })
  onTestFinished(() => void node.close())
  const { code, err } = await cluster('app', 'call', 'wallets', 'w1', 'subscribe', '--url', node.url)
  expect(code).toBe(3)
  expect(err).toMatch(/idempotency key: (\S+)\n.*--idempotency-key \1/s)
})

test('every kind of raw write is rejected if it would drop data', async () => {
  const { value, version } = await http('GET', '/kv/app/w4%2Fwallets')
  const corrected = '{"state":{"balance":5}}'
  for (const { code, err } of [
    await kv('put', 'w4/wallets', corrected),
    await kv('cas', 'w4/wallets', JSON.stringify(value), corrected),
    await kv('delete', 'w4/wallets'),
    await run('tx', '[{"op":"put","keyspace":"app","key":"w4/wallets","value":5}]'),
  ]) {
    expect(code).toBe(1)
    expect(err).toContain('would drop the collection ledger (1 entry) and the timer remind of wallets w4')
    expect(err).toContain('synod app call wallets w4 METHOD')
  }
  const entry = `w4/wallets#ledger[]/${value.collections.ledger.generation}.0000000000`
  expect((await kv('delete', entry)).err).toContain('would drop 1 entry of the collection ledger')
  expect(await json('get', 'wallets', 'w4')).toMatchObject({ version })
  const complete = JSON.stringify({ ...value, state: { balance: 5 } })
  expect(await kv('put', 'w4/wallets', complete)).toMatchObject({ code: 0, err: '' })
  await wallet('w4').deposit({ amount: 1 })
  expect((await kv('put', 'w4/wallets', complete)).err).toContain(
    'would drop 1 entry of the collection ledger',
  )
})

test('over HTTP, a loss is rejected, but the retry of a harmless write is not', async () => {
  const put = (headers = {}) => http('PUT', '/kv/app/raw%2Fwallets', { state: { balance: 5 } }, headers)
  const [first, second] = [{ 'Idempotency-Key': 'first' }, { 'Idempotency-Key': 'second' }]
  const written = await put(first)
  await wallet('raw').deposit({ amount: 1 })
  for (const headers of [{}, second])
    expect(await put(headers)).toMatchObject({ status: 409, detail: expect.stringContaining('would drop') })
  expect(await put(first)).toEqual({ ...written, status: 200 })
  expect((await site.app.read(Wallet, 'raw')).state).toMatchObject({ balance: 6, ledger: 1 })
  expect(await put({ ...second, 'Synod-On-Loss': 'warn' })).toHaveProperty('warnings')
})

test('synod/client reads the row of an actor, but does not replace it', async () => {
  const db = connect([site.url], { token: site.token })
  onTestFinished(() => db.close())
  const before = await db.get('app', 'w6/wallets')
  await expect(db.put('app', 'w6/wallets', { state: {} })).rejects.toThrow('belongs to an actor')
  await expect(db.transaction(tx => tx.delete('app', 'w6/wallets'))).rejects.toThrow('belongs to an actor')
  expect(await db.get('app', 'w6/wallets')).toEqual(before)
  await db.put('app', 'setting', 1)
  await db.delete('app', 'setting')
})

test('a loss that is allowed causes a warning, from which it can be undone', async () => {
  const [path, state] = ['/kv/app/w5%2Fwallets', { balance: 5 }]
  const put = () => http('PUT', path, { state }, { 'Idempotency-Key': 'raw', 'Synod-On-Loss': 'warn' })
  const { warnings } = await put()
  expect(warnings).toMatchObject([{ key: 'w5/wallets', detail: expect.stringContaining('ledger') }])
  await http('PUT', path, { state, ...warnings[0].previous })
  expect(await put()).not.toHaveProperty('warnings')
  expect((await site.app.entries(Wallet, 'w5', 'ledger')).entries).toHaveLength(1)
  expect(await kv('delete', 'w5/wallets', '--on-loss', 'warn')).toMatchObject({
    code: 0,
    out: 'deleted\n',
    err: expect.stringContaining('warning: this write dropped the collection ledger'),
  })
})

test('a write that omits the state version is a loss', async () => {
  const put = (row: object) => kv('put', 'a/plans', JSON.stringify(row))
  await put({ state: { cents: 1 }, form: 2 })
  expect((await put({ state: { cents: 2 } })).err).toContain('would drop the state version (2, so migrations')
  expect(await put({ state: { cents: 2 }, form: 2 })).toMatchObject({ code: 0 })
  expect(await kv('delete', 'a/plans')).toMatchObject({ code: 0 })
})

test('an actor that stores only counters is listed and counted once', async () => {
  const putAll = (keys: string[], value: unknown) =>
    http('POST', '/tx', { operations: keys.map(key => ({ op: 'put', keyspace: 'app', key, value })) })
  await putAll(['a/pages#views', 'a/pages#likes', 'a/pages#likes/x', 'c/pages#views'], 1)
  expect((await json('list')).types).toContainEqual({ type: 'pages', count: 3 })
  await putAll(['b/pages', 'c/pages'], { state: {} })
  expect((await json('list')).types).toContainEqual({ type: 'pages', count: 4 })
  const first = await json('list', 'pages', '--limit', '2')
  const second = await json('list', 'pages', '--after', first.next)
  expect([first, second].flatMap(keysOf)).toEqual(['a', 'a/x', 'b', 'c'])

  for (let batch = 0; batch < 10; batch++)
    await putAll(
      Array.from({ length: 1_000 }, (_, at) => `d/pages#views/${batch}.${at}`),
      1,
    )
  expect((await run('app', 'list')).out).toMatch(/pages +10002\+/)
})

test('[MG14] app call loads its module before its first request', async () => {
  const node = await fakeNode({})
  onTestFinished(() => void node.close())
  const { err } = await cluster(
    'app',
    'call',
    'wallets',
    'w1',
    'close',
    '--module',
    'missing.ts',
    '--url',
    node.url,
  )
  expect([err, node.asked]).toEqual(['--module missing.ts is not a file', []])
})
