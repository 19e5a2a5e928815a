/** A member without definitions, or a worker. Its parent process controls it, and provides the payment service. */
import { createServer } from 'node:http'
import { connect, type JoinOptions, join } from '@synod/library'
import { type Handlers, openChannel } from '../contract/channel.ts'
import { checkout, Sales } from './workflows-model.fixture.ts'

const handlers: Handlers = {
  async join(port: number, options: Omit<JoinOptions, 'actors'>): Promise<void> {
    const server = createServer((_, response) => response.writeHead(404).end())
    const app = await join({ ...options, actors: [], server })
    server.listen(port, '127.0.0.1')
    handlers.backup = (file: string) => app.backup(file)
    await app.ready
  },
  async work(urls: string[], token: string, version: number): Promise<void> {
    const app = await connect({
      urls,
      token,
      actors: [Sales],
      runs: [checkout(version, service)],
      worker: true,
      leaseMs: 3_000,
    })
    handlers.close = () => app.close()
  },
}
const service = openChannel(process, handlers)
process.on('disconnect', () => process.exit())
