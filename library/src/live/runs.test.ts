import { expect, test } from 'vitest'
import { z } from 'zod'
import { job, mutation, query, queue, serve, simulate } from '../index.ts'
import { observe, sleep } from './live.fixture.ts'

const Report = job({
  type: 'reports',
  maxAttempts: 2,
  queue: queue({ name: 'reports', concurrency: 1 }),
  async run({ fails }: { fails: boolean }, { progress }) {
    await sleep(300)
    progress(50)
    await sleep(8_000)
    if (fails) throw new Error('no data')
    return { at: new Date(5) }
  },
})

const api = {
  start: mutation({ args: z.boolean(), run: (tx, _, fails) => tx.start(Report, { fails }) }),
  report: query({ args: z.string(), run: (db, _, key) => db.runStatus(Report, key) }),
  message: query({
    args: z.string(),
    run: async (db, _, key) => (await db.runStatus(Report, key))?.failure?.message,
  }),
}

test.each([{}, { clients: 1 }, { replicas: 3 }])(
  '[LQ22] a page follows a job to its outcome, with %o',
  layout =>
    simulate({ actors: [], runs: [Report], faults: false, seeds: 1, ...layout }, async app => {
      const client = serve(app, { api, authenticate: () => ({ user: 'u' }) }).client()
      const first = observe(client.report, await client.start(false))
      const failing = await client.start(true)
      const second = observe(client.report, failing)
      await sleep(60_000)
      expect(first.states.map(({ data }) => data).slice(-3)).toEqual([
        { phase: 'running' },
        { phase: 'running', progress: 50 },
        { phase: 'completed', result: { at: new Date(5) } },
      ])
      expect([second.states[0]?.data, second.data()]).toEqual([
        { phase: 'queued' },
        { phase: 'failed', failure: { step: 'run', cause: 'maxAttempts' } },
      ])
      expect(await client.message.read(failing)).toContain('no data')
      expect(await client.report.read('unknown')).toBeUndefined()
    }),
)

test.each([{}, { clients: 1 }, { replicas: 3 }])(
  '[LQ22, JB72] a page follows a job that stays in its chunk, with %o',
  layout => {
    const Short = job({
      type: 'shorts',
      queue: queue({ name: 'shorts', concurrency: 1 }),
      run: () => sleep(1_000).then(() => 7n),
    })
    const shorts = { short: query({ args: z.string(), run: (db, _, key) => db.runStatus(Short, key) }) }
    return simulate({ actors: [], runs: [Short], faults: false, seeds: 1, ...layout }, async app => {
      const client = serve(app, { api: shorts, authenticate: () => ({ user: 'u' }) }).client()
      const [, second, third] = await app.startMany(Short, [{}, {}, {}])
      const [completed, cancelled] = [second, third].map(run => observe(client.short, run?.key ?? ''))
      await sleep(500)
      await third?.cancel()
      await sleep(5_000)
      expect(completed?.states.flatMap(({ data }) => data ?? [])).toEqual([
        { phase: 'queued' },
        { phase: 'running' },
        { phase: 'completed', result: 7n },
      ])
      expect(cancelled?.states.flatMap(({ data }) => data?.phase ?? [])).toEqual(['queued', 'cancelled'])
      await app.sagas.delete(Short, second?.key ?? '')
      await sleep(1_000)
      expect(completed?.data()).toBeUndefined()
    })
  },
)
