/** An application with one call for each request. `/job` waits for the result of a job. */
import { createServer } from 'node:http'
import { actor, job, join, optionsFromEnvironment } from '../../library/src/index.ts'

const Counter = actor({ type: 'counters', state: () => ({ count: 0 }), on: { add: state => ++state.count } })
const Mail = job({ type: 'mails', run: (_: object) => undefined })

const server = createServer(({ url = '' }, response) => {
  const call =
    url === '/job' ? app.start(Mail, {}).then(run => run.result()) : app.get(Counter, url.slice(1)).add()
  call.then(
    () => response.end(),
    error => response.writeHead(503).end(error.message),
  )
})
const app = await join({ actors: [Counter], runs: [Mail], data: 'data', server, ...optionsFromEnvironment() })
server.listen(Number(process.env.PORT), process.env.HOST)
