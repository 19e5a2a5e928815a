import { readFileSync } from 'node:fs'
import { simulate } from 'synod'
import { expect, test } from 'vitest'
import { checkRateLimit, Mail, mailDaily, remind, welcome } from './jobs.ts'

const read = (path: string) => readFileSync(new URL(path, import.meta.url), 'utf8')

test('the guide shows exactly this code', () => {
  const blocks = read('../../../docs/how-to/jobs.md').match(/(?<=^```ts\n).*?(?=\n```$)/gms)
  expect(blocks).toEqual(read('jobs.ts').trim().split('\n\n').slice(1))
})

test('the examples start, debounce and schedule a mail', () =>
  simulate({ actors: [], sagas: [Mail], faults: false }, async app => {
    const run = await welcome(app, 'a')
    await run.result()
    expect((await run.status())?.state).toBe('completed')
    expect((await remind(app, 'a')).key).toBe((await remind(app, 'a')).key)
    await mailDaily(app)
    expect((await app.schedules.list()).schedules).toMatchObject([{ type: 'mails', overlap: 'skip' }])
  }))

test('a 429 pauses the queue', () => {
  const response = new Response(null, { status: 429, headers: { 'retry-after': '3' } })
  expect(() => checkRateLimit(response)).toThrow(
    expect.objectContaining({ delayMs: 3_000, pauseQueue: true }),
  )
})
