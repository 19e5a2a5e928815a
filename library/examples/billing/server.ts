/** Runs the whole service. With `WORKER=false`, it runs no sagas, and needs `worker.ts`. */
import { createServer } from 'node:http'
import { join, optionsFromEnvironment } from 'synod'
import { actors, runs } from './actors.ts'
import { serve } from './routes.ts'

const port = Number(process.env.PORT ?? 3000)
const server = createServer()
const app = await join({
  actors,
  runs,
  server,
  data: 'data/alone',
  recordValues: false,
  worker: process.env.WORKER !== 'false',
  ...optionsFromEnvironment(),
})
server.on('request', (request, response) => void serve(app, request, response))
server.listen(port, process.env.HOST ?? '127.0.0.1')
async function shutDown(): Promise<void> {
  server.close()
  await app.leave()
  process.exit()
}
process.on('SIGTERM', shutDown).on('SIGINT', shutDown)
await app.ready
console.log(`listening on http://127.0.0.1:${port}`)
