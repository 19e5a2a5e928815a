import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { applicableCommands } from '@synod/cluster/node/admin/saga-messages.ts'
import { actor, collection, connect, Impossible, queue, saga, workflow } from '@synod/library'
import { Invoice, startOrders } from '@synod/library/hosts/join/admin.fixture.ts'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { z } from 'zod'
import { cluster, fakeNode } from './program.fixture.ts'

describe.each([
  ['with', true],
  ['without', false],
])('a member %s the code', (_, hasCode) => {
  let isBroken = true
  const bill = () => (isBroken ? Promise.reject(new Impossible('no plan')) : Promise.resolve('billed'))
  const Renewal = saga({ type: 'renewals', steps: { bill: { call: bill } } })
  const Daily = queue({ name: 'daily', rate: { count: 1, perMs: 86_400_000 } })
  const Mail = saga({ type: 'mails', steps: { send: { queue: Daily, call: () => 'sent' } } })
  const Review = workflow({
    type: 'reviews',
    signals: { score: z.number() },
    async run(ctx) {
      await ctx.step('draft', ({ emit }) => emit('text'))
      await ctx.child('renew', Renewal, {})
      return [await ctx.receive('score'), await ctx.receive('score')]
    },
  })
  const Account = actor({
    type: 'accounts',
    state: () => ({ history: collection<string>() }),
    on: { open: state => void state.history.append('opened') },
  })
  const code = { actors: [Account], runs: [Renewal, Mail, Review, Invoice] }
  let member: Awaited<ReturnType<typeof startOrders>>
  let app: Awaited<ReturnType<typeof connect>>
  const where = () => ['--url', member.url, '--secret-file', member.secretFile]
  const run = (...args: string[]) => cluster('saga', ...args, ...where())
  const json = async (...args: string[]) => JSON.parse((await run(...args, '--json')).out)
  const get = (path: string) =>
    fetch(member.url + path, { headers: { authorization: `Bearer ${member.token}` } })
  beforeAll(async () => {
    member = await startOrders(1, hasCode ? code : { runs: [] })
    app = await connect({
      urls: [member.url],
      token: member.token,
      ...code,
      worker: !hasCode,
      deadlineMs: 60_000,
    })
    for (const key of ['a', 'b']) await expect(app.run(Renewal, key, {})).rejects.toThrow('no plan')
    await expect(app.run(Review, 'r', {})).rejects.toThrow('no plan')
    await app.transaction(tx => tx.run(Renewal, 'cancelled', {}, { delayMs: 3_600_000 }))
    await app.sagas.cancel(Renewal, 'cancelled')
  })
  afterAll(async () => {
    await app.close()
    await member.stop()
  })

  test('[SG44] finished runs are listed by state and time, in pages', async () => {
    expect((await run('list')).out).toContain('no unfinished runs')
    const filter = ['--type', 'renewals', '--state', 'failed', '--limit', '3']
    const { next } = await json('list', ...filter)
    expect(await json('list', ...filter, '--after', next)).toMatchObject({ runs: [{ key: 'a' }] })
    expect((await run('list', '--since', '1h', '--limit', '4')).out).toMatch(/bill: no plan.*--after/s)
    expect(await json('list', '--state', 'all', '--until', '1h')).toEqual({ runs: [] })
  })

  test('runs are counted by type and state', async () => {
    expect(await (await get('/admin/sagas/counts')).json()).toEqual({
      counts: [
        { type: 'renewals', state: 'compensated', count: 4 },
        { type: 'reviews', state: 'compensated', count: 1 },
      ],
    })
  })

  test('runs are found by key prefix', async () => {
    const filter = ['--prefix', 'r', '--state', 'failed', '--limit', '1']
    const { runs, next } = await json('list', ...filter)
    expect(runs).toMatchObject([{ type: 'renewals', isChild: true }])
    expect(await json('list', ...filter, '--after', next)).toMatchObject({ runs: [{ key: 'r' }] })
    expect(await json('list', '--prefix', 'r', '--until', '1h')).toEqual({ runs: [] })
    for (const query of ['prefix=', 'prefix=r&after=x', 'prefix=r&type=a/b'])
      expect((await get(`/admin/sagas/runs?${query}`)).status, query).toBe(400)
  })

  test('a run is shown with its history, stack and parent', async () => {
    expect((await run('show', 'reviews', 'r')).out).toMatch(/History:.*draft.*renewals.*Stack:/s)
    const parent = await json('status', 'reviews', 'r', '--limit', '1')
    const { key } = parent.history.steps[0].child
    expect((await run('show', 'renewals', key)).out).toMatch(/parent +reviews r/)
    expect([parent, await json('show', 'renewals', key)].map(applicableCommands)).toEqual([['restart'], []])
  })

  test('[SG46] a bulk restart omits cancelled runs and children, and a dry run changes nothing', async () => {
    isBroken = false
    const bulk = ['restart', 'renewals', '--since', '1h']
    expect((await run(...bulk, '--dry-run')).out).toContain('2 would be restarted, 2 omitted')
    expect((await run(...bulk)).out).toContain('2 restarted, 2 omitted')
    expect(await app.run(Renewal, 'a', {})).toEqual({ bill: 'billed' })
  })

  test('[WF8] a restarted workflow receives each signal once, and the requests are audited', async () => {
    expect(await json('restart', 'reviews', 'r')).toMatchObject({ restarts: 1 })
    const score = ['signal', 'reviews', 'r', 'score']
    for (const outcome of ['accepted', 'duplicate'])
      expect(await json(...score, '1', '--id', 'x')).toEqual({ outcome })
    expect((await run(...score, '"high"')).code).toBe(hasCode ? 2 : 0)
    if (hasCode) await run(...score, '2')
    expect(await app.run(Review, 'r', {})).toEqual([1, hasCode ? 2 : 'high'])
    expect((await json('show', 'reviews', 'r')).history.steps).toHaveLength(4)
    expect(await run(...score, '3')).toMatchObject({ code: 1, err: expect.stringContaining('late') })
    await expect
      .poll(() => readFileSync(join(member.folder, 'n1', 'node.log'), 'utf8'))
      .toMatch(/POST \/admin\/sagas\/restart.*POST \/admin\/sagas\/signal/s)
  })

  test('[SG23] a signal resumes a saga', async () => {
    const args = { dueAt: Date.now() + 3_600_000 }
    await app.transaction(tx => tx.run(Invoice, 'i', args))
    await expect.poll(() => app.sagas.status(Invoice, 'i')).toMatchObject({ state: 'waiting' })
    expect((await run('signal', 'invoices', 'i', 'payed')).code).toBe(2)
    expect((await run('signal', 'invoices', 'i', 'paid')).out).toContain('accepted')
    await expect.poll(() => app.sagas.status(Invoice, 'i')).toMatchObject({ state: 'completed' })
  })

  test('[QU7] a backlog appears in the list of queues and in the metrics', async () => {
    await app.run(Mail, 'first', {})
    await app.transaction(tx => tx.run(Mail, 'second', {}))
    await expect.poll(async () => (await run('queues')).out).toMatch(/daily +1 +0 +0 +0 .*1 per 86400 s/)
    expect((await run('show', 'mails', 'second')).out).toMatch(/send +\w+ +daily/)
    const metrics = await (await get('/metrics')).text()
    expect(metrics).toContain('synod_app_queue_depth{group="app.0",queue="daily"} 1\n')
    expect(metrics).toMatch(/synod_app_queue_oldest_age_seconds\{.*\} \d/)
  })

  test('[QU10] the metrics show a paused queue', async () => {
    const metrics = async () => (await get('/metrics')).text()
    await app.queues.pause(Daily)
    await expect.poll(metrics).toContain('synod_app_queue_suspended{queue="daily",cause="operator"} 1\n')
    await app.queues.resume(Daily)
    await expect.poll(metrics).toContain('synod_app_queue_suspended{queue="daily",cause="operator"} 0\n')
  })

  test('the list of types counts runs separately from actors', async () => {
    expect((await cluster('app', 'list', ...where())).out).toMatch(/actors.*\n\n\s*type +runs\n.*mails +2/is)
  })

  test('an export has the collections of actors, but no queues, histories or streams', async () => {
    await app.get(Account, 'ann').open()
    const file = join(member.folder, 'export.ndjson')
    expect(await cluster('export', '-o', file, ...where())).toMatchObject({
      code: 0,
      out: expect.stringMatching(/failed run.*1 queue/),
      err: expect.stringMatching(/unfinished run.*mails/),
    })
    const rows = readFileSync(file, 'utf8').trim().split('\n').slice(1, -1)
    expect(rows.map(row => JSON.parse(row).actor.type)).toEqual(['accounts', 'accounts'])
  })

  test('an operator pauses, limits, drains and resumes a queue, and each command is audited', async () => {
    const operate = (line: string) => cluster('queue', ...line.split(' '), ...where())
    await operate('pause daily')
    await operate('limit daily --rate 5/200ms')
    await operate('limit daily --concurrency 2')
    expect((await operate('list')).out).toMatch(
      /concurrency 2 \(override\), 5 per 0.2 s \(override\) +paused/,
    )
    expect(await operate('drain daily')).toMatchObject({
      code: 2,
      err: expect.stringContaining('depth of 1'),
    })
    expect((await operate('drain daily --confirm')).out).toContain('1 cancelled')
    await operate('limit daily --reset')
    await operate('resume daily')
    expect((await operate('list')).out).toMatch(/daily +0 .* 1 per 86400 s +active/)
    expect(await operate('pause dayly')).toMatchObject({ code: 1, err: expect.stringContaining('no queue') })
    await expect
      .poll(() => readFileSync(join(member.folder, 'n1', 'node.log'), 'utf8'))
      .toMatch(/queues\/pause.*queues\/limit.*queues\/drain.*queues\/resume/s)
  })

  test('an operator deletes a run and purges a queue, and both commands are audited', async () => {
    const operate = (line: string) => cluster(...line.split(' '), ...where())
    for (const key of ['p1', 'p2', 'p3']) await app.transaction(tx => tx.run(Mail, key))
    expect(await operate('saga delete mails p1')).toMatchObject({
      code: 0,
      out: expect.stringContaining('was deleted'),
    })
    expect(await operate('saga delete mails p1')).toMatchObject({
      code: 1,
      err: expect.stringContaining('no run'),
    })
    expect(await operate('queue purge daily')).toMatchObject({
      code: 2,
      err: expect.stringContaining('depth of 2'),
    })
    expect((await operate('queue purge daily --phase delayed,parked --confirm')).out).toContain('0 deleted')
    expect((await operate('queue purge daily --type mails --confirm')).out).toContain('2 deleted')
    await expect
      .poll(() => readFileSync(join(member.folder, 'n1', 'node.log'), 'utf8'))
      .toMatch(/sagas\/delete.*queues\/purge/s)
  })

  test.each([
    ['purge', { name: 'none' }, 409],
    ['purge', { name: 'daily', phases: ['running'] }, 400],
    ['purge', { name: 'daily', type: 'a/b' }, 400],
    ['pause', { name: 'a b' }, 400],
    ['drain', { name: 'none' }, 409],
    ['limit', { name: 'daily' }, 400],
    ['limit', { name: 'daily', limits: {} }, 400],
    ['limit', { name: 'daily', limits: { concurrency: 0 } }, 400],
  ])('queue %s rejects %j', async (command, body, status) => {
    const response = await fetch(`${member.url}/admin/sagas/queues/${command}`, {
      method: 'POST',
      headers: { authorization: `Bearer ${member.token}`, 'content-type': 'application/json' },
      body: JSON.stringify(body),
    })
    expect(response.status).toBe(status)
  })

  test('invalid requests are rejected', async () => {
    for (const query of ['since=', 'until=x', 'limit=0', 'after=x', 'type=a/b', 'state=stuck'])
      expect((await get(`/admin/sagas/runs?${query}`)).status, query).toBe(400)
    expect((await get('/admin/sagas/history?type=reviews&key=none')).status).toBe(404)
    expect((await run('signal', 'reviews', 'none', 'score', '1')).err).toContain('there is no run')
  })
})

