/** An operator sees the workers of an application with several groups, and learns when due work has none. */
import { hostname } from 'node:os'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { HostCluster } from './hosts.fixture.ts'
import { operatorOf, patiently } from './worker-operator.fixture.ts'

test('[WK1, WK2, WK5, WK6, WK7] due work without a worker is a warning, and other waits are not', async () => {
  const program = join(import.meta.dirname, 'workers.fixture.ts')
  const topology = { members: 5, replicas: 3 }
  const blocking = vi.fn()
  const hosts = new HostCluster(
    await freeBasePort(),
    program,
    { handlersFor: () => ({ blocking }) },
    topology,
  )
  await hosts.bootstrap()
  const { run, workers, warning, unserved } = operatorOf(hosts)
  const own = ['busy', 'limited', 'scheduled', 'bells']
  await Promise.all([
    hosts.startWorker('producer'),
    hosts.startWorker('w1', own),
    hosts.startWorker('w2', ['blocking']),
  ])
  const { request } = hosts.host('producer')
  const { pid } = hosts.host('w1').child
  await expect.poll(workers).toHaveLength(hosts.members.length + 2)
  expect((await workers()).find(one => one.pid === pid)).toMatchObject({
    host: hostname(),
    isGone: false,
    types: own.map(type => ({ type, kind: type === 'bells' ? 'actor' : 'job' })),
  })

  await request('pause')
  for (const type of ['busy', 'limited', 'paused', 'delayed', 'signalled', 'blocking'])
    for (const key of ['a', 'b', 'c']) await request('start', type, key)
  await expect.poll(() => blocking).toHaveBeenCalled()
  const orphans = ['flow', 'orphan', 'steps']
  for (const type of orphans) for (const key of ['a', 'b']) await request('start', type, key)
  await expect
    .poll(warning, patiently)
    .toBe('No running process can do the work of type flow, orphan and steps.')
  // The other runs started earlier, and every timeout of a worker has passed since then.
  await expect.poll(unserved).toEqual({ flow: 2, orphan: 2, steps: 2 })
  expect((await workers()).filter(({ isGone }) => isGone)).toEqual([])
  await hosts.startWorker('w3', orphans)
  await expect.poll(async () => (await run('status', '--check')).code, patiently).toBe(0)

  await hosts.kill('w1')
  await Promise.all([request('arm'), request('schedule')])
  const expected = 'No running process can do the work of type bells, busy, limited and scheduled.'
  await expect.poll(warning, patiently).toBe(expected)
  await expect.poll(unserved).toEqual({ bells: 1, busy: 3, limited: 2, scheduled: 1 })
  expect((await run('status', '--check')).code).toBe(4)
  expect((await run('queue', 'workers')).out).toMatch(
    new RegExp(`pid ${pid}\\) +gone .* jobs: busy, limited, scheduled; actors: bells`),
  )

  const leader = await hosts.leader()
  await hosts.kill(leader)
  await hosts.startMember(leader)
  await expect.poll(warning, patiently).toBe(expected)
  await hosts.startWorker('w4', own)
  await expect.poll(unserved).toEqual({})
  // The status may still report the runs that were parked meanwhile.
  await expect.poll(warning).toBe('')
})
