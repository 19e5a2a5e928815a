import { expect, test } from 'vitest'
import {
  down,
  group,
  leaderless,
  node,
  nowMs,
  overviewWith,
  partition,
  proved,
  replicaSet,
  silent,
} from '../overview.fixture.ts'
import type { ChecksView, HealthInput } from '../overview.ts'
import { missing } from './missing.ts'
import { undoOf } from './remedies.ts'
import { healthStatusOf } from './status.ts'

const commands = (overview: HealthInput) => healthStatusOf(overview).wayOut.map(({ command }) => command)
const failed = (check: string): ChecksView => ({
  checks: { 'replicas equal': 'ok', money: 'ok', goods: 'ok', locks: 'ok', reads: 'ok', [check]: 'violated' },
  violatedMs: nowMs - 5_000,
  detail: 'money: 100 in − 0 out = 100, but 90 held (10 missing)',
})

test('a cluster without trouble is fine, whatever its size', () => {
  expect(healthStatusOf(overviewWith(3))).toEqual({
    trouble: 'none',
    level: 'fine',
    headline: 'Healthy.',
    reason: '3 of 3 nodes are ready, all 4 groups have a leader, no transaction is stuck.',
    wayOut: [],
  })
  expect(healthStatusOf(overviewWith(1)).reason).toMatch(/^The only node is ready, all 4 groups/)
  expect(healthStatusOf(overviewWith(5)).reason).toMatch(/^5 of 5 nodes are ready/)
})

test('a violation names the check, the counterexample and the moment, before all else', () => {
  const verdict = healthStatusOf(overviewWith(3, down('n1'), down('n2'), proved(failed('money'))))
  expect(verdict).toMatchObject({ trouble: 'violated', level: 'bad', headline: 'Money is not conserved.' })
  expect(verdict.reason).toBe('Money: 100 in − 0 out = 100, but 90 held (10 missing).')
  expect(verdict.atMs).toBe(nowMs - 5_000)
  expect(healthStatusOf(overviewWith(3, proved(failed('replicas equal')))).headline).toBe('Replicas differ.')
  expect(healthStatusOf(overviewWith(3, proved(failed('locks')))).headline).toBe('Orphaned locks were found.')
})

test('without any majority nothing is served, and either remedy is enough', () => {
  const overview = overviewWith(3, partition(['n1', 'n2'], ['n3']), down('n1'))
  const verdict = healthStatusOf(overview)
  expect(verdict).toMatchObject({
    trouble: 'unavailable',
    level: 'bad',
    headline: 'The cluster is unavailable.',
    reason: 'n1 was killed and n3 is isolated, so no two of the three nodes can reach each other.',
    requests:
      'Committed data is not affected. Requests fail. A 503 means that nothing was applied. After a 504 or no response, the outcome is unknown: check before you retry. Either action restores service:',
  })
  expect(verdict.wayOut).toEqual([
    { words: 'Heal the partition', command: 'cluster fault heal', order: { kind: 'heal' } },
    { words: 'Restart n1', command: 'cluster fault restart n1', order: { kind: 'restart', node: 'n1' } },
  ])
})

test('the reason counts the nodes that are left', () => {
  const reason = (overview: HealthInput) => healthStatusOf(overview).reason
  expect(reason(overviewWith(3, down('n1'), down('n3')))).toBe(
    'n1 and n3 were killed, so one of three nodes is available, but a quorum requires two.',
  )
  expect(reason(overviewWith(5, down('n1'), down('n2', 'paused'), down('n3')))).toBe(
    'n1 and n3 were killed and n2 is paused, so two of five nodes are available, but a quorum requires three.',
  )
  expect(reason(overviewWith(1, down('n1')))).toBe('n1 was killed, and there is no other node.')
  expect(reason(overviewWith(2, down('n1'), down('n2')))).toBe(
    'n1 and n2 were killed, so no node is available.',
  )
})

