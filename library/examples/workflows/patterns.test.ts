/** Runs the examples of the workflow guide in virtual time. */
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Application, Impossible, simulate } from 'synod'
import { afterEach, expect, test, vi } from 'vitest'
import { api } from './mock-api.ts'
import { AddLine, Booking, Build, Crawl, Delivery, Poll, publish, Report, Survey } from './patterns.ts'

const runs = [AddLine, Booking, Build, Crawl, Delivery, Poll, Report, Survey]
const read = (path: string) => readFileSync(new URL(path, import.meta.url), 'utf8')
const simulated = (program: (app: Application) => Promise<void>) => () =>
  simulate({ actors: [], runs, faults: false }, program)

afterEach(() => {
  vi.restoreAllMocks()
  api.reset()
})

test('the guide shows exactly this code, in examples of at most 20 lines', () => {
  const [, patterns = ''] = read('../../../docs/how-to/workflows.md').split('\n## Common patterns')
  const blocks = patterns.match(/(?<=^```ts\n).*?(?=\n```$)/gms) ?? []
  expect(blocks.toSorted()).toEqual(read('patterns.ts').trim().split('\n\n').slice(1).sort())
  for (const block of blocks) expect(block.split('\n').length, block).toBeLessThanOrEqual(20)
})

test(
  'fan-out runs its steps at once',
  simulated(async app => {
    expect(await app.run(Crawl, 'c', { pages: ['a', 'b', 'c'] })).toEqual(['a', 'b', 'c'])
    expect(api.maxRunning).toBe(3)
  }),
)

test(
  'a parent collects the results of the children that complete',
  simulated(async app => {
    vi.spyOn(api, 'get').mockImplementation(async path => {
      if (path === 'gone') throw new Impossible('not found')
      return path
    })
    expect(await app.run(Survey, 's', { sites: [['a', 'b'], ['gone'], ['c']] })).toEqual(['a', 'b', 'c'])
  }),
)

test(
  'polling ends with the job, or at its deadline',
  simulated(async app => {
    const get = vi.spyOn(api, 'get').mockResolvedValueOnce('busy').mockResolvedValueOnce('done')
    await app.run(Poll, 'quick', { job: 'quick' })
    expect(get).toHaveBeenCalledTimes(2)
    await expect(app.run(Poll, 'slow', { job: 'slow' })).rejects.toThrow('slow took too long')
  }),
)

test(
  'a race falls back if the primary fails or is slow, and cancels a slow booking',
  simulated(async app => {
    expect(await app.run(Booking, 'fast', { room: 'a' })).toBe('primary/a')
    const get = vi.spyOn(api, 'get').mockRejectedValueOnce(new Impossible('sold out'))
    expect(await app.run(Booking, 'failing', { room: 'b' })).toBe('fallback/b')
    get.mockImplementationOnce((path, { signal }) => sleep(8_000, path, { signal }))
    expect(await app.run(Booking, 'slow', { room: 'c' })).toBe('fallback/c')
    expect([...api.values]).toEqual([['primary/c', 'cancelled']])
  }),
)

test(
  'a build deletes its machine at its deadline, and again after a restart',
  simulated(async app => {
    await expect(app.run(Build, 'b', {}, { withinMs: 3_000 })).rejects.toThrow('did not end in time')
    await sleep(1_000)
    await app.sagas.restart(Build, 'b')
    await app.transaction(tx => tx.signal(Build, 'b', 'built', 'image'))
    expect(await app.run(Build, 'b')).toBe('image')
    expect([...api.values.values()]).toEqual(['deleted', 'deleted'])
  }),
)

test(
  'the outbox keeps the order across a retry, and omits aborted transactions',
  simulated(async app => {
    const put = vi.spyOn(api, 'put').mockRejectedValueOnce(new Error('unavailable'))
    const aborted = app.transaction(async tx => {
      await publish(tx, 'never', { topic: 't', text: 'never' })
      throw new Error('aborted')
    })
    await expect(aborted).rejects.toThrow('aborted')
    for (const texts of [['d', 'c'], ['b'], ['a']]) {
      await app.transaction(async tx => {
        for (const text of texts) await publish(tx, text, { topic: 't', text })
      })
    }
    await app.run(Delivery, 'a', { topic: 't', text: 'a' })
    expect(put.mock.calls.map(([, text]) => text)).toEqual(['d', 'd', 'c', 'b', 'a'])
  }),
)

test(
  'a tenant does not wait for the backlog of another',
  simulated(async app => {
    const backlog = Array.from({ length: 20 }, (_, id) => app.run(Report, `${id}`, { tenant: 'large' }))
    await Promise.race(backlog)
    await Promise.all([...backlog, app.run(Report, 'small', { tenant: 'small' })])
    expect(api.requests.slice(0, 8)).toContain('reports/small')
    expect(api.maxRunning).toBe(2)
  }),
)

test(
  'the mutex loses no update, and does not block other files',
  simulated(async app => {
    const edits = ['x', 'y'].flatMap(file => ['1', '2', '3'].map(line => ({ file, line })))
    await Promise.all(edits.map(edit => app.run(AddLine, edit.file + edit.line, edit)))
    for (const file of ['x', 'y'])
      expect(api.values.get(file)?.split('\n').sort()).toEqual(['1', '2', '3', file])
    expect(api.maxRunning).toBe(2)
  }),
)
