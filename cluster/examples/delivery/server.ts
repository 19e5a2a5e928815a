/**
 * A food delivery service. Run `node server.ts`, and open http://127.0.0.1:3000.
 * For a cluster on ports 3001 to 3003, run `node payments.ts`, and `node server.ts NAME` for n1, n2 and n3.
 * `nginx.conf` configures a load balancer for them.
 */
import { createServer } from 'node:http'
import { join, optionsFromEnvironment } from 'synod/strict'
import { actors, Courier, Packet, placingWith } from './actors.ts'
import { paymentsAt, paymentsPort, startPayments } from './payments.ts'
import { serve } from './routes.ts'

const [name] = process.argv.slice(2)
const members = { n1: '127.0.0.1:3001', n2: '127.0.0.1:3002', n3: '127.0.0.1:3003' }
const server = createServer()
const payments = name === undefined ? await startPayments() : `http://127.0.0.1:${paymentsPort}`
const Placing = placingWith(paymentsAt(payments))
const app = await join({
  actors,
  runs: [Placing],
  data: `data/${name ?? 'alone'}`,
  server,
  ...(name !== undefined && { name, members, secret: process.env.SECRET ?? 'only for this machine' }),
  ...optionsFromEnvironment(),
})
server.on('request', (request, response) => void serve(app, Placing, request, response))
server.listen(
  Number(process.env.PORT ?? (name === undefined ? 3000 : `300${name.slice(1)}`)),
  process.env.HOST,
)
async function shutDown(): Promise<void> {
  server.close()
  await app.leave()
  process.exit()
}
process.on('SIGTERM', shutDown).on('SIGINT', shutDown)
await app.ready
// Creates the initial data. Existing actors are unchanged.
for (const courier of ['ann', 'bob', 'cem', 'dana']) await app.get(Courier, courier).come()
for (const dish of ['pizza', 'curry', 'salad']) {
  for (const number of [1, 2, 3]) await app.get(Packet, `${dish}/${number}`).cook({ dish })
}
console.log('the kitchen is open')