test('nodes that lost their data are missing, and their folders are the remedy', () => {
  const lost = (id: string) => node(id, { state: 'starting', hasLostData: true })
  expect(healthStatusOf(overviewWith(3, lost('n1'))).reason).toBe(
    'n1 has lost its data. All 4 groups have a leader; one more node failure could cause an outage.',
  )
  const all = ['orders.0', 'stock.0', 'kv.0', 'directory'].map(name => leaderless(name, 0))
  expect(healthStatusOf(overviewWith(3, lost('n1'), lost('n2'), ...all))).toMatchObject({
    headline: 'The cluster is unavailable.',
    reason: 'n1 and n2 have lost their data, so one of three nodes is available, but a quorum requires two.',
    requests:
      'Stop n1 and n2, check that their disks are mounted, and put their original data folders back. A majority of intact nodes is enough. If the data is permanently lost, restore a new cluster from a backup of a surviving node (synod backup --from FOLDER FILE). Requests fail. A 503 means that nothing was applied. After a 504 or no response, the outcome is unknown: check before you retry.',
  })
})

test('if no single remedy is enough, everything is reset', () => {
  const overview = overviewWith(5, down('n1'), down('n2'), down('n3'), down('n4'))
  expect(commands(overview)).toEqual(['cluster fault reset'])
  expect(commands(overviewWith(3, down('n1', 'stopped'), down('n2', 'stopped')))).toEqual([])
})

test('a partition can be healed alone, and a remedy that heals several says so', () => {
  expect(undoOf('partition-2', { kind: 'partition', sides: [['n1'], ['n2']] })).toMatchObject({
    words: 'Heal the partition',
    order: { kind: 'end', fault: 'partition-2' },
  })
  expect(
    healthStatusOf(overviewWith(3, partition(['n1'], ['n3']), partition(['n2'], ['n3']))).wayOut,
  ).toEqual([{ words: 'Heal all partitions', command: 'cluster fault heal', order: { kind: 'heal' } }])
})

test('a fault of messages can be ended alone', () => {
  expect(undoOf('delay-3', { kind: 'delay', delayMs: 5 })).toEqual({
    words: 'Clear message delay',
    command: 'cluster fault end delay-3',
    order: { kind: 'end', fault: 'delay-3' },
  })
})

test('a group without a leader is never healthy, and is an outage after a second', () => {
  const young = healthStatusOf(overviewWith(3, leaderless('orders.0', nowMs - 900)))
  expect(young).toMatchObject({
    trouble: 'electing',
    level: 'warn',
    reason: 'orders.0 has no leader at the moment.',
  })
  const old = healthStatusOf(overviewWith(3, leaderless('orders.0', nowMs - 1_100)))
  expect(old).toMatchObject({
    trouble: 'leaderless',
    headline: 'orders.0 has no leader.',
    atMs: nowMs - 1_100,
  })
  expect(old.reason).toBe('n1, n2 and n3 can vote, which is enough to elect a leader.')
  const headline = (...names: readonly string[]) =>
    healthStatusOf(overviewWith(3, ...names.map(name => leaderless(name, 0)))).headline
  expect(headline('kv.0', 'orders.0')).toBe('orders.0 and kv.0 have no leader.')
  expect(headline('kv.0', 'orders.0', 'stock.0')).toBe('3 groups have no leader.')
  expect(headline('kv.0', 'orders.0', 'stock.0', 'directory')).toBe('The cluster is unavailable.')
})

test('the status says who votes in a group that lacks members', () => {
  const overview = overviewWith(
    5,
    group('orders.0', { members: ['n1', 'n2', 'n3'] }),
    down('n1'),
    down('n2'),
    leaderless('orders.0', 0),
  )
  expect(healthStatusOf(overview).reason).toBe(
    'n1 and n2 were killed, so only n3 can vote, but a quorum requires two of three.',
  )
  expect(commands(overview)).toEqual(['cluster fault restart n1', 'cluster fault restart n2'])
})

test('a cluster that refuses to store more is not fine', () => {
  const full =
    'the disk of n2 has 12 MB left, and 384 MB are kept free. Free some space on the disks of the data folders'
  expect(healthStatusOf({ ...overviewWith(3), full })).toEqual({
    trouble: 'full',
    level: 'bad',
    headline: 'Storage is full.',
    reason: `The d${full.slice(5)}.`,
    requests:
      'Writes that add data are rejected with 507, which means that nothing was applied. Other requests are served.',
    wayOut: [],
  })
})

