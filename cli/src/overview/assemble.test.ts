import type { FaultOrder } from '@synod/cluster/launcher/faults/fault-requests.ts'
import type { NodeStatus } from '@synod/cluster/launcher/node-process.ts'
import { nodeId } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { type ClusterAnswers, overviewOf } from './assemble.ts'
import { isDown } from './majority.ts'
import { nodeNow, pollOf } from './node-status.fixture.ts'

const [n1, n2, n3] = [nodeNow('n1'), nodeNow('n2'), nodeNow('n3')]

function launcher(states: Partial<Record<string, NodeStatus['state']>>, ...orders: readonly FaultOrder[]) {
  const nodes = ['n1', 'n2', 'n3'].map((id): NodeStatus => {
    return {
      id: nodeId(id),
      url: '',
      state: states[id] ?? 'ready',
      pid: 1,
      restarts: 0,
      detail: '',
      sinceMs: 990_000,
    }
  })
  const faults = orders.map((order, at) => ({ id: `${at}`, order, text: order.kind, sinceMs: 980_000 }))
  return {
    launcher: { cluster: 'shop', faultsAllowed: true, nodes, faults },
  } satisfies Partial<ClusterAnswers>
}

test('the leader is who says so; of two, the one with the higher ballot', () => {
  const successor = nodeNow('n2', { member: { role: 'leader', leader: nodeId('n2'), ballot: '10.n2.1-a' } })
  const old = nodeNow('n1', { member: { ballot: '9.n1.1-a' } })
  expect(overviewOf(pollOf({ n1: old, n2: successor, n3 })).groups['kv.0']).toMatchObject({
    leader: 'n2',
    ballot: '10.n2.1-a',
  })
  // Its followers still name it, but the launcher knows better.
  const { groups } = overviewOf(pollOf({ n1: undefined, n2, n3 }, launcher({ n1: 'killed' })))
  expect(groups['kv.0']).not.toHaveProperty('leader')
})

test('a leader that is too busy to answer us still leads those that hear it', () => {
  const overview = overviewOf(pollOf({ n1: undefined, n2, n3 }))
  expect(overview.nodes.n1).toMatchObject({ state: 'silent', detail: 'does not answer', hears: 2 })
  expect(overview.groups['kv.0']?.leader).toBe('n1')
  expect(overview.verdict.trouble).toBe('none')
})

test('a group has been without a leader since the last member lost it', () => {
  const lost = (node: string, leaderlessForMs: number) =>
    nodeNow(node, { member: { role: 'follower', leader: null, leaderlessForMs } })
  const first = overviewOf(pollOf({ n1: undefined, n2: lost('n2', 3_000), n3: lost('n3', 2_000) }))
  expect(first.groups['kv.0']?.leaderlessSinceMs).toBe(998_000)
  // Nobody is left to ask.
  const silence = { n1: undefined, n2: undefined, n3: undefined }
  const second = overviewOf(pollOf(silence, { before: first, atMs: 1_005_000 }))
  expect(second.groups['kv.0']).toMatchObject({ leaderlessSinceMs: 998_000, chosen: 7 })
  expect(second.verdict.trouble).toBe('unheard')
})

test('members that lack slots are listed, and a member that cannot catch up counts as behind', () => {
  const late = nodeNow('n3', { member: { applied: 4, behindForMs: 2_500 } })
  const overview = overviewOf(pollOf({ n1, n2, n3: late }))
  expect(overview.groups['kv.0']?.behind).toEqual({ n3: 3 })
  expect(overview.nodes.n3?.behindSinceMs).toBe(997_500)
  expect(overview.verdict.headline).toBe('n3 is lagging.')
})

test('the launcher knows the process of a node, and the node whether it takes part', () => {
  const joining = nodeNow('n2', { now: { ready: false } })
  const poll = pollOf({ n1: undefined, n2: joining, n3 }, launcher({ n1: 'paused', n3: 'starting' }))
  const { nodes } = overviewOf(poll)
  expect(nodes.n1).toMatchObject({ state: 'paused', sinceMs: 990_000 })
  expect([nodes.n2?.state, nodes.n3?.state]).toEqual(['starting', 'ready'])
})

test('a node without a group joins while it starts, and has left if it was told to', () => {
  const n4 = nodeNow('n4', { now: { ready: false, groups: n1.groups } })
  const nodes = [...n1.nodes, { id: 'n4', url: '', leaves: true as const }]
  const leaves = nodeNow('n1', { now: { nodes } })
  expect(overviewOf(pollOf({ n1, n2, n3, n4 })).nodes.n4?.change).toBe('joins')
  expect(overviewOf(pollOf({ n1: leaves, n2, n3, n4 })).nodes.n4?.change).toBe('left')
  // The others have forgotten it, and its launcher has not.
  const forgotten = overviewOf(pollOf({ n1, n2, n3, n4: undefined }))
  expect([forgotten.nodes.n4?.change, forgotten.verdict.headline, forgotten.progress]).toEqual([
    'left',
    'Healthy.',
    undefined,
  ])
  expect(overviewOf(pollOf({ n1, n2, n3 })).nodes.n3).not.toHaveProperty('change')
  const starting = nodeNow('n3', { now: { ready: false } })
  expect(overviewOf(pollOf({ n1, n2, n3: starting })).verdict.headline).toBe('One node is down.')
})

