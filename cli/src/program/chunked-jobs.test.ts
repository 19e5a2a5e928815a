/** The commands and the routes of the dashboard, for jobs that have no journal. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { RunList } from '@synod/cluster/node/admin/saga-messages.ts'
import type { ActorList } from '@synod/cluster/node/routes/actor-messages.ts'
import { job, queue } from '@synod/library'
import { startOrders } from '@synod/library/hosts/join/admin.fixture.ts'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { cluster } from './program.fixture.ts'

const Outgoing = queue({ name: 'outgoing', concurrency: 10 })
const Mail = job({ type: 'mails', queue: Outgoing, run: ({ at }: { at: Date }) => at })
const Text = job({ type: 'texts', queue: Outgoing, run: () => 'sent' })
let member: Awaited<ReturnType<typeof startOrders>>
let [completed, queued, cancelled] = ['', '', '']
let mails: string[] = []

const run = (...args: string[]) => cluster(...args, '--url', member.url, '--secret-file', member.secretFile)

async function get<Body>(path: string, query: Record<string, string> = {}): Promise<Body> {
  const headers = { authorization: `Bearer ${member.token}` }
  return (await fetch(`${member.url}/${path}?${new URLSearchParams(query)}`, { headers })).json() as Body
}

async function keysOf(path: string, query: Record<string, string>): Promise<string[]> {
  const page = await get<Partial<RunList & ActorList>>(path, query)
  const keys = (page.runs ?? page.actors)?.map(({ key }) => key) ?? expect.fail(JSON.stringify(page))
  return page.next === undefined ? keys : [...keys, ...(await keysOf(path, { ...query, after: page.next }))]
}

beforeAll(async () => {
  member = await startOrders(1, { runs: [Mail, Text] })
  const { app } = member
  const args = { at: new Date(5) }
  // A job that starts alone has no chunk (JB70).
  const startPair = () => app.startMany(Mail, [{ args }, { args }])
  const [first, deleted] = await startPair()
  await Promise.all([first?.result(), deleted?.result()])
  await app.sagas.delete(Mail, deleted?.key ?? '')
  await app.queues.pause(Outgoing)
  const runs = await app.startMany(
    Mail,
    [...Array(10).keys()].map(() => ({ args })),
  )
  runs.push(...(await startPair()))
  for (const key of ['0', undefined, undefined, 'z']) runs.push(await app.start(Mail, args, { key }))
  for (let count = 0; count < 10; count++) await app.startMany(Text, [{}, {}])
  await runs[3]?.cancel()
  ;[completed = '', queued = '', cancelled = ''] = [first, runs[1], runs[3]].map(one => one?.key)
  mails = [completed, ...runs.map(({ key }) => key)].sort()
})
afterAll(() => member.stop())

test.each(['1', '3', '100'])('[JB72] pages of %s have each job with a prefix once, in order', async limit => {
  for (const prefix of [
    queued.slice(0, 1),
    queued.slice(0, 9),
    queued.slice(0, -3),
    queued.slice(0, -1),
    queued,
    cancelled,
  ]) {
    const expected = mails.filter(key => key.startsWith(prefix))
    expect(await keysOf('admin/sagas/runs', { type: 'mails', prefix, limit })).toEqual(expected)
    expect(await keysOf('app/actors', { type: 'mails', prefix, limit })).toEqual(expected)
  }
  expect(await keysOf('app/actors', { type: 'mails', limit })).toEqual(mails)
  expect(await keysOf('admin/sagas/runs', { prefix: queued.slice(0, 9), state: 'completed', limit })).toEqual(
    [completed],
  )
  expect(await get('app/actors', { type: 'accounts', limit })).toEqual({ actors: [] })
})

test('[JB72] synod app counts and shows the jobs in chunks, and not the chunks', async () => {
  expect(JSON.parse((await run('app', 'list', '--json')).out).types).toEqual([
    { type: 'mails', count: 17, hasRuns: true },
    { type: 'texts', count: 20, hasRuns: true },
  ])
  const { state } = JSON.parse((await run('app', 'get', 'mails', queued, '--json')).out)
  expect(state.$saga.args).toEqual({ at: { $date: new Date(5).toISOString() } })
  expect((await run('app', 'get', 'texts', queued)).err).toContain('is not stored')
})

test('[SG70, JB72] synod saga lists and shows the jobs in chunks', async () => {
  expect((await run('saga', 'list', '--type', 'mails')).out.match(/^mails .* queued /gm)).toHaveLength(15)
  expect((await run('saga', 'list', '--state', 'completed')).out).toContain(completed)
  expect((await run('saga', 'status', 'mails', queued)).out).toMatch(/^job +mails .*\nstate +queued\n/)
  expect((await run('saga', 'status', 'mails', completed)).out).toContain('1970-01-01T00:00:00.005Z')
})

test('an export counts the jobs of a chunk as runs, and has none of its rows', async () => {
  const file = join(member.folder, 'export.ndjson')
  const { err } = await run('export', '-o', file)
  const [header, ...lines] = readFileSync(file, 'utf8')
    .trim()
    .split('\n')
    .map(line => JSON.parse(line))
  expect(header.omitted).toMatchObject({ unfinishedSagas: 35, completedRuns: 1, failedRuns: 1 })
  expect(err).toContain('35 unfinished runs (mails, texts)')
  expect(lines.map(({ type }) => type)).toEqual(['end'])
  // `synod sql` queries the same copy.
  const copy = join(member.folder, 'export.db')
  expect(await run('export', '--format', 'sqlite', '-o', copy)).toMatchObject({ code: 0 })
  expect(readFileSync(copy).includes('chunk')).toBe(false)
})

test('[WK6, JB77] the jobs of a chunk count as work without a worker', async () => {
  const { app, stop, url, token } = await startOrders(1, { runs: [Text], worker: false })
  onTestFinished(stop)
  await app.startMany(Text, [{}, {}, {}])
  const metrics = async () =>
    (await fetch(`${url}/metrics`, { headers: { authorization: `Bearer ${token}` } })).text()
  await expect.poll(metrics, { timeout: 60_000 }).toMatch(/^synod_app_unserved_work\{.*type="texts".*\} 3$/m)
})