test('transactions in doubt count once the oldest has waited for a second', () => {
  const doubt = (inDoubt: number, oldestDoubtMs: number) =>
    healthStatusOf(overviewWith(3, group('stock.0', { inDoubt, oldestDoubtMs })))
  expect(doubt(200, 900).trouble).toBe('none')
  expect(doubt(1, 1_500).headline).toBe('One transaction is in doubt.')
  expect(doubt(3, 4_000)).toMatchObject({
    level: 'warn',
    headline: '3 transactions are in doubt.',
    reason: 'stock.0 is waiting for a commit decision. The longest wait so far is 4 s.',
  })
})

test('while all groups are led, the status says how many more nodes may fail', () => {
  expect(healthStatusOf(overviewWith(3, down('n1')))).toMatchObject({
    trouble: 'down',
    headline: 'One node is down.',
    reason: 'n1 was killed. All 4 groups have a leader; one more node failure could cause an outage.',
    wayOut: [{ command: 'cluster fault restart n1' }],
  })
  expect(healthStatusOf(overviewWith(5, down('n2'))).reason).toMatch(
    /the cluster tolerates one more node failure\.$/,
  )
  expect(healthStatusOf(overviewWith(5, down('n2'), down('n3', 'paused')))).toMatchObject({
    headline: 'Two nodes are down.',
    wayOut: [{ command: 'cluster fault reset' }],
  })
})

test('links that are cut or silent are named', () => {
  const cut = healthStatusOf(overviewWith(3, partition(['n1', 'n2'], ['n3'])))
  expect(cut).toMatchObject({ headline: 'n3 is isolated.', wayOut: [{ command: 'cluster fault heal' }] })
  const pair = healthStatusOf(overviewWith(3, silent('n1', 'n2')))
  expect(pair).toMatchObject({
    trouble: 'cutOff',
    headline: 'n1 and n2 cannot reach each other.',
    wayOut: [],
  })
  // If n3 failed, no two nodes would hear each other.
  expect(pair.reason).toContain('one more node failure could cause an outage')
  expect(healthStatusOf(overviewWith(5, partition(['n1', 'n2'], ['n3', 'n4', 'n5']))).headline).toBe(
    'n1 and n2 are isolated.',
  )
})

test('a node that answers its peers is not down, even if it does not answer us', () => {
  const unheard = healthStatusOf(overviewWith(3, node('n2', { state: 'silent' })))
  expect(unheard.trouble).toBe('none')
  expect(unheard.reason).toMatch(/n2 is reachable from the other nodes, but not from here\.$/)
  expect(healthStatusOf(overviewWith(3, down('n2', 'silent'))).reason).toMatch(/^n2 does not respond\./)
})

test('the status says what the clients of each node get', () => {
  const textOf = (
    ...changes: Parameters<typeof overviewWith> extends [number, ...infer Rest] ? Rest : never
  ) => {
    const { reason, requests } = healthStatusOf(overviewWith(3, ...changes))
    return `${reason} ${requests}`
  }
  // n1 leads orders.0 and directory, n2 stock.0, and n3 kv.0.
  expect(textOf(silent('n1', 'n2'))).toContain('All requests are served: other nodes relay them')
  // n1 hears n2 only, and n2 hears n4 only.
  const apart = [
    ['n1', 'n3'],
    ['n1', 'n4'],
    ['n2', 'n3'],
  ].map(([one = '', other = '']) => silent(one, other))
  expect(healthStatusOf(overviewWith(4, ...apart)).reason).toBe(
    'n1 serves all groups except kv.0; n2 and n4 serve all requests; n3 serves all groups except orders.0.',
  )
  expect(textOf(partition(['n1', 'n2'], ['n3']), group('kv.0', { leader: 'n1' }))).toContain(
    'n1 and n2 serve all requests; n3 serves no requests.',
  )
  const led = ['orders.0', 'directory'].map(name => group(name, { leader: 'n2' }))
  expect(textOf(down('n1'), ...led)).toContain('n1 serves no requests; n2 and n3 serve all requests.')
  // The others elect a new leader.
  expect(
    textOf(down('n1'), leaderless('orders.0', nowMs - 100), group('directory', { leader: 'n2' })),
  ).toContain('n2 and n3 serve all groups except orders.0.')
})

