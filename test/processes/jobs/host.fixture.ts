/** A member or a `connect` worker that runs jobs. Its optional argument is the path of a released library. */
import { createServer } from 'node:http'
import type * as Synod from '@synod/library'
import { type Handlers, openChannel } from '../../contract/channel.ts'
import { heal, isolate } from './isolation.fixture.ts'
import { type Definition, define, jobTypes, kinds, type Role, sagaTypes } from './model.fixture.ts'

const released = process.argv[2]
const library: typeof Synod = await import(released ?? '@synod/library')

function optionsOf(role: Role): { actors: []; runs: Definition[]; worker: true; leaseMs: number } {
  const runs = [...sagaTypes, ...jobTypes]
    .filter(type => (kinds[type].runsOn ?? role) === role)
    .map(type => define(library, type, service))
  return { actors: [], runs, worker: true, leaseMs: 3_000 }
}

const handlers: Handlers = {
  isolate,
  heal,
  async join(port: number, options: Omit<Synod.JoinOptions, 'actors'>): Promise<void> {
    const server = createServer((_, response) => response.writeHead(404).end())
    const app = await library.join({ ...options, ...optionsOf('member'), server })
    server.listen(port, '127.0.0.1')
    handlers.backup = (file: string) => app.backup(file)
    handlers.close = () => app.leave()
    await app.ready
  },
  async work(urls: string[], token: string): Promise<void> {
    const app = await library.connect({ urls, token, ...optionsOf(released ? 'released client' : 'client') })
    handlers.close = () => app.close()
  },
}
const service = openChannel(process, handlers)
process.on('disconnect', () => process.exit())
