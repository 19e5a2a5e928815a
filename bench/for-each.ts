/** `ctx.forEach`, compared with PostgreSQL updating the same rows in pages of the same size. */
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { assert } from '@synod/runtime/protocol'
import pg from 'pg'
import { removeFolder } from '../cluster/src/launcher/temp-resources.ts'
import { adminToken } from '../cluster/src/node/http/auth/access.ts'
import { type Application, actor, connect, join, workflow } from '../library/src/index.ts'
import { forEachLimits } from '../library/src/runs/workflows/for-each.ts'
import type { BenchReport, Figure } from './figures/figure.ts'
import { scratchFolder } from './harness/cleanup.ts'
import { interleaveRounds } from './harness/interleave.ts'
import type { BenchOptions } from './harness/options.ts'
import { findPostgres, missingPostgres, startPostgres } from './peers/postgres.ts'

const rows = 10_000
const warmUpSeconds = 2
const { appliedPage } = forEachLimits

const Inbox = actor({
  type: 'inboxes',
  state: () => ({ room: '', unread: 0 }),
  index: { room: 'room' },
  on: {
    open: (inbox, room: string) => void Object.assign(inbox, { room }),
    bump: inbox => void ++inbox.unread,
  },
})

const Notify = workflow({
  type: 'notifications',
  run: ctx => ctx.forEach('notify', Inbox, 'room', 'lobby', inbox => inbox.bump()),
})

const schema = `
  create table inboxes (key text primary key, room text, unread int default 0);
  create index on inboxes (room, key);
  create table runs (done int);
  insert into runs values (0);
  insert into inboxes select 'u' || n, 'lobby' from generate_series(0, ${rows - 1}) n;
  analyze;`

interface Side {
  readonly name: string
  /** Changes every row, and resolves to their number. */
  pass(): Promise<number>
  changed: number
  ms: number
}

export async function benchForEach({ seconds, progress }: BenchOptions): Promise<BenchReport> {
  const peer = findPostgres() && (await startPostgres({ schema, users: 1, isAlone: true }))
  const pool = peer && new pg.Pool({ connectionString: peer.url, max: 1 })
  const figures: Figure[] = []
  try {
    for (const what of ['one process', 'through connect']) {
      progress(`for-each: ${what}`)
      await withApplication(what === 'through connect', async app => {
        for (let from = 0; from < rows; from += appliedPage)
          await app.transaction(tx =>
            Promise.all(
              Array.from({ length: appliedPage }, (_, n) => tx.get(Inbox, `u${from + n}`).open('lobby')),
            ),
          )
        const sides = (): Side[] => [
          {
            name: 'Synod',
            pass: async () => (await app.run(Notify, randomUUID(), {})).done,
            changed: 0,
            ms: 0,
          },
          ...(peer && pool ? [{ name: peer.name, pass: () => updateInPages(pool), changed: 0, ms: 0 }] : []),
        ]
        await interleaveRounds(sides(), warmUpSeconds, load)
        const [ours, theirs] = (await interleaveRounds(sides(), seconds, load)).map(
          ({ name, changed, ms }) => ({
            name,
            rate: (1_000 * changed) / ms,
          }),
        )
        figures.push({
          what,
          ours: { rate: ours?.rate ?? 0 },
          ...(theirs && { peer: theirs }),
          floor: { ratio: 0.1 },
        })
      })
    }
  } finally {
    await pool?.end()
    peer?.stop()
  }
  return {
    bench: 'for-each',
    title: `actors changed by ctx.forEach, in runs over ${rows} actors`,
    figures,
    notes: [
      peer
        ? `PostgreSQL lists the keys, and updates ${appliedPage} rows and a progress row in each commit`
        : missingPostgres,
      'through connect, the client is the worker; its member has no runs, and shares its thread',
    ],
  }
}

async function load(side: Side, seconds: number): Promise<void> {
  const startMs = performance.now()
  while (performance.now() < startMs + 1_000 * seconds) {
    assert((await side.pass()) === rows, 'a pass changes every row')
    side.changed += rows
  }
  side.ms += performance.now() - startMs
}

async function updateInPages(pool: pg.Pool): Promise<number> {
  const text = `with progress as (update runs set done = done + ${appliedPage})
    update inboxes set unread = unread + 1 where key = any($1) and room = 'lobby'`
  const listed = await pool.query<{ key: string }>(
    "select key from inboxes where room = 'lobby' order by key",
  )
  let changed = 0
  for (let from = 0; from < listed.rows.length; from += appliedPage) {
    const keys = listed.rows.slice(from, from + appliedPage).map(({ key }) => key)
    changed += (await pool.query({ name: 'page', text, values: [keys] })).rowCount ?? 0
  }
  return changed
}

async function withApplication(isClient: boolean, work: (app: Application) => Promise<void>): Promise<void> {
  const [data, secret, server] = [scratchFolder('for-each'), randomUUID(), createServer()]
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const code = { actors: [Inbox], runs: [Notify] }
  const member = await join(
    isClient
      ? { name: 'a', members: { a: address }, secret, server, data, actors: [Inbox] }
      : { ...code, data },
  )
  try {
    await member.ready
    if (!isClient) return await work(member)
    const client = await connect({ urls: [`http://${address}`], token: adminToken(secret), ...code })
    await work(client).finally(() => client.close())
  } finally {
    await member.leave()
    server.close()
    removeFolder(data)
  }
}