test('a partition cuts links, and one way makes one end deaf', () => {
  const cut = (sides: string[][], oneWay: boolean) => {
    const order = { kind: 'partition', sides: sides.map(side => side.map(nodeId)), oneWay } as const
    return overviewOf(pollOf({ n1, n2, n3 }, launcher({}, order))).links
  }
  expect(cut([['n1', 'n2'], ['n3']], false)).toMatchObject({
    'n1-n2': { rttMs: 0.5 },
    'n1-n3': { cut: 'both', sinceMs: 980_000 },
    'n2-n3': { cut: 'both' },
  })
  // What n1 sends does not arrive.
  expect(cut([['n1'], ['n3']], true)['n1-n3']).toMatchObject({ between: ['n1', 'n3'], cut: 'second' })
  expect(cut([['n3'], ['n1']], true)['n1-n3']).toMatchObject({ cut: 'first' })
})

test('a link is silent if an end does not hear the other, or cannot', () => {
  const deaf = nodeNow('n2', { now: { links: { n1: { rttMs: 0.5 }, n3: { silentForMs: 4_000 } } } })
  expect(overviewOf(pollOf({ n1, n2: deaf, n3 })).links['n2-n3']).toEqual({
    between: ['n2', 'n3'],
    silent: true,
    sinceMs: 996_000,
    messagesPerSecond: 0,
    groups: {},
  })
  const { links, nodes } = overviewOf(pollOf({ n1: undefined, n2, n3 }, launcher({ n1: 'killed' })))
  expect(links['n1-n2']).toMatchObject({ silent: true, sinceMs: 990_000 })
  expect(nodes.n2?.hears).toBe(1)
})

test('figures are sums of the last second, or of as long as a node stood still', () => {
  const checkouts = { 'POST /orders/checkout': { ok: 40, unavailable: 2, p99Ms: 9 } }
  const second = (ms: number) => ({
    node: { waitMs: 0.4, ms },
    requests: checkouts,
    groups: { 'kv.0': { slots: 60 } },
    links: { n1: { sent: 10, received: 20, groups: { 'kv.0': 8 } } },
  })
  const busy = nodeNow('n2', { now: { second: second(1_000) } })
  const late = nodeNow('n3', { now: { second: second(2_000) } })
  const { figures, groups, links, nodes } = overviewOf(pollOf({ n1, n2: busy, n3: late }))
  expect(figures).toEqual({
    checkoutsPerSecond: 60,
    requestsPerSecond: 63,
    refusedPerSecond: 3,
    p99Ms: 9,
    mailboxWaitMs: 0.4,
    inDoubt: 0,
  })
  expect(groups['kv.0']?.slotsPerSecond).toBe(60)
  expect(links['n1-n2']).toMatchObject({ messagesPerSecond: 10, groups: { 'kv.0': 8 } })
  expect(nodes.n3?.requestsPerSecond).toBe(21)
})

test('[BU7] the newest backup counts, wherever it lies, and a failure of any node is told', () => {
  const saving = (node: string, atMs: number, problem?: string) => {
    const backup = { everyMs: 1_000, atMs, file: `/${node}`, ...(problem !== undefined && { problem }) }
    return nodeNow(node, { now: { backup } })
  }
  expect(overviewOf(pollOf({ n1, n2, n3 }))).not.toHaveProperty('backup')
  expect(overviewOf(pollOf({ n1: saving('n1', 5, 'no room'), n2: saving('n2', 9), n3 })).backup).toEqual({
    atMs: 9,
    node: 'n2',
    file: '/n2',
    problem: 'no room',
  })
  const none = nodeNow('n1', { now: { backup: { everyMs: 1_000 } } })
  expect(overviewOf(pollOf({ n1: none, n2, n3 })).backup).toEqual({})
})

test('[BU26] a stale backup is a problem even if no node reports one', () => {
  const poll = pollOf({
    n1: nodeNow('n1', { now: { backup: { everyMs: 1_000, atMs: 0, file: '/a' } } }),
    n2,
    n3,
  })
  expect(overviewOf({ ...poll, atMs: 61_500 }).backup).not.toHaveProperty('problem')
  expect(overviewOf({ ...poll, atMs: 61_501 }).backup?.problem).toContain('no recent full backup')
})

