/** Feeds on real members: the commands, clients, imports, exports and restores. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { connect, type JoinOptions } from '@synod/library'
import {
  Destination,
  isCurrent,
  poison,
  rejectPoison,
  Ticket,
  writeTickets,
} from '@synod/library/data/feeds/tickets.fixture.ts'
import { startOrders } from '@synod/library/hosts/join/admin.fixture.ts'
import { expect, onTestFinished, test } from 'vitest'
import { cluster } from './program.fixture.ts'

const polling = { timeout: 60_000, interval: 100 }
const logger = { debug() {}, info() {}, warn() {}, error() {} }
const keys = Array.from({ length: 40 }, (_, at) => `t${at}/a`)

async function start(options: Partial<JoinOptions>, size = 1) {
  const member = await startOrders(size, { actors: [Ticket], runs: [], logger, ...options })
  onTestFinished(member.stop)
  const headers = { authorization: `Bearer ${member.token}`, 'content-type': 'application/json' }
  return {
    ...member,
    headers,
    run: (...args: string[]) => cluster(...args, '--url', member.url, '--secret-file', member.secretFile),
    metrics: async () => (await fetch(`${member.url}/metrics`, { headers })).text(),
    settle: () => expect.poll(() => isCurrent(member.app), polling).toBe(true),
  }
}

test('[CF1, CF9, CF13] a client with a scoped token delivers an import, for members without code', async () => {
  const destination = new Destination()
  const { app, url, headers, folder, run, metrics, settle } = await start({ actors: [] })
  const body = JSON.stringify({ write: ['app'] })
  const response = await fetch(`${url}/admin/tokens/worker`, { method: 'PUT', headers, body })
  const { token } = (await response.json()) as { token: string }
  const worker = await connect({ urls: [url], token, actors: [Ticket], runs: [destination.feed], logger })
  onTestFinished(() => worker.close())
  await writeTickets(worker, keys)
  await settle()
  const input = join(folder, 'input.ndjson')
  writeFileSync(input, JSON.stringify({ key: 'imported', subject: 'old' }))
  expect(await run('import', input, '--type', 'tickets')).toMatchObject({ code: 0 })
  await settle()
  expect(Object.keys(destination.states).sort()).toEqual([...keys, 'imported'].sort())
  await expect.poll(metrics, polling).toContain('synod_app_feed_needs_reload{')
  expect(worker.metrics()).toMatch(/^synod_function_calls_total\{.*kind="feed".*function="search".*\} [1-9]/m)
  await worker.close()

  const writer = await connect({ urls: [url], token, actors: [Ticket], logger })
  onTestFinished(() => writer.close())
  await writeTickets(writer, keys, 'without the feed')
  expect((await run('app', 'feed', 'list')).out).toMatch(/search +tickets +behind +40/)
  expect(await metrics()).toMatch(/^synod_app_feed_backlog\{.*feed="search".*\} 40$/m)
  expect(await run('verify')).toMatchObject({ code: 0 })
  expect((await run('app', 'list')).out).not.toContain('#')
  expect((await writer.check()).problems.filter(({ type }) => type !== 'feed.search')).toEqual([])
  const output = join(folder, 'output.ndjson')
  expect(await run('export', '-o', output)).toMatchObject({ code: 0 })
  expect(readFileSync(output, 'utf8')).not.toContain('~feeds')
  expect(await run('app', 'feed', 'reload', 'other')).toMatchObject({
    code: 1,
    err: expect.stringContaining('no feed'),
  })
  expect(await run('app', 'feed', 'drop', 'search')).toMatchObject({ code: 0, out: 'search: dropped\n' })
  expect(await app.feeds.list()).toEqual([])
})

test('[CF22] the command names the actors that the destination of a client rejects', async () => {
  const destination = Object.assign(new Destination(), { intercept: rejectPoison })
  const { url, token, run } = await start({ actors: [] })
  const worker = await connect({ urls: [url], token, actors: [Ticket], runs: [destination.feed], logger })
  onTestFinished(() => worker.close())
  await writeTickets(worker, ['a', 'b'], poison)
  const list = async () => (await run('app', 'feed', 'list')).out
  await expect.poll(list, polling).toMatch(/failing.*rejected actor(.*search +[ab] +invalid subject){2}/s)
  expect(await list()).not.toContain(poison)
})

test('[CF8, CF11, CF13] a restore into another layout keeps the backlog, a drill delivers nothing, and a reload repairs the destination', async () => {
  const destination = new Destination()
  const runs = [destination.feed]
  const production = await start({ runs })
  await production.settle()
  destination.intercept = () => Promise.reject(new Error('down'))
  await writeTickets(production.app, keys)
  const restore = join(production.folder, 'backup.synod')
  await production.app.backup(restore)
  destination.intercept = () => undefined
  await writeTickets(production.app, ['lost', ...keys], 'after the backup')
  await production.settle()
  await production.app.leave()

  destination.calls.length = 0
  const drill = await start({ runs, restore, drill: true })
  await drill.app.get(Ticket, 'of the drill').expireIn(2_500)
  await expect
    .poll(async () => (await drill.app.read(Ticket, 'of the drill')).state.subject, polling)
    .toBe('expired')
  expect(destination.calls).toEqual([])
  await drill.app.leave()

  const restored = await start({ runs, restore, replicas: 3 }, 3)
  await writeTickets(restored.app, ['after the restore'])
  await restored.settle()
  const expected = Object.fromEntries(
    [...keys, 'after the restore'].map(key => [key, { subject: 'new', votes: 0 }]),
  )
  expect(destination.states).toEqual({ ...expected, lost: { subject: 'after the backup', votes: 0 } })
  expect(await restored.metrics()).toMatch(/^synod_app_feed_needs_reload\{.*\} 1$/m)
  const { version } = JSON.parse((await restored.run('app', 'feed', 'reload', 'search', '--json')).out)
  await restored.settle()
  for (const [key, row] of destination.rows) if (row.version < version) destination.rows.delete(key)
  expect(destination.states).toEqual(expected)
  await expect.poll(restored.metrics, polling).not.toMatch(/^synod_app_feed_needs_reload\{.*\} 1$/m)
}, 180_000)
