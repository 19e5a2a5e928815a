/** An application with three replicas of each group. A request writes enough actors to reach all groups. */
import { createServer } from 'node:http'
import { actor, join, optionsFromEnvironment } from '../../library/src/index.ts'

const Counter = actor({ type: 'counters', state: () => ({ count: 0 }), on: { add: state => ++state.count } })

const server = createServer((_request, response) => {
  Promise.all(Array.from({ length: 50 }, (_, key) => app.get(Counter, String(key)).add())).then(
    counts => response.end(JSON.stringify(counts)),
    error => response.writeHead(503).end(error.message),
  )
})
const app = await join({ actors: [Counter], data: 'data', replicas: 3, server, ...optionsFromEnvironment() })
server.listen(Number(process.env.PORT), process.env.HOST)
