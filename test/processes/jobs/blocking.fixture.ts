/** A member or a `connect` worker for jobs that continue in the same turn of the event loop, and each block it for a second. */
import { createServer } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import { actor, connect, type JoinOptions, job, join, queue } from '@synod/library'
import { type Handlers, openChannel } from '../../contract/channel.ts'

const isMemberWorker = process.argv[2] === 'members'
const isChunked = process.argv[4] === 'chunks'
let starts = 0
let ends = 0
let shared: Promise<void> | undefined
const Page = actor({
  type: 'pages',
  state: () => ({ saves: 0 }),
  on: {
    save: state => {
      state.saves += 1
    },
  },
})
let save: (key: string) => Promise<unknown>
const Render = job({
  type: 'renders',
  ...(isChunked ? { queue: queue({ name: 'renders', concurrency: 100 }) } : { maxAttempts: 1 }),
  async run(_args, { key, signal, progress }) {
    starts += 1
    // Timers continue one by one, and the reactions of one promise all at once, before the first job has ended.
    const isShared = process.argv[3] !== 'timers'
    shared ??= sleep(50)
    await (isShared ? shared : sleep(5))
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_000)
    if (process.argv[3] === 'one promise') progress('rendered')
    if (process.argv[3] === 'one promise and before a call') await save(key)
    signal.throwIfAborted()
    ends += 1
  },
})
const common = { actors: [Page], runs: [Render], deadlineMs: 120_000 }

function serve(app: Pick<Awaited<ReturnType<typeof connect>>, 'startMany' | 'get'>): void {
  save = key => app.get(Page, key).save()
  handlers.render = async (count: number) => {
    const runs = await app.startMany(
      Render,
      Array.from({ length: count }, () => ({ args: {} })),
    )
    await Promise.all(runs.map(run => run.result()))
  }
}

const handlers: Handlers = {
  starts: () => starts,
  ends: () => ends,
  async join(port: number, options: Omit<JoinOptions, 'actors'>): Promise<void> {
    const server = createServer((_, response) => response.writeHead(404).end())
    // A queue would divide the jobs among all members, and leave none to renew their leases.
    const worker = isMemberWorker && (!isChunked || options.name === 'n1')
    const app = await join({ ...options, ...common, worker, server })
    server.listen(port, '127.0.0.1')
    handlers.close = () => app.leave()
    serve(app)
    await app.ready
  },
  async work(urls: string[], token: string): Promise<void> {
    const app = await connect({ urls, token, ...common })
    handlers.close = () => app.close()
    serve(app)
  },
}
openChannel(process, handlers)
process.on('disconnect', () => process.exit())
