/** A member that defines the types in its arguments, a producer, or a worker. */
import { createServer } from 'node:http'
import { actor, connect, type JoinOptions, job, join, queue, saga, workflow } from '@synod/library'
import { type Handlers, openChannel, type Request } from '../contract/channel.ts'

const hourMs = 3_600_000

const endless = (): Promise<never> => new Promise(() => undefined)
const done = (): string => 'done'

const Held = queue({ name: 'held', concurrency: 1 })
const Slow = queue({ name: 'slow', rate: { count: 1, perMs: hourMs } })
const runs = {
  busy: job({ type: 'busy', concurrency: 1, run: endless }),
  limited: job({ type: 'limited', queue: Slow, run: done }),
  paused: job({ type: 'paused', queue: Held, run: done }),
  delayed: job({ type: 'delayed', run: done }),
  scheduled: job({ type: 'scheduled', run: done }),
  orphan: job({ type: 'orphan', run: done }),
  flow: workflow({ type: 'flow', run: ctx => ctx.step('only', done) }),
  steps: saga({ type: 'steps', steps: { only: { call: done } } }),
  signalled: saga({ type: 'signalled', steps: { approval: { wait: 'approved' }, send: { call: done } } }),
  blocking: job({
    type: 'blocking',
    async run(_args, { progress }) {
      await request('blocking')
      for (; ; progress('blocked')) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 500)
    },
  }),
}
const Bell = actor({
  type: 'bells',
  state: () => ({ rung: 0 }),
  timers: {
    ring: bell => {
      bell.rung += 1
    },
  },
  on: { arm: (_, ms: number, { timer }) => void timer('ring', ms) },
})
type Name = keyof typeof runs

const handlers: Handlers = {
  async join(port: number, options: Omit<JoinOptions, 'actors'>): Promise<void> {
    const server = createServer((_, response) => response.writeHead(404).end())
    const own = Object.values(runs).filter(({ type }) => process.argv.includes(type))
    const app = await join({ ...options, actors: [], runs: own, server })
    server.listen(port, '127.0.0.1')
    await app.ready
  },
  /** Without `types`, it only starts work. */
  async work(urls: string[], token: string, types?: (Name | 'bells')[]): Promise<void> {
    const app = await connect({
      urls,
      token,
      deadlineMs: 60_000,
      worker: types !== undefined,
      actors: (types?.includes('bells') ?? true) ? [Bell] : [],
      runs: Object.values(runs).filter(({ type }) => types?.includes(type as Name) ?? true),
    })
    handlers.start = (type: Name, key: string) =>
      app.transaction(async tx => {
        await tx.run(
          runs[type] as typeof runs.delayed,
          key,
          {},
          type === 'delayed' ? { delayMs: hourMs } : {},
        )
      })
    handlers.pause = () => app.queues.pause(Held)
    handlers.arm = () => app.get(Bell, 'door').arm(1)
    handlers.schedule = async () =>
      void (await app.schedules.set(runs.scheduled, { cron: '* * * * * *', args: {} }))
  },
}
const request: Request = openChannel(process, handlers)
process.on('disconnect', () => process.exit())