test('clients that were refused or wait are counted before anything is fine', () => {
  const busy = node('n1', { clients: { served: 800, overloaded: 120, late: 3 } })
  expect(healthStatusOf(overviewWith(3, busy))).toMatchObject({
    trouble: 'refusing',
    level: 'warn',
    headline: 'Some requests are rejected.',
    reason:
      'Requests in the last second on n1: 120 rejected due to overload, 3 pending for more than a second.',
  })
  const late = node('n2', { clients: { late: 1 } })
  expect(healthStatusOf(overviewWith(3, late)).headline).toBe('Some requests are delayed.')
  const unknown = healthStatusOf(overviewWith(3, node('n2', { clients: { unknown: 2 } })))
  expect(unknown.headline).toBe('Some requests have an unknown outcome.')
  expect(unknown.requests).toContain('the outcome is unknown')
  expect(healthStatusOf(overviewWith(3, node('n2', { clients: { served: 5 } }))).trouble).toBe('none')
})

test('the silence of all nodes is no outage, unless too many are known to be down', () => {
  const silence = ['n1', 'n2', 'n3'].map(id => down(id, 'silent'))
  expect(healthStatusOf(overviewWith(3, ...silence))).toMatchObject({
    trouble: 'unheard',
    level: 'warn',
    headline: 'No node is reachable from here.',
  })
  expect(healthStatusOf(overviewWith(3, down('n1'), ...silence.slice(1))).trouble).toBe('unheard')
  expect(healthStatusOf(overviewWith(3, down('n1'), down('n2'), down('n3', 'silent'))).trouble).toBe(
    'unavailable',
  )
})

test.each([
  ['token', '--secret-file'],
  ['connection', 'Connections are refused'],
] as const)('a rejected %s is not blamed on the network', (rejects, text) => {
  const { reason } = healthStatusOf(overviewWith(1, down('n1', 'silent'), node('n1', { rejects })))
  expect(reason).toContain(text)
  expect(reason).not.toContain('network')
})

test('a node is slow or behind after two seconds', () => {
  const slow = (forMs: number) => node('n3', { slowSinceMs: nowMs - forMs })
  expect(healthStatusOf(overviewWith(3, slow(1_900))).trouble).toBe('none')
  expect(healthStatusOf(overviewWith(3, slow(2_100)))).toMatchObject({
    level: 'warn',
    headline: 'n3 is slow.',
  })
  const behind = node('n2', { behindSinceMs: nowMs - 3_000 })
  expect(healthStatusOf(overviewWith(3, behind, group('kv.0', { behind: { n2: 1 } })))).toMatchObject({
    headline: 'n2 is lagging.',
    reason: 'It is missing 1 slot of kv.0.',
  })
})

test('of several troubles, the worst gives the headline', () => {
  const troubles = [
    node('n5', { slowSinceMs: 0 }),
    partition(['n4'], ['n1', 'n2', 'n3', 'n5']),
    down('n1'),
    group('stock.0', { inDoubt: 2, oldestDoubtMs: 9_000 }),
    leaderless('kv.0', 0),
    proved(failed('goods')),
  ]
  const found = troubles.map((_, at) => healthStatusOf(overviewWith(5, ...troubles.slice(0, at + 1))).trouble)
  expect(found).toEqual(['slow', 'cutOff', 'down', 'inDoubt', 'leaderless', 'violated'])
})

test('a read replica that is down is distinguished from a voter', () => {
  const nodes = { n1: { place: 0, state: 'killed' }, n4: { place: 3, state: 'killed', readReplica: {} } }
  expect(missing({ nodes, links: {} } as never)).toBe('n1 and n4 (read replica) were killed')
})

test.for([
  ['unavailable', [down('n1'), down('n2')]],
  ['leaderless', [leaderless('kv.0', 0)]],
  ['voteless', [down('n1'), replicaSet('presence.0', { read: 1, write: 3 })]],
  ['cutOff', [partition(['n1', 'n2'], ['n3'])]],
  ['fenced', [node('n1', { isFenced: true })]],
  ['refusing', [node('n1', { clients: { late: 1 } })]],
] as const)('%s warns that the outcome of a failed request can be unknown', ([trouble, changes]) => {
  const status = healthStatusOf(overviewWith(3, ...changes))
  expect(status).toMatchObject({ trouble, requests: expect.stringContaining('the outcome is unknown') })
  expect(status.requests).not.toContain('no effect')
})
