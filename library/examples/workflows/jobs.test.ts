import { readFileSync } from 'node:fs'
import { simulate } from 'synod'
import { expect, test, vi } from 'vitest'
import { Account, checkRateLimit, Mail, mailDaily, Refund, remind, welcome } from './jobs.ts'
import { api } from './mock-api.ts'

const read = (path: string) => readFileSync(new URL(path, import.meta.url), 'utf8')

test('the guide shows exactly this code', () => {
  const blocks = read('../../../docs/how-to/jobs.md').match(/(?<=^```ts\n).*?(?=\n```$)/gms)
  expect(blocks).toEqual(read('jobs.ts').trim().split('\n\n').slice(1))
})

test('the examples start, debounce and schedule a mail', () =>
  simulate({ actors: [], runs: [Mail], faults: false }, async app => {
    const run = await welcome(app, 'a')
    await run.result()
    expect((await run.status())?.state).toBe('completed')
    expect((await remind(app, 'a')).key).toBe((await remind(app, 'a')).key)
    await mailDaily(app)
    expect((await app.schedules.list()).schedules).toMatchObject([{ type: 'mails', overlap: 'skip' }])
  }))

test('a refund is credited once, although its mail fails', () =>
  simulate({ actors: [Account], runs: [Refund], faults: false, seeds: 1 }, async app => {
    const put = vi.spyOn(api, 'put').mockRejectedValueOnce(new Error('503'))
    await (await app.start(Refund, { user: 'ann', amount: 100 })).result()
    expect(put).toHaveBeenCalledTimes(2)
    expect((await app.read(Account, 'ann')).state.credit).toBe(100)
    put.mockRestore()
  }))

test('a 429 pauses the queue', () => {
  const response = new Response(null, { status: 429, headers: { 'retry-after': '3' } })
  expect(() => checkRateLimit(response)).toThrow(
    expect.objectContaining({ delayMs: 3_000, pauseQueue: true }),
  )
})
