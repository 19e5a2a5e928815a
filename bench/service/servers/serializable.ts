/** What both services on `pg` need for transactions at `SERIALIZABLE`. */
import pg from 'pg'

const serializationFailure = '40001'

/** A sequential scan would lock the whole table, and the planner prefers one while the table is small. */
export function serializablePool(url: string): pg.Pool {
  const options = '-c default_transaction_isolation=serializable -c enable_seqscan=off'
  return new pg.Pool({ connectionString: url, idleTimeoutMillis: 0, options })
}

/** Repeats a transaction immediately after each serialization failure. */
export async function withRetries<Result>(
  pool: pg.Pool,
  attempt: (client: pg.PoolClient) => Promise<Result>,
): Promise<Result> {
  // `pool.query` would close the connection after each failure.
  const client = await pool.connect()
  try {
    for (;;) {
      try {
        return await attempt(client)
      } catch (error) {
        if (!(error instanceof pg.DatabaseError && error.code === serializationFailure)) throw error
      }
    }
  } finally {
    client.release()
  }
}
