/** The same tickets in Synod and in PostgreSQL, and the same daily report from each. */
import pg from 'pg'
import { removeFolder } from '../../cluster/src/launcher/temp-resources.ts'
import { actor, type Joined, join, range } from '../../library/src/index.ts'
import { scratchFolder } from '../harness/cleanup.ts'
import { startPostgres } from '../peers/postgres.ts'

const Ticket = actor({
  type: 'tickets',
  state: () => ({ tenant: '', at: new Date(0), status: '', minutes: 0, subject: '' }),
  index: { report: ['tenant', 'at', 'status', 'minutes'] },
})

const schema = `
  create table tickets (key text primary key, tenant text, at timestamptz, status text, minutes int, subject text);
  create index on tickets (tenant, at, status, minutes);`
const report = `
  select to_char(day, 'YYYY-MM-DD') as at, status, count, json_build_object('count', count, 'sum', sum, 'min', min, 'max', max) as minutes
  from (select (at at time zone $2)::date as day, status, count(*)::int, sum(minutes), min(minutes), max(minutes)
    from tickets where tenant = $1 group by 1, 2) as groups order by 1, 2`
const yearMs = 365 * 86_400_000

export type Report = (tenant: string, timeZone: string) => Promise<readonly object[]>

export interface Tickets {
  readonly synod: Report
  readonly postgres: Report
  readonly postgresName: string
  /** Empties the caches of Synod. Those of the operating system stay. */
  restart(): Promise<void>
  stop(): Promise<void>
}

/** Each tenant is named after its number of tickets, which are spread over a year. */
export async function loadTickets(tenants: readonly number[]): Promise<Tickets> {
  const data = scratchFolder('aggregate')
  const start = (): Promise<Joined> => join({ actors: [Ticket], data, deadlineMs: 60_000 })
  const peer = await startPostgres({ schema, users: 1, isAlone: true })
  const client = new pg.Client({ connectionString: peer.url })
  await client.connect()
  let app = await start()
  for (const size of tenants)
    for (let from = 0; from < size; from += 500) {
      const rows = Array.from({ length: Math.min(500, size - from) }, (_, at) => ticket(size, from + at))
      await Promise.all([
        app.transaction(tx =>
          Promise.all(rows.map(({ key, ...state }) => tx.get(Ticket, key).create(state))),
        ),
        client.query('insert into tickets select * from json_populate_recordset(null::tickets, $1)', [
          JSON.stringify(rows),
        ]),
      ])
    }
  await client.query('vacuum analyze')
  return {
    synod: (tenant, timeZone) =>
      app.aggregate(Ticket, 'report', range({ prefix: [tenant] }), {
        by: [{ field: 'at', unit: 'day', timeZone }, 'status'],
        of: ['minutes'],
      }),
    postgres: async (tenant, timeZone) =>
      (await client.query({ name: 'report', text: report, values: [tenant, timeZone] })).rows,
    postgresName: peer.name,
    async restart() {
      await app.leave()
      app = await start()
      await app.exists(Ticket, 'any')
    },
    async stop() {
      await Promise.all([app.leave(), client.end()])
      peer.stop()
      removeFolder(data)
    },
  }
}

function ticket(
  size: number,
  n: number,
): { key: string; tenant: string; at: Date; status: string; minutes: number; subject: string } {
  return {
    key: `${size}/${n}`,
    tenant: `${size}`,
    at: new Date(Date.UTC(2027, 0) + Math.floor((n / size) * yearMs)),
    status: ['open', 'pending', 'closed'][(n * 7) % 3] as string,
    minutes: (n * 7_919) % 120,
    subject: 'x'.repeat(100),
  }
}
