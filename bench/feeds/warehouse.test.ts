/** The recipe of docs/how-to/feeds.md against a real PostgreSQL. The member has a heap of 256 MB. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import pg from 'pg'
import { expect, onTestFinished, test, vi } from 'vitest'
import { temporaryFolder } from '../../cluster/src/config/tls.fixture.ts'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import {
  actor,
  connect,
  type FeedChange,
  IndefiniteError,
  type Transaction,
  Unavailable,
} from '../../library/src/index.ts'
import { freePorts } from '../harness/ports.ts'
import { startPostgres } from '../peers/postgres.ts'

const root = join(import.meta.dirname, '../..')
const guide = readFileSync(join(root, 'docs/how-to/feeds.md'), 'utf8')
const block = (language: string, number = 1): string =>
  guide.split(`\`\`\`${language}\n`)[number]?.split('```')[0] as string
const library = pathToFileURL(join(root, 'library/src/index.ts')).href
const secret = 'the secret of the warehouse'
const polling = { timeout: 150_000, interval: 200 }
const Ticket = actor({ type: 'tickets', state: () => ({ subject: '', status: 'open' }) })

const server = `
import { createServer } from 'node:http'
import { join } from '${library}'
import { Ticket, Warehouse } from './warehouse.mjs'
const server = createServer().listen(Number(process.argv[2]), '127.0.0.1')
await join({ data: 'data', secret: '${secret}', server, actors: [Ticket], runs: [Warehouse], leaseMs: 2_000 })
`

async function installRecipe() {
  const database = await startPostgres({ schema: block('sql'), users: 20, isAlone: true })
  onTestFinished(database.stop)
  const folder = temporaryFolder()
  mkdirSync(join(folder, 'node_modules'))
  symlinkSync(join(root, 'bench/node_modules/pg'), join(folder, 'node_modules/pg'))
  writeFileSync(join(folder, 'warehouse.mjs'), block('js').replace("'synod'", `'${library}'`))
  const query = async (sql: string): Promise<pg.QueryResult['rows']> => {
    const client = new pg.Client(database.url)
    await client.connect()
    return (await client.query(sql).finally(() => client.end())).rows
  }
  return { database, folder, query }
}

/** The recipe's `run`, for calls in any order. */
async function importRecipe() {
  const { database, folder, query } = await installRecipe()
  vi.stubEnv('WAREHOUSE_URL', database.url)
  onTestFinished(() => void vi.unstubAllEnvs())
  const { Warehouse } = await import(pathToFileURL(join(folder, 'warehouse.mjs')).href)
  return { query, run: Warehouse.feed.run as (changes: FeedChange<object>[]) => Promise<unknown> }
}

test('the recipe stores a bigint without loss', async () => {
  const { query, run } = await importRecipe()
  await run([{ key: 'a', state: { cents: 2n ** 64n + 1n }, version: 1 }])
  expect(await query("SELECT (state->>'cents')::numeric AS cents FROM current_tickets")).toEqual([
    { cents: '18446744073709551617' },
  ])
}, 120_000)

test('[CF8] after the cleanup of a restore, a late delivery brings back no actor that was lost', async () => {
  const { query, run } = await importRecipe()
  const printed = Number(/\d{10,}/.exec(block('sql', 2))?.[0])
  const deliver = (keys: string[], version: number) => run(keys.map(key => ({ key, state: {}, version })))
  await deliver(['kept', 'lost'], printed - 2)
  await deliver(['kept'], printed + 1)
  await query(block('sql', 2))
  await deliver(['kept', 'lost', 'lost before its first delivery'], printed - 1)
  expect(await query('SELECT key FROM current_tickets')).toEqual([{ key: 'kept' }])
}, 120_000)

test('[CF1, CF4] the table equals the actors after kills of the member and of PostgreSQL', async () => {
  const { database, folder, query } = await installRecipe()
  writeFileSync(join(folder, 'server.mjs'), server)
  const port = await freePorts(1)
  const env = { ...process.env, WAREHOUSE_URL: database.url }
  const start = (): ChildProcess =>
    spawn(process.execPath, ['--max-old-space-size=256', 'server.mjs', `${port}`], {
      cwd: folder,
      env,
      stdio: 'ignore',
    })
  let member = start()
  const killMember = async (): Promise<void> => {
    expect([member.exitCode, member.signalCode]).toEqual([null, null])
    member.kill('SIGKILL')
    await once(member, 'exit')
  }
  const data = join(database.folder, 'data')
  const crashDatabase = () =>
    database.call('pg_ctl', ['-D', data, '-w', '-l', `${data}.log`, '-m', 'immediate', 'restart'])
  const logger = { debug() {}, info() {}, warn() {}, error() {} }
  const urls = [`http://127.0.0.1:${port}`]
  const options = {
    urls,
    token: adminToken(secret),
    actors: [Ticket],
    deadlineMs: 60_000,
    worker: false,
    logger,
  }
  try {
    const app = await connect(options)
    onTestFinished(() => app.close())
    let isWriting = true
    const write = async (writer: number): Promise<void> => {
      for (let at = 0; isWriting; at++) {
        const change = async (tx: Transaction): Promise<void> => {
          const ticket = tx.get(Ticket, `t${writer}/${(at * 7) % 200}`)
          await ticket.delete()
          if (at % 9 !== 0) await ticket.create({ subject: `${at}` })
        }
        await app.transaction(change).catch((error: unknown) => {
          if (!(error instanceof Unavailable || error instanceof IndefiniteError)) throw error
        })
        await sleep(5)
      }
    }
    const writers = Promise.all([0, 1, 2, 3].map(write))
    const latest = async (): Promise<number> =>
      Number((await query('SELECT max(version) FROM tickets'))[0].max)
    for (const round of [0, 1, 2, 3]) {
      const before = await latest()
      await expect.poll(latest, polling).toBeGreaterThan(before)
      if (round !== 0) await crashDatabase()
      if (round === 1) continue
      await killMember()
      member = start()
    }
    isWriting = false
    await writers

    // The backlog is larger than the heap.
    await query('ALTER TABLE tickets RENAME TO hidden')
    for (let at = 0; at < 400; at++)
      await app.get(Ticket, `large/${at}`).create({ subject: 'x'.repeat(800_000) })
    await query('ALTER TABLE hidden RENAME TO tickets')
    await expect.poll(() => app.feeds.list(), polling).toMatchObject([{ backlog: 0, isLoading: false }])
    const [large] = await query(
      "SELECT count(*)::int FROM current_tickets WHERE length(state->>'subject') = 800000",
    )
    expect(large.count).toBe(400)

    const rows = await query("SELECT key, state FROM current_tickets WHERE key NOT LIKE 'large/%'")
    const actors = (await Promise.all([0, 1, 2, 3].map(writer => app.list(Ticket, `t${writer}/`)))).flat()
    const byKey = (all: readonly { key: string; state: object }[]) =>
      new Map(all.map(one => [one.key, one.state]))
    expect(actors.length).toBeGreaterThan(0)
    expect(byKey(rows)).toEqual(byKey(actors))
    await app.close()
  } finally {
    await killMember()
  }
}, 600_000)
