/** Messages between actors, compared with an outbox table in PostgreSQL, and the cost of following a workflow's output. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import pg from 'pg'
import { removeFolder } from '../cluster/src/launcher/temp-resources.ts'
import type { Application as WiredApplication } from '../library/src/application/application.ts'
import { createClient } from '../library/src/browser/index.ts'
import { type Application, actor, join, query, serve, workflow } from '../library/src/index.ts'
import type { BenchReport, Figure } from './figures/figure.ts'
import { scratchFolder } from './harness/cleanup.ts'
import { startClient } from './harness/connected.ts'
import { interleaveRounds } from './harness/interleave.ts'
import type { BenchOptions } from './harness/options.ts'
import { findPostgres, missingPostgres, startPostgres } from './peers/postgres.ts'

const callers = 16
const rows = 10_000
const warmUpSeconds = 4
const tokens = 1_000
const workloads = [
  { what: 'any receiver', receivers: rows, isClient: false },
  { what: 'one receiver', receivers: 1, isClient: false },
  { what: 'any receiver, through connect', receivers: rows, isClient: true },
] as const

const Agent = actor({
  type: 'agents',
  state: () => ({ released: 0 }),
  on: { release: agent => void ++agent.released },
})

const Ticket = actor({
  type: 'tickets',
  state: () => ({ closed: 0 }),
  on: {
    close(ticket, agent: number, { send }) {
      ticket.closed += 1
      send(Agent, `${agent}`).release()
    },
  },
})

const Answer = workflow({
  type: 'answers',
  run: ctx =>
    ctx.step('model', async ({ emit }) => {
      for (let token = 0; token < tokens; token++) await emit(` token${token}`).then(() => sleep(5))
    }),
})

const schema = `
  create table tickets (id int primary key, closed int default 0);
  create table agents (id int primary key, released int default 0);
  create table outbox (id bigserial primary key, agent int);
  insert into tickets select generate_series(0, ${rows - 1});
  insert into agents select generate_series(0, ${rows - 1});`

interface Side {
  readonly name: string
  send(ticket: number, agent: number): Promise<unknown>
  /** Resolves when all that was sent has been applied. */
  drain(): Promise<void>
  sent: number
  ms: number
}

export async function benchMessages({ seconds, progress }: BenchOptions): Promise<BenchReport> {
  const data = scratchFolder('messages')
  const app = await join({ actors: [Agent, Ticket], runs: [Answer], data })
  const remote = await startClient({ actors: [Agent, Ticket] })
  const peer = findPostgres() && (await startPostgres({ schema, users: callers + 1, isAlone: true }))
  const pool = peer && new pg.Pool({ connectionString: peer.url, max: callers + 1 })
  try {
    const figures: Figure[] = []
    for (const { what, receivers, isClient } of workloads) {
      progress(`messages: ${what}`)
      const sides = (): Side[] => [
        isClient ? synodSide(remote.client, remote.member) : synodSide(app, app),
        ...(peer && pool ? [postgresSide(peer.name, pool)] : []),
      ]
      const run = (side: Side, roundSeconds: number): Promise<void> => load(side, receivers, roundSeconds)
      await interleaveRounds(sides(), warmUpSeconds, run)
      const [ours, theirs] = (await interleaveRounds(sides(), seconds, run)).map(({ name, sent, ms }) => ({
        name,
        rate: (1_000 * sent) / ms,
      }))
      figures.push({
        what,
        ours: { rate: ours?.rate ?? 0 },
        ...(theirs && { peer: theirs }),
        floor: { ratio: 1 },
      })
    }
    progress('messages: emitted values')
    const what = `CPU time per update of db.emitted, with up to ${tokens} values`
    return {
      bench: 'messages',
      title: `delivered messages, one process with ${callers} callers`,
      figures,
      values: [{ what, ours: 1_000 * (await updateCpuMs(app)), unit: 'µs', goal: 1_500 }],
      notes: [
        peer
          ? 'the relay of the outbox table applies up to 100 messages in one transaction'
          : missingPostgres,
        'through connect, the client sends and delivers; its member has no code, and shares its thread',
        'an update includes the client, which runs in the same process, but not the commit of the value',
      ],
    }
  } finally {
    await Promise.all([pool?.end(), app.leave(), remote.stop()])
    peer?.stop()
    removeFolder(data)
  }
}

async function load(side: Side, receivers: number, seconds: number): Promise<void> {
  const pick = (count: number): number => Math.floor(Math.random() * count)
  const startMs = performance.now()
  const call = async (): Promise<void> => {
    for (; performance.now() < startMs + 1_000 * seconds; side.sent++)
      await side.send(pick(rows), pick(receivers))
  }
  await Promise.all(Array.from({ length: callers }, call))
  await side.drain()
  side.ms += performance.now() - startMs
}

function synodSide(app: Application, member: Application): Side {
  const { groups } = (member as unknown as WiredApplication).wiring
  return {
    name: 'Synod',
    sent: 0,
    ms: 0,
    send: (ticket, agent) => app.get(Ticket, `${ticket}`).close(agent),
    async drain() {
      while (groups.all[0].changeStream.index('dates')?.count('rows') !== 0) await sleep(2)
    },
  }
}

function postgresSide(name: string, pool: pg.Pool): Side {
  const send =
    'with closed as (update tickets set closed = closed + 1 where id = $1) insert into outbox (agent) values ($2)'
  const take = 'delete from outbox where id in (select id from outbox order by id limit 100) returning agent'
  const apply = 'update agents set released = released + 1 where id = $1'
  let pending = 0
  let relaying: Promise<void> | undefined
  const relay = async (): Promise<void> => {
    const client = await pool.connect()
    while (pending > 0) {
      await client.query('begin')
      const taken = await client.query({ name: 'take', text: take })
      for (const { agent } of taken.rows) await client.query({ name: 'apply', text: apply, values: [agent] })
      await client.query('commit')
      pending -= taken.rows.length
    }
    client.release()
    relaying = undefined
  }
  return {
    name,
    sent: 0,
    ms: 0,
    async send(ticket, agent) {
      await pool.query({ name: 'send', text: send, values: [ticket, agent] })
      pending += 1
      relaying ??= relay()
    },
    drain: async () => relaying,
  }
}

/** The difference between a run with a subscriber and one without. */
async function updateCpuMs(app: Application): Promise<number> {
  const server = createServer()
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const api = { answer: query({ run: db => db.emitted(Answer, 'followed') }) }
  serve(app, { server, api, authenticate: () => ({ user: 'bench' }) })
  const client = createClient<typeof api>({
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/live`,
  })
  const cpuMsOf = async (key: string): Promise<number> => {
    const before = process.cpuUsage()
    await app.run(Answer, key, {})
    const { user, system } = process.cpuUsage(before)
    return (user + system) / 1_000
  }
  await cpuMsOf('warm-up')
  const aloneMs = await cpuMsOf('alone')
  let updates = 0
  client.answer.subscribe(undefined, () => updates++)
  const followedMs = await cpuMsOf('followed')
  client.$close()
  server.close()
  return (followedMs - aloneMs) / updates
}
