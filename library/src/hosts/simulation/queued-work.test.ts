import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { Impossible, job, queue, RetryAfter, saga } from '../../index.ts'
import { simulate } from './simulate.ts'

const hourMs = 3_600_000
const Outgoing = queue({ name: 'mail', concurrency: 1 })
const Mail = job({ type: 'mails', queue: Outgoing, run: () => Date.now() })

test.each([
  { options: { from: 6, clients: 1 }, delayed: 'the admission of a job' },
  { options: { from: 3, clients: 1 }, delayed: 'the request for a result' },
  { options: { from: 5, replicas: 3 }, delayed: 'the delivery of a result' },
])('[AP44] no time is skipped while faults delay $delayed', ({ options }) =>
  simulate({ actors: [], runs: [Mail], seeds: 1, deadlineMs: 120_000, ...options }, async app => {
    const startMs = Date.now()
    const handle = await app.start(Mail, undefined, { key: 'a', delayMs: 60_000 })
    await sleep(hourMs)
    expect((await handle.result()) - startMs).toBeLessThan(hourMs / 6)
    await app.run(Mail, 'b')
    expect(Date.now() - startMs).toBeLessThan(2 * hourMs)
  }),
)

test.each([{ clients: 1 }, { replicas: 3 }])(
  '[AP44, JB72] no time is skipped while faults delay the result of a job in a chunk, with %o',
  layout =>
    simulate({ actors: [], runs: [Mail], seeds: 3, deadlineMs: 120_000, ...layout }, async app => {
      const startMs = Date.now()
      const timer = sleep(100 * hourMs)
      for (const run of await app.startMany(Mail, [{}, {}, {}])) await run.result()
      expect(Date.now() - startMs).toBeLessThan(hourMs)
      await timer
    }),
)

test('[AP44] time is skipped while steps wait for a pause, a rate limit or their key', async () => {
  const Limited = queue({ name: 'limited', rate: { count: 1, perMs: 100 * hourMs } })
  const Report = job({ type: 'reports', queue: Limited, run: () => 0 })
  const Ordered = queue({ name: 'ordered', perKey: { concurrency: 1 } })
  let attempts = 0
  const call = (): void => {
    if (attempts++ === 0) throw new RetryAfter(2 * hourMs)
  }
  const Post = saga({ type: 'posts', steps: { send: { queue: Ordered, queueKey: () => 'topic', call } } })
  await simulate({ actors: [], runs: [Mail, Report, Post], faults: false }, async app => {
    await app.run(Mail, 'a')
    await app.queues.pause(Outgoing)
    await app.start(Mail)
    await Promise.all(['a', 'b'].flatMap(key => [app.run(Report, key), app.run(Post, key)]))
    expect(Math.round(performance.now() / hourMs)).toBe(100)
  })
})

test('[AP44, QU14] skipped time does not count as time without a worker', async () => {
  const Limited = queue({ name: 'limited', rate: { count: 1, perMs: hourMs } })
  const send = { queue: Limited, call: () => 0, undo: { call: () => undefined } }
  const bill = { call: () => Promise.reject(new Impossible('declined')) }
  const Order = saga({ type: 'orders', steps: { send, bill } })
  await simulate({ actors: [], runs: [Order], faults: false, failOnBackgroundErrors: true }, async app => {
    const handle = await app.start(Order)
    for (let wakes = 0; wakes < 4; wakes++) await sleep(hourMs / 3)
    expect(await handle.status()).toMatchObject({ state: 'compensated' })
  })
})