test('a group whose members name a leader that does not lead is not healthy', () => {
  const poll = pollOf({ n1: nodeNow('n1', { member: { role: 'candidate' } }), n2, n3 })
  const before = overviewOf(poll)
  expect(before.verdict.trouble).toBe('electing')
  expect(overviewOf({ ...poll, before, atMs: poll.atMs + 1_001 }).verdict.level).toBe('bad')
})

const everyMessage = { probability: 1, seed: 1 }
const withFaults = (...orders: FaultOrder[]) => overviewOf(pollOf({ n1, n2, n3 }, launcher({}, ...orders)))

test('the round trip of a link includes the delay of each direction, and the status names the fault', () => {
  const { links, verdict } = withFaults(
    { kind: 'delay', ...everyMessage, delayMs: 200, jitterMs: 0 },
    { kind: 'reorder', ...everyMessage, to: 'n3', delayMs: 50 },
  )
  expect(links).toMatchObject({ 'n1-n2': { rttMs: 400.5, isDelayed: true }, 'n2-n3': { rttMs: 425.5 } })
  expect(verdict).toMatchObject({ level: 'warn', headline: 'Messages are delayed.' })
  expect(verdict.reason).toContain('messages are delayed by 200 ms')
})

test('a link shows its loss, and a fault on one message type apart from its figures', () => {
  const { links, verdict } = withFaults(
    { kind: 'drop', ...everyMessage, from: 'n1', to: 'n2', probability: 0.25 },
    { kind: 'drop', ...everyMessage, to: 'n3', messageType: 'accept' },
  )
  expect(links['n1-n2']).toMatchObject({ rttMs: 0.5, loss: { n2: 0.25 } })
  expect(links['n1-n3']).toMatchObject({ rttMs: 0.5, faultyTypes: ['accept'] })
  expect(links['n1-n3']).not.toHaveProperty('loss')
  expect(verdict.headline).toBe('Messages are lost.')
})

test('a node that loses every message is isolated, and no relay replaces a link that only drops', () => {
  const { nodes, links, verdict } = withFaults({ kind: 'drop', ...everyMessage, to: 'n3' })
  expect(nodes.n3?.hears).toBe(0)
  expect(links['n1-n3']).not.toHaveProperty('rttMs')
  expect(verdict).toMatchObject({ headline: 'n3 is isolated.', also: ['Messages are lost.'] })
  expect(withFaults({ kind: 'drop', ...everyMessage, from: 'n1', to: 'n3' }).verdict.reason).toContain(
    'n3 serves no requests',
  )
})

test('a rule that was sent directly to a node counts once, and offers no remedy', () => {
  const rule = { id: '0', action: 'delay', delayMs: 200, jitterMs: 0, ...everyMessage } as const
  const nodes = { n1, n2: nodeNow('n2', { now: { faults: [rule, { ...rule, id: 'other', to: 'n1' }] } }), n3 }
  const { links, faults, verdict } = overviewOf(pollOf(nodes))
  expect(Object.keys(faults)).toEqual(['0 on n2'])
  expect(links).toMatchObject({ 'n1-n2': { rttMs: 200.5 }, 'n1-n3': { rttMs: 0.5 } })
  expect(verdict).toMatchObject({ headline: 'Messages are delayed.', wayOut: [] })
  const order = { kind: 'delay', ...everyMessage, to: 'n2', delayMs: 200, jitterMs: 0 } as const
  expect(overviewOf(pollOf(nodes, launcher({}, order))).links['n1-n2']?.rttMs).toBe(200.5)
})

test('a link is slow if both ends have measured unusually long round trips for three seconds', () => {
  const headline = (...slowForMs: number[]) => {
    const end = (id: string, peer: string, index: number) =>
      nodeNow(id, { now: { links: { [peer]: { rttMs: 300, slowForMs: slowForMs[index] ?? 0 } } } })
    return overviewOf(pollOf({ n1: end('n1', 'n2', 0), n2: end('n2', 'n1', 1), n3 })).verdict.headline
  }
  expect([headline(), headline(3_000, 100), headline(3_000, 3_000)]).toEqual([
    'Healthy.',
    'Healthy.',
    'Messages are delayed.',
  ])
})

test('a node is down unless it starts, responds, or is heard by a node that responds', () => {
  const lost = (id: string) => nodeNow(id, { now: { links: { n1: { silentForMs: 10 } } } })
  expect(isDown(overviewOf(pollOf({ n1: undefined, n2, n3 })), 'n1')).toBe(false)
  expect(isDown(overviewOf(pollOf({ n1: undefined, n2: lost('n2'), n3: lost('n3') })), 'n1')).toBe(true)
  expect(isDown(overviewOf(pollOf({ n1: undefined, n2, n3 }, launcher({ n1: 'starting' }))), 'n1')).toBe(
    false,
  )
})