test.each([
  ['restart orders', 'either a key'],
  ['restart orders 7 --since 1h', 'either a key'],
  ['restart orders --since 1h --from bill', 'requires a key'],
  ['restart orders 7 --dry-run', 'requires a time range'],
  ['restart orders --since 1h --until 2h', 'earlier than'],
  ['list --state stuck --since 1h', 'cannot be used'],
  ['signal orders 7 paid yes', 'not JSON'],
])('saga %s is rejected before any request', async (line, message) => {
  const node = await fakeNode({})
  onTestFinished(() => void node.close())
  expect(await cluster('saga', ...line.split(' '), '--url', node.url)).toMatchObject({
    code: 2,
    err: expect.stringContaining(message),
  })
  expect(node.asked).toEqual([])
})

test.each([
  ['a lost response', 'hang up', 3, 'orders a: '],
  [
    'a rejection',
    { type: 'urn:synod:problem:refused', status: 409, detail: 'it is running' },
    1,
    '1 rejected',
  ],
])('a bulk restart reports %s, and does not repeat the request', async (_, response, code, message) => {
  const node = await fakeNode({
    'GET /admin/sagas/runs': { runs: [{ key: 'a' }] },
    'POST /admin/sagas/restart': response,
  })
  onTestFinished(() => void node.close())
  expect(await cluster('saga', 'restart', 'orders', '--since', '1h', '--url', node.url)).toMatchObject({
    code,
    err: expect.stringContaining(message),
  })
  expect(node.asked.filter(line => line.startsWith('POST'))).toHaveLength(1)
})
