/** A member that raises a price and subscribes to it. Its optional argument is the path of a released library. */
import { createServer } from 'node:http'
import type * as Synod from '@synod/library'
import { type Handlers, openChannel } from '../../contract/channel.ts'
import { heal, isolate } from '../jobs/isolation.fixture.ts'

const library: typeof Synod = await import(process.argv[2] ?? '@synod/library')
const Lot = library.actor({ type: 'lots', state: () => ({ price: 0 }), on: { raise: lot => ++lot.price } })
const Filler = library.actor({
  type: 'fillers',
  state: () => ({ text: '' }),
  on: {
    fill(filler) {
      filler.text = 'x'.repeat(500_000)
    },
  },
})
const options = { actors: [Lot, Filler], deadlineMs: 60_000 }
let view = {}

async function follow(app: Pick<Synod.Application, 'watch'>): Promise<void> {
  let price = 0
  for await (const { actors, isStale = false } of app.watch(Lot, '')) {
    price = actors[0]?.state.price ?? price
    view = { price, isStale }
  }
}

const handlers: Handlers = {
  isolate,
  heal,
  view: () => view,
  async join(port: number, member: Omit<Synod.JoinOptions, 'actors'>): Promise<void> {
    const server = createServer((_, response) => response.writeHead(404).end())
    const app = await library.join({ ...member, ...options, server })
    server.listen(port, '127.0.0.1')
    handlers.raise = () => app.get(Lot, 'a').raise()
    handlers.fill = async () => {
      for (let key = 0; key < 40; key++) await app.get(Filler, `${key}`).fill()
    }
    handlers.follow = () => void follow(app)
    await app.ready
  },
  async work(urls: string[], token: string): Promise<void> {
    void follow(await library.connect({ urls, token, ...options }))
  },
}
openChannel(process, handlers)
process.on('disconnect', () => process.exit())
