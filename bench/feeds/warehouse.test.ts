/** The recipe of docs/how-to/feeds.md against a real PostgreSQL. The member has a heap of 256 MB. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import pg from 'pg'
import { expect, onTestFinished, test } from 'vitest'
import {
  actor,
  connect,
  IndefiniteError,
  type Transaction,
  Unavailable,
} from '../../cluster/src/app/index.ts'
import { temporaryFolder } from '../../cluster/src/config/tls.fixture.ts'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import { freePorts } from '../harness/ports.ts'
import { startPostgres } from '../peers/postgres.ts'

const root = join(import.meta.dirname, '../..')
const guide = readFileSync(join(root, 'docs/how-to/feeds.md'), 'utf8')
const block = (language: string): string => guide.split(`\`\`\`${language}\n`)[1]?.split('```')[0] as string
const library = pathToFileURL(join(root, 'cluster/src/app/index.ts')).href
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

test('[CF1, CF4] the table equals the actors after kills of the member and of PostgreSQL', async () => {
  const database = await startPostgres({ schema: block('sql'), users: 20, isAlone: true })
  onTestFinished(database.stop)
  const folder = temporaryFolder()
  mkdirSync(join(folder, 'node_modules'))
  symlinkSync(join(root, 'bench/node_modules/pg'), join(folder, 'node_modules/pg'))
  writeFileSync(join(folder, 'warehouse.mjs'), block('js').replace("'synod'", `'${library}'`))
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
  const query = async (sql: string): Promise<pg.QueryResult['rows']> => {
    const client = new pg.Client(database.url)
    await client.connect()
    return (await client.query(sql).finally(() => client.end())).rows
  }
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
