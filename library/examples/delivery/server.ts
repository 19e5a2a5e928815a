/** A food delivery service. Run `node server.ts`, and open http://127.0.0.1:3000. */
import { createServer } from 'node:http'
import { join, optionsFromEnvironment } from 'synod'
import { actors, Courier, Packet, placingWith } from './actors.ts'
import { paymentsAt, startPayments } from './payments.ts'
import { serve } from './routes.ts'

const server = createServer()
const payments = process.env.PAYMENTS_URL ?? (await startPayments())
const Placing = placingWith(paymentsAt(payments))
const app = await join({
  actors,
  runs: [Placing],
  data: 'data/alone',
  server,
  ...optionsFromEnvironment(),
})
server.on('request', (request, response) => void serve(app, Placing, request, response))
server.listen(Number(process.env.PORT ?? 3000), process.env.HOST)
let isStopping = false
async function shutDown(): Promise<void> {
  isStopping = true
  server.close()
  await app.leave()
  process.exit()
}
process.on('SIGTERM', shutDown).on('SIGINT', shutDown)
try {
  await app.ready
  // Creates the initial data. Existing actors are unchanged.
  for (const courier of ['ann', 'bob', 'cem', 'dana']) await app.get(Courier, courier).come()
  for (const dish of ['pizza', 'curry', 'salad']) {
    for (const number of [1, 2, 3]) await app.get(Packet, `${dish}/${number}`).cook({ dish })
  }
  console.log('the kitchen is open')
} catch (error) {
  // A shutdown rejects the remaining calls, and the next start repeats them.
  if (!isStopping) throw error
}
