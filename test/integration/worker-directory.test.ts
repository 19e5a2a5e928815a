import { expect, test } from 'vitest'
import { mergeWorkers } from '../../cli/src/admin-client/workers.ts'
import { workerRetentionMs } from '../../cluster/src/node/admin/worker-messages.ts'
import type { WorkQuery } from '../../library/src/data/groups/remote/client-protocol.ts'
import { directoryLimits, WorkerDirectory } from '../../library/src/runs/worker-directory/directory.ts'

const announcing = (id: string, types: string[], leaseMs = 1_000): WorkQuery => ({
  type: 'work',
  types: [],
  limit: 0,
  announcement: { id, host: 'box', pid: 7, leaseMs, types: types.map(type => ({ type, kind: 'job' })) },
})

test.for([
  [1_000, 10_000],
  [60_000, 60_000],
] as const)('[WK2] a worker with leases of %i ms has gone after %i ms of silence', ([leaseMs, goneMs]) => {
  const directory = new WorkerDirectory()
  directory.record(announcing('a', ['mail'], leaseMs), 0)
  const at = (nowMs: number) => [directory.hasWorker('mail', nowMs), directory.list(nowMs)[0]?.isGone]
  expect(at(goneMs - 1)).toEqual([true, false])
  expect(at(goneMs)).toEqual([false, true])
})

test('[WK3] a worker that has gone is listed for an hour', () => {
  const directory = new WorkerDirectory()
  directory.record(announcing('a', ['mail']), 0)
  directory.expire(workerRetentionMs - 1)
  expect(directory.list(workerRetentionMs - 1)).toMatchObject([{ host: 'box', pid: 7, isGone: true }])
  directory.expire(workerRetentionMs)
  expect(directory.list(workerRetentionMs)).toEqual([])
})

test('[WK3] the list is bounded, and an evicted worker still serves its types', () => {
  const directory = new WorkerDirectory()
  const types = Array.from({ length: 1_000 }, (_, at) => `${'t'.repeat(100)}${at}`)
  directory.record(announcing('first', ['mail']), 0)
  for (let at = 0; at < 100; at++) directory.record(announcing(`w${at}`, types), 1)
  const workers = directory.list(2)
  expect(JSON.stringify(workers).length).toBeLessThan(directoryLimits.bytes)
  expect(workers.map(({ id }) => id)).not.toContain('first')
  expect(workers.at(-1)?.id).toBe('w99')
  expect([directory.hasWorker('mail', 2), directory.hasWorker('other', 2)]).toEqual([true, false])
})

test('[WK3] the latest sighting among the members counts', () => {
  const [cutOff, restarted] = [new WorkerDirectory(), new WorkerDirectory()]
  cutOff.record(announcing('a', ['mail']), 0)
  restarted.record(announcing('a', ['mail']), 59_000)
  expect(mergeWorkers([cutOff, restarted].map(one => ({ workers: one.list(60_000) })))).toMatchObject({
    workers: [{ id: 'a', host: 'box', silentMs: 1_000, isGone: false }],
  })
})

test('[WK2] the previous process of a member has gone once its successor is seen', () => {
  const worker = (id: string, silentMs: number, member?: string) => ({
    id,
    host: 'host',
    pid: 1,
    silentMs,
    isGone: false,
    types: [],
    ...(member && { member }),
  })
  const { workers } = mergeWorkers([
    {
      workers: [worker('killed', 4_000, 'n1'), worker('other', 2_000, 'n2'), worker('a', 1), worker('b', 2)],
    },
    { workers: [worker('restarted', 500, 'n1')] },
  ])
  expect(workers.filter(({ isGone }) => isGone).map(({ id }) => id)).toEqual(['killed'])
})
