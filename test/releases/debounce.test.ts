import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import * as current from '../../cluster/src/app/index.ts'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import { Offices, officeToday, secret } from './offices.ts'
import { checkOut } from './released.ts'

test('[JB15, JB17] a worker and a producer of 0.5.0 share debounce IDs with the current release', async () => {
  const source = await checkOut('6908c58a')
  onTestFinished(() => rmSync(source, { recursive: true }))
  const members = new Offices(() => officeToday, join(source, 'data'), undefined, 1)
  onTestFinished(() => members.stop('SIGKILL'))
  await members.start()
  const attempts: number[] = []
  const rejected = new Set([1, 4, 7])
  const attempt = ({ n }: { n: number }): number => {
    attempts.push(n)
    if (rejected.has(n)) throw new Error('503')
    return n
  }
  const clientOf = async ({ job, workflow, queue, connect }: typeof current, worker: boolean) => {
    const backoff = { initialMs: 100, maxMs: 100 }
    const Job = job({
      type: 'indexings',
      queue: queue({ name: 'search', concurrency: 5 }),
      backoff,
      run: attempt,
    })
    const Flow = workflow({
      type: 'reviews',
      ...(workflow === current.workflow && { exclusiveDebounce: true }),
      run: (ctx, args: { n: number }) => ctx.step('send', () => attempt(args), { backoff }),
    })
    const app = await connect({
      urls: [members.url(0)],
      token: adminToken(secret),
      actors: [],
      sagas: [Job, Flow],
      worker,
      deadlineMs: 60_000,
    })
    onTestFinished(() => app.close())
    return {
      job: (n: number) => app.start(Job, { n }, { debounce: 'a' }),
      flow: (n: number) => app.start(Flow, { n }, { debounce: 'a' }),
      signal: (key: string) => app.transaction(tx => tx.signal(Flow, key, 'wake')),
    }
  }
  const old = await clientOf(await import(join(source, 'cluster/src/app/index.ts')), true)
  const today = await clientOf(current, false)
  const awaitAttempts = async (n: number): Promise<void> => {
    attempts.length = 0
    await expect.poll(() => attempts.length).toBeGreaterThan(2)
    expect(new Set(attempts)).toEqual(new Set([n]))
  }

  for (const [kind, n] of [
    ['job', 1],
    ['flow', 4],
  ] as const) {
    const active = await old[kind](n)
    await awaitAttempts(n)
    const successor = await today[kind](n + 1)
    expect((await today[kind](n + 2)).key).toBe(successor.key)
    if (kind === 'flow') await old.signal(successor.key)
    await awaitAttempts(n)
    rejected.delete(n)
    expect([await active.result(), await successor.result(), attempts.at(-1)]).toEqual([n, n + 2, n + 2])
  }

  // A request of 0.5.0 starts the successor at once, so the failing job must give way.
  const active = await today.job(7)
  await awaitAttempts(7)
  await today.job(8)
  expect([await (await old.job(9)).result(), await active.result()]).toEqual([9, 9])
})
