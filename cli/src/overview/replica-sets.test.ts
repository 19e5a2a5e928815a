import type { ReplicaSetStatus } from '@synod/cluster/node/status/node-status.ts'
import { expect, test } from 'vitest'
import { overviewOf } from './assemble.ts'
import { healthStatusOf } from './health/status.ts'
import { nodeNow, pollOf } from './node-status.fixture.ts'
import { down, leaderless, nowMs, overviewWith, partition, replicaSet } from './overview.fixture.ts'
import { canRead, canWrite, spareIn } from './replica-sets.ts'

const presence = replicaSet('presence.0')

test('a replica that is away is no trouble while the others have the votes', () => {
  const verdict = healthStatusOf(overviewWith(3, presence, down('n3')))
  expect(verdict).toMatchObject({ trouble: 'down', headline: 'One node is down.' })
  expect(healthStatusOf(overviewWith(3, presence)).trouble).toBe('none')
})

test('without enough votes, the reason counts them, and names the way out', () => {
  const all = replicaSet('presence.0', { read: 1, write: 3 })
  expect(healthStatusOf(overviewWith(3, all, down('n3')))).toMatchObject({
    trouble: 'voteless',
    headline: 'presence.0 cannot be written.',
    reason: 'n3 was killed, so two of three votes are available, but a quorum requires three.',
    wayOut: [{ command: 'cluster fault restart n3' }],
  })
  const most = replicaSet('presence.0', { read: 3, write: 2 })
  expect(healthStatusOf(overviewWith(3, most, partition(['n1', 'n2'], ['n3']))).headline).toBe(
    'presence.0 cannot be read or written.',
  )
})

test('keys without a log are served while no group has a leader', () => {
  const weak = replicaSet('presence.0', { read: 1, write: 1, eventual: true })
  const lost = ['orders.0', 'stock.0', 'kv.0', 'directory'].map(name => leaderless(name, nowMs - 5_000))
  const verdict = healthStatusOf(overviewWith(3, weak, down('n1'), down('n2'), ...lost))
  expect(verdict).toMatchObject({ trouble: 'leaderless', headline: '4 groups have no leader.' })
})

test('a replica that has lost its memory votes for writes only', () => {
  const set = (...recovering: readonly string[]) => {
    const change = Object.fromEntries(recovering.map(id => [id, { recovering: true as const }]))
    return overviewWith(3, replicaSet('presence.0', undefined, change))
  }
  const isServed = (overview: ReturnType<typeof set>) => {
    const view = overview.replicaSets?.['presence.0']
    return view && [canRead(overview, view), canWrite(overview, view), spareIn(overview, view)]
  }
  expect(isServed(set())).toEqual([true, true, 1])
  expect(isServed(set('n1'))).toEqual([true, true, 0])
  expect(isServed(set('n1', 'n2'))).toEqual([false, false, 0])
  expect(healthStatusOf(set('n1', 'n2')).reason).toBe(
    'n1 and n2 have lost their durable state, so one of three votes is available, but a quorum requires two.',
  )
})

test('each node tells of its own replica, and a set that is gone is no longer shown', () => {
  const statusWith = (keys: number): ReplicaSetStatus => ({
    set: 'presence.0',
    votes: { n1: 1, n2: 1, n3: 1 },
    read: 2,
    write: 2,
    replica: { keys, deleted: 0, version: 7 },
  })
  const node = (id: string, ...replicaSets: readonly ReplicaSetStatus[]) =>
    nodeNow(id, { now: { replicaSets } })
  const overview = overviewOf(
    pollOf({ n1: node('n1', statusWith(3)), n2: node('n2', statusWith(4)), n3: undefined }),
  )
  expect(overview.replicaSets).toEqual({
    'presence.0': {
      place: 1,
      read: 2,
      write: 2,
      members: {
        n1: { votes: 1, keys: 3, deleted: 0, version: 7 },
        n2: { votes: 1, keys: 4, deleted: 0, version: 7 },
        n3: { votes: 1 },
      },
    },
  })
  const unheard = pollOf({ n1: undefined }, { before: overview })
  expect(overviewOf(unheard).replicaSets).toEqual(overview.replicaSets)
  expect(overviewOf(pollOf({ n1: node('n1') }, { before: overview }))).not.toHaveProperty('replicaSets')
})
