/**
 * The service on `pg` with its logic in JavaScript, as on Synod: a transaction locks and reads a row, checks it, and writes
 * it back. Each prepared statement is a round trip.
 */
import pg from 'pg'
import { bookingMinutes } from '../bookings.ts'
import { charge, serve } from '../routes.ts'
import type { PostgresSettings } from './postgres.ts'
import { serializablePool, withRetries } from './serializable.ts'

const statements = {
  read: 'SELECT balance FROM accounts WHERE id = $1',
  lock: 'SELECT balance FROM accounts WHERE id = $1 FOR UPDATE',
  insert: 'INSERT INTO accounts VALUES ($1, $2)',
  update: 'UPDATE accounts SET balance = $2 WHERE id = $1',
  started: 'INSERT INTO payments VALUES ($1, $2, $3, 1) ON CONFLICT DO NOTHING',
  charged: 'UPDATE payments SET step = 2, receipt = $2 WHERE id = $1 AND step = 1',
  credited: 'UPDATE payments SET step = 3 WHERE id = $1 AND step = 2',
  overlaps: 'SELECT count(*)::integer FROM bookings WHERE room = $1 AND start > $2 AND start < $3',
  book: 'INSERT INTO bookings VALUES ($1, $2, $3)',
}

function query(
  on: pg.Pool | pg.PoolClient,
  name: keyof typeof statements,
  ...values: unknown[]
): Promise<pg.QueryResult> {
  return on.query({ name, text: statements[name], values })
}

async function transaction<Result>(
  pool: pg.Pool,
  body: (tx: pg.PoolClient) => Promise<Result>,
): Promise<Result> {
  const client = await pool.connect()
  try {
    return await transactionOn(client, body)
  } finally {
    client.release()
  }
}

async function transactionOn<Result>(
  tx: pg.PoolClient,
  body: (tx: pg.PoolClient) => Promise<Result>,
): Promise<Result> {
  try {
    await tx.query('BEGIN')
    const result = await body(tx)
    await tx.query('COMMIT')
    return result
  } catch (error) {
    await tx.query('ROLLBACK')
    throw error
  }
}

async function add(tx: pg.PoolClient, account: string, amount: number): Promise<number> {
  const [row] = (await query(tx, 'lock', account)).rows
  const balance = (row?.balance ?? 0) + amount
  if (balance < 0) throw new Error('insufficient funds')
  await query(tx, row === undefined ? 'insert' : 'update', account, balance)
  return balance
}

serve<PostgresSettings>(async ({ url }) => {
  const pool = new pg.Pool({ connectionString: url, idleTimeoutMillis: 0 })
  const serializable = serializablePool(url)
  return {
    add: (account, amount) => transaction(pool, tx => add(tx, account, amount)),
    read: async account => (await query(pool, 'read', account)).rows[0].balance,
    transfer: (from, to) =>
      transaction(pool, async tx => {
        // The lock order of schema.sql.
        const accounts = Number(from) > Number(to) ? [from, to] : [to, from]
        for (const account of accounts) await add(tx, account, account === from ? -1 : 1)
      }),
    book: (id, { room, start }) =>
      withRetries(serializable, client =>
        transactionOn(client, async tx => {
          const { rows } = await query(tx, 'overlaps', room, start - bookingMinutes, start + bookingMinutes)
          if (rows[0].count > 0) return false
          await query(tx, 'book', id, room, start)
          return true
        }),
      ),
    async saga(from, to, id) {
      await transaction(pool, async tx => {
        if ((await query(tx, 'started', id, from, to)).rowCount === 1) await add(tx, from, -1)
      })
      await query(pool, 'charged', id, await charge())
      await transaction(pool, async tx => {
        if ((await query(tx, 'credited', id)).rowCount === 1) await add(tx, to, 1)
      })
    },
  }
})
