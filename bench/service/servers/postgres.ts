/** The service on `pg`, with its default pool. Each transaction is one prepared statement, and so one round trip. */
import pg from 'pg'
import { bookingMinutes } from '../bookings.ts'
import { charge, serve } from '../routes.ts'
import { serializablePool, withRetries } from './serializable.ts'

export interface PostgresSettings {
  readonly url: string
}

const statements = {
  add: 'SELECT add($1, $2) AS balance',
  read: 'SELECT balance FROM accounts WHERE id = $1',
  transfer: 'SELECT transfer($1, $2)',
  debit: `WITH payment AS (INSERT INTO payments VALUES ($1, $2, $3, 1) ON CONFLICT DO NOTHING RETURNING payer)
    UPDATE accounts SET balance = balance - 1 WHERE id = (SELECT payer FROM payment)`,
  charged: 'UPDATE payments SET step = 2, receipt = $2 WHERE id = $1 AND step = 1',
  credit: `WITH payment AS (UPDATE payments SET step = 3 WHERE id = $1 AND step = 2 RETURNING payee)
    UPDATE accounts SET balance = balance + 1 WHERE id = (SELECT payee FROM payment)`,
  insert: 'INSERT INTO items SELECT * FROM json_populate_recordset(NULL::items, $1) ON CONFLICT DO NOTHING',
  find: 'SELECT id, position, text FROM items WHERE position >= $1 ORDER BY position LIMIT $2',
  count: 'SELECT count(*)::integer FROM items WHERE position >= $1 AND position < $2',
  book: `INSERT INTO bookings SELECT $1::uuid, $2::integer, $3::integer WHERE NOT EXISTS
    (SELECT FROM bookings WHERE room = $2 AND start > $3 - ${bookingMinutes} AND start < $3 + ${bookingMinutes})`,
}

serve<PostgresSettings>(async ({ url }) => {
  // Connections stay open while other systems are measured.
  const pool = new pg.Pool({ connectionString: url, idleTimeoutMillis: 0 })
  const query = (name: keyof typeof statements, ...values: unknown[]): Promise<pg.QueryResult> =>
    pool.query({ name, text: statements[name], values })
  const serializable = serializablePool(url)
  return {
    add: async (account, amount) => (await query('add', account, amount)).rows[0].balance,
    read: async account => (await query('read', account)).rows[0].balance,
    transfer: (from, to) => query('transfer', from, to),
    async saga(from, to, id) {
      await query('debit', id, from, to)
      await query('charged', id, await charge())
      await query('credit', id)
    },
    book: (id, { room, start }) =>
      withRetries(serializable, async client => {
        const { rowCount } = await client.query({
          name: 'book',
          text: statements.book,
          values: [id, room, start],
        })
        return rowCount === 1
      }),
    items: {
      insert: items => query('insert', JSON.stringify(items)),
      // The planner needs statistics, and an index-only scan needs the visibility map.
      analyze: () => pool.query('VACUUM ANALYZE items'),
      find: async (from, limit) => (await query('find', from, limit)).rows,
      count: async (from, to) => (await query('count', from, to)).rows[0].count,
    },
  }
})
