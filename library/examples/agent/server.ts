/** Runs the agent with a mock model. `MOCK_TOKEN_MS` sets the pause after each of its tokens. */
import { createServer } from 'node:http'
import { join, optionsFromEnvironment, serve } from 'synod'
import { agentWith, Budget } from './agent.ts'
import { apiOf, mockSignIn } from './api.ts'
import { mockModel, mockTools } from './mocks.ts'

const port = Number(process.env.PORT ?? 3000)
const Agent = agentWith(
  mockModel(Number(process.env.MOCK_TOKEN_MS ?? 700)),
  mockTools((key, text) => console.log(`mock mail: ${text} (${key})`)),
)
const server = createServer((_request, response) => response.writeHead(404).end())
// After a crash, a running step resumes when its lease expires.
const app = await join({
  actors: [Budget],
  runs: [Agent],
  server,
  data: 'data/agent',
  leaseMs: 3_000,
  ...optionsFromEnvironment(),
})
serve(app, { server, api: apiOf(Agent), authenticate: mockSignIn })
async function shutDown(): Promise<void> {
  server.close()
  await app.leave()
  process.exit()
}
process.on('SIGTERM', shutDown).on('SIGINT', shutDown)
server.listen(port, process.env.HOST ?? '127.0.0.1', () =>
  console.log(`process ${process.pid} listens on http://127.0.0.1:${port}`),
)
