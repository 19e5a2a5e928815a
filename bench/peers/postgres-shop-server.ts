/** A web process of the shop on PostgreSQL. Like a node's checkout route, it uses `node:http` without a framework. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import pg from 'pg'
import { serve } from '../harness/processes.ts'

export interface ShopServerSettings {
  readonly url: string
  readonly poolSize: number
  readonly port: number
}

/** By service. The parameters are those of the path after `batch_init`. */
const batchInserts: Readonly<Record<string, string>> = {
  payment: 'INSERT INTO users SELECT id, $2 FROM generate_series(0, $1 - 1) AS id',
  stock: 'INSERT INTO items SELECT id, $2, $3 FROM generate_series(0, $1 - 1) AS id',
  orders: `INSERT INTO orders SELECT id, floor(random() * $3), floor(random() * $2), floor(random() * $2), 2 * $4
    FROM generate_series(0, $1 - 1) AS id`,
}

async function route(pool: pg.Pool, url: string): Promise<[status: number, body: string]> {
  const [, service = '', action, ...values] = url.split('/')
  if (service === 'orders' && action === 'checkout') {
    const { rows } = await pool.query({ name: 'checkout', text: 'SELECT checkout($1) AS paid', values })
    return rows[0].paid ? [200, 'paid'] : [400, 'no such order']
  }
  const insert = batchInserts[service]
  if (action !== 'batch_init' || insert === undefined) return [404, 'no such route']
  await pool.query(insert, values)
  // The load must not pay for the background work that follows a bulk insert.
  await pool.query('VACUUM ANALYZE')
  await pool.query('CHECKPOINT')
  return [200, 'ready']
}

serve(async ({ url, poolSize, port }: ShopServerSettings) => {
  const pool = new pg.Pool({ connectionString: url, max: poolSize, idleTimeoutMillis: 0 })
  const server = createServer({ keepAliveTimeout: 0 }, async (request, response) => {
    const [status, body] = await route(pool, request.url ?? '').catch(error => [500, String(error)] as const)
    response.statusCode = status
    response.end(body)
  })
  await once(server.listen(port, '127.0.0.1'), 'listening')
  return {}
})
