import type { ShardMap } from '@synod/actors'
import type { RunningNode } from '@synod/runtime/host'
import { nodeId } from '@synod/runtime/protocol'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import type { Waits } from './readiness.ts'
import { StatusReporter } from './reporter.ts'
import type { SecondStats } from './second-stats.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const map = { groups: { 0: { group: 'kv.0', members: ['n1', 'n2'] }, 1: { group: 'kv.1', members: ['n2'] } } }

/** n2 leads the only group of which n1 has a member. */
function watched() {
  const link = { peer: 'n2', reachable: true, rttMs: 0.123 }
  const replica = {
    place: { group: 'kv.0', node: 'n1', config: {} },
    host: { applied: 5, store: { size: 0 } },
    lead: undefined,
    leader: 'n2',
    term: '3.n2.1-a',
    chosen: 5,
    digests: new Map([3, 4, 5].map(slot => [slot, slot * 11])),
  }
  const figures = { inDoubt: 0, longestDoubtMs: 0 }
  const told = { second: {} as SecondStats, waits: undefined as Waits | undefined }
  const node = {
    node: nodeId('n1'),
    ready: () => true,
    faults: undefined,
    links: () => [link],
    kernel: {
      figures: () => new Map([['learner/kv.0', figures]]),
      state: (id: string) => (id === 'learner/kv.0' ? replica : undefined),
    },
  } as unknown as RunningNode
  const now = new StatusReporter(
    node,
    { waits: () => told.waits },
    {
      cluster: 'shop',
      nodes: () => [],
      map: () => map as unknown as ShardMap,
      plan: () => undefined,
      lastBackup: () => undefined,
      refusal: () => null,
      clusterVersion: () => ({ level: 8, since: '0.8.0' }),
      second: () => told.second,
    },
  )
  return {
    link,
    replica,
    figures,
    told,
    member: () => now.report().groups[0]?.member,
    look: () => now.report(),
  }
}

test('a node tells its members from memory, and groups without one by name', () => {
  const { look } = watched()
  expect(look()).toMatchObject({
    node: 'n1',
    ready: true,
    faultsAllowed: false,
    links: { n2: { rttMs: 0.12 } },
    groups: [
      {
        group: 'kv.0',
        member: { role: 'follower', leader: 'n2', chosen: 5, applied: 5, digests: { 5: 55, 4: 44 } },
      },
      { group: 'kv.1', members: ['n2'] },
    ],
  })
  expect(look().groups[1]).not.toHaveProperty('member')
})

test('[ND7] it tells why it does not take part', () => {
  const { look, told } = watched()
  told.waits = { why: 'n1 has lost its data', hasLostData: true }
  expect(look()).toMatchObject({ ready: false, waits: told.waits })
})

test('it tells for how long it has heard neither the leader nor the peer', () => {
  const { look, link } = watched()
  link.reachable = false
  look()
  vi.advanceTimersByTime(1_500)
  expect(look()).toMatchObject({
    links: { n2: { silentForMs: 1_500 } },
    groups: [{ member: { leaderlessForMs: 1_500 } }, {}],
  })
  link.reachable = true
  expect(look().links.n2).not.toHaveProperty('silentForMs')
})

test('a member under load lacks the newest slots, and only one that stands still is behind', () => {
  const { replica, member } = watched()
  for (let second = 0; second < 5; second++) {
    replica.chosen += 10
    replica.host.applied = replica.chosen - 3
    expect(member()?.behindForMs ?? 0).toBeLessThanOrEqual(1_000)
    vi.advanceTimersByTime(1_000)
  }
  replica.chosen += 10
  member()
  vi.advanceTimersByTime(3_000)
  expect(member()?.behindForMs).toBeGreaterThanOrEqual(3_000)
})

test.for([{ waitMs: 80 }, { diskMs: 80 }, { loopMs: 900 }])('it is slow for as long as it has %o', node => {
  const { look, told } = watched()
  told.second = { node }
  expect(look().slowForMs).toBe(0)
  vi.advanceTimersByTime(2_000)
  expect(look().slowForMs).toBe(2_000)
  told.second = { node: { waitMs: 2 } }
  expect(look()).not.toHaveProperty('slowForMs')
})
