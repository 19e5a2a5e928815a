/** The order of a restart's steps. On real nodes an election can change the leaders at any time, so these are scripted. */

import * as running from '@synod/cluster/launcher/running.ts'
import type { LeadershipRequest } from '@synod/cluster/node/admin/leadership.ts'
import * as processes from '@synod/cluster/process/process-id.ts'
import { afterEach, expect, test, vi } from 'vitest'
import * as http from './find-cluster.ts'
import * as observer from './observer.ts'
import { restartNode, rollingRestart } from './rolling-restart.ts'

afterEach(() => vi.restoreAllMocks())

test('a node transfers its leadership to the most current replica before its restart, and gets it back', async () => {
  const members = ['n1', 'n2', 'n3']
  const groups = {
    'orders.0': { leader: 'n1', members, behind: { n2: 40 } },
    'stock.0': { leader: 'n2', members, behind: {} },
  }
  const steps: string[] = []
  let pid = 100
  vi.spyOn(observer, 'overviewOf').mockResolvedValue({
    nodes: {},
    groups,
    verdict: { level: 'fine' },
  } as never)
  vi.spyOn(running, 'readRunning').mockImplementation(
    () => ({ nodes: [{ id: 'n1', process: { pid } }] }) as never,
  )
  vi.spyOn(processes, 'isAlive').mockImplementation(id => id.pid === pid)
  vi.spyOn(processes, 'signal').mockImplementation((id, name) => {
    steps.push(`${name} to ${id.pid}`)
    pid += 1
    return true
  })
  vi.spyOn(http, 'getJson').mockResolvedValue({})
  vi.spyOn(http, 'request').mockImplementation(async (url, options) => {
    const order = options.body as LeadershipRequest | undefined
    steps.push(order === undefined ? url : `${order.group} to ${order.node}`)
    return new Response() as never
  })

  await restartNode({ nodes: members.map(id => ({ id, url: id })) } as never, 'data', 'n1')
  expect(steps).toEqual(['orders.0 to n3', 'SIGTERM to 100', 'n1/readyz', 'orders.0 to n1'])
})

function voterWithPausedReadReplicas() {
  const replica = { state: 'paused', readReplica: {} }
  const nodes = { n1: { state: 'ready' }, n2: replica, n3: replica }
  const overview = { atMs: 0, nodes, groups: {}, links: {}, faults: {}, verdict: { level: 'warn' } }
  vi.spyOn(observer, 'overviewOf').mockResolvedValue(overview as never)
  vi.spyOn(running, 'readRunning').mockReturnValue({} as never)
  return { nodes: Object.keys(nodes).map(id => ({ id, url: id })) } as never
}

test('read replicas do not count toward the three nodes of a rolling restart', async () => {
  await expect(rollingRestart(voterWithPausedReadReplicas(), 'data', vi.fn())).rejects.toThrow(
    'stop and start the cluster',
  )
})

test('the restart of a paused read replica is rejected without waiting for it', async () => {
  await expect(restartNode(voterWithPausedReadReplicas(), 'data', 'n2')).rejects.toThrow(
    'the read replica n2 is not ready',
  )
})
