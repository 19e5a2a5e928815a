/** A member for paused-jobs.ts. Each job calls the service in the parent process, and credits its own account. */
import { createServer } from 'node:http'
import { actor, type JoinOptions, job, join, queue } from '@synod/library'
import { type Handlers, openChannel } from '../contract/channel.ts'

const Account = actor({
  type: 'accounts',
  state: () => ({ credits: 0 }),
  on: { credit: account => ++account.credits, read: ({ credits }) => credits },
})

const jobs = [undefined, queue({ name: 'payouts', concurrency: 4 })].map(limited =>
  job({
    type: limited === undefined ? 'refunds' : 'payouts',
    queue: limited,
    maxAttempts: 1_000,
    async run({ id }: { id: string }, { transaction }) {
      await service('call', id)
      await transaction('credit', tx => tx.get(Account, id).credit())
      await service('call', id)
    },
  }),
)

const handlers: Handlers = {
  async join(port: number, options: Omit<JoinOptions, 'actors'>): Promise<void> {
    const server = createServer((_, response) => response.writeHead(404).end())
    const app = await join({ ...options, actors: [Account], runs: jobs, deadlineMs: 120_000, server })
    server.listen(port, '127.0.0.1')
    handlers.run = async (id: string, isQueued: boolean) => {
      const run = await app.start(jobs[Number(isQueued)] as (typeof jobs)[number], { id }, { key: id })
      await run.result()
    }
    handlers.credits = (id: string) => app.get(Account, id).read()
    await app.ready
  },
}
const service = openChannel(process, handlers)
process.on('disconnect', () => process.exit())
