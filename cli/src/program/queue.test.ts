import { expect, onTestFinished, test } from 'vitest'
import { cluster, fakeNode } from './program.fixture.ts'

const mail = { name: 'mail', limits: {}, depth: 0, ready: 0, running: 0, paused: 0, throttledUntil: 1_000 }

async function run(line: string, routes: Parameters<typeof fakeNode>[0] = {}) {
  const node = await fakeNode({ 'GET /admin/sagas/queues': { queues: [mail] }, ...routes })
  onTestFinished(() => void node.close())
  const result = await cluster('queue', ...line.split(' '), '--url', node.url)
  return { ...result, posts: node.asked.filter(request => request.startsWith('POST')).length }
}

test.each([
  'limit mail',
  'limit mail --reset --per-key 1',
  'limit mail --rate 5',
  'limit mail --rate 5/0s',
  'drain mail',
  'purge mail',
  'purge mail --phase running --confirm',
])('queue %s sends no command', async line => {
  expect(await run(line)).toMatchObject({ code: 2, posts: 0 })
})

test('the list shows the end of a throttle', async () => {
  expect((await run('list')).out).toContain('throttled until 1970-01-01T00:00:01')
})

test('[QU23] the list says why a queue waits', async () => {
  const waitReasons = [{ cause: 'concurrency', message: 'the concurrency limit of 2 is reached' }]
  const { out } = await run('list', { 'GET /admin/sagas/queues': { queues: [{ ...mail, waitReasons }] } })
  expect(out.split('\n')).toContain('mail waits: the concurrency limit of 2 is reached')
})

test.each([
  [
    { id: 'x', cancelled: 7 },
    { code: 0, out: expect.stringContaining('7 cancelled') },
  ],
  ['hang up', { code: 3, err: expect.stringContaining('may be incomplete') }],
])('a long drain is polled, and never sent again: %j', async (response, expected) => {
  const routes = { 'POST /admin/sagas/queues/drain': { id: 'x' }, 'GET /admin/sagas/queues/drain': response }
  expect(await run('drain mail --confirm', routes)).toMatchObject({ ...expected, posts: 1 })
})

test('a long purge is polled, and reports the runs that it has skipped', async () => {
  const routes = {
    'POST /admin/sagas/queues/purge': { id: 'x' },
    'GET /admin/sagas/queues/purge': { id: 'x', deleted: 7, skipped: 2 },
  }
  expect(await run('purge mail --confirm', routes)).toMatchObject({
    code: 0,
    out: expect.stringContaining('7 deleted, 2 skipped'),
    posts: 1,
  })
})
