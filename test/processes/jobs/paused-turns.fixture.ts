/** A member that runs a job, and pauses within the turns of its kernel, as garbage collection or a busy machine would make it. */
import { createServer } from 'node:http'
import { promiseHooks } from 'node:v8'
import { actor, type JoinOptions, job, join, queue } from '@synod/library'
import { type Handlers, openChannel } from '../../contract/channel.ts'

const leaseMs = 1_000
const isChunked = process.argv[2] === 'a chunk'
const started = Promise.withResolvers<(value: number) => void>()
const released = Promise.withResolvers<void>()
const Count = actor({ type: 'counts', state: () => ({ n: 0 }), on: { add: count => ++count.n } })
const Wait = job({
  type: 'waits',
  ...(isChunked && { queue: queue({ name: 'waits', concurrency: 1 }) }),
  timeoutMs: 600_000,
  run(_args, { progress }) {
    started.resolve(progress)
    return released.promise
  },
})

let hooks = 0
const { createHook } = promiseHooks
promiseHooks.createHook = callbacks => {
  hooks += 1
  return createHook(callbacks)
}

/** The kernel reads its clock when a turn begins. */
let duringTurn: (() => void) | undefined
const now = performance.now.bind(performance)
performance.now = (): number => {
  const run = duringTurn
  if (run !== undefined && new Error().stack?.includes('Kernel.turn')) {
    duringTurn = undefined
    run()
  }
  return now()
}

const handlers: Handlers = {
  async join(port: number, options: Omit<JoinOptions, 'actors'>): Promise<void> {
    const server = createServer((_, response) => response.writeHead(404).end())
    const app = await join({
      ...options,
      actors: [Count],
      runs: [Wait],
      // The other members only receive the renewals.
      worker: options.name === 'n1',
      leaseMs,
      deadlineMs: 120_000,
      server,
    })
    server.listen(port, '127.0.0.1')
    handlers.pause = async (times: number) => {
      // [JB70] A chunk needs two jobs.
      const runs = await Promise.all(Array.from({ length: isChunked ? 2 : 1 }, () => app.start(Wait)))
      const progress = await started.promise
      let pauses = 0
      for (let call = 0; call < times; call++) {
        duringTurn = () => {
          Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 0.4 * leaseMs)
          // A logger can run the application's code within a turn.
          progress(++pauses)
        }
        await app.get(Count, 'a').add()
      }
      released.resolve()
      await Promise.all(runs.map(run => run.result()))
      return { pauses, hooks }
    }
    await app.ready
  },
}
openChannel(process, handlers)
process.on('disconnect', () => process.exit())
