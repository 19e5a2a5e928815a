import { clusterHistoryOf, type EventLogNote } from '@synod/cluster/recording'
import { expect, test } from 'vitest'
import { healthStatusOf } from './health/status.ts'
import { down, overviewWith } from './overview.fixture.ts'
import { overviewAt } from './past.ts'

const beganMs = 1_000_000
type Attributes = EventLogNote['attributes']

/** A note of a node (`n1`), or of the launcher about a node (`/n1`). */
function note(from: string, atMs: number, name: string, attributes: Attributes = {}): EventLogNote {
  const [node = '', actor = ''] = from.split('/')
  const id = `${from} ${atMs} ${name}`
  return { id, node, process: `process of ${node}`, atMs: beganMs + atMs, actor, name, attributes }
}

/** A line for each second; n1 leads two groups and n2 the others. */
function lines(node: string, seconds: number, attributes: Attributes = {}): EventLogNote[] {
  const led = { n1: ['orders.0', 'kv.0'], n2: ['stock.0', 'directory'] }[node] ?? []
  const groups = Object.fromEntries(led.map(group => [group, { leads: 1 }]))
  return Array.from({ length: seconds }, (_, at) =>
    note(node, 1_000 * (at + 1), 'second', { groups, ...attributes }),
  )
}

function seenAt(atMs: number, ...notes: readonly (readonly EventLogNote[])[]) {
  const all = notes.flat().sort((one, other) => one.atMs - other.atMs)
  // The present has other troubles.
  const judged = overviewWith(3, down('n3'))
  const present = { ...judged, verdict: healthStatusOf(judged) }
  const near = all.filter(line => line.atMs > beganMs + atMs - 12_000 && line.atMs < beganMs + atMs + 2_000)
  return overviewAt({ present, past: clusterHistoryOf(all), disconnections: [], lines: near }, beganMs + atMs)
}

test('a past moment shows who led and what was done then, and says what is unknown', () => {
  const work = {
    requests: { 'POST /orders/checkout': { ok: 40, p99Ms: 9 } },
    node: { waitMs: 0.5 },
    links: { n1: { sent: 30, received: 20 } },
  }
  const seen = seenAt(4_200, lines('n1', 9), lines('n2', 9), lines('n3', 9, work))
  expect(seen).toMatchObject({
    atMs: beganMs + 4_200,
    faults: {},
    figures: { checkoutsPerSecond: 40, p99Ms: 9, mailboxWaitMs: 0.5 },
    groups: { 'orders.0': { leader: 'n1' }, 'stock.0': { leader: 'n2' } },
    links: { 'n1-n3': { messagesPerSecond: 30 } },
    verdict: { headline: 'Healthy.' },
    unknown: expect.stringContaining('are not recorded'),
  })
  expect(seen?.groups['orders.0']).not.toHaveProperty('chosen')
  expect(seen).not.toHaveProperty('proof')
})

test('its verdict is the one of then, and offers no way out', () => {
  const sides = [['n2'], ['n3']]
  const text = 'partition n2|n3'
  const seen = seenAt(
    8_500,
    lines('n1', 3),
    lines('n2', 12, { groups: {} }),
    lines('n3', 12),
    [note('/n1', 3_100, 'ended', { why: 'killed by a fault' })],
    [note('', 5_000, 'fault', { id: 'partition-1', kind: 'partition', sides, oneWay: false, text })],
  )
  expect(seen?.verdict).toMatchObject({
    headline: 'The cluster is unavailable.',
    reason: 'n1 was killed and n3 is isolated, so no two of the three nodes can reach each other.',
    requests:
      'Committed data is not affected. Requests fail. A 503 means that nothing was applied. After a 504 or no response, the outcome is unknown: check before you retry.',
    wayOut: [],
  })
  expect(seen?.nodes.n1).toMatchObject({ state: 'killed', sinceMs: beganMs + 3_100 })
  expect(seen?.links['n2-n3']).toMatchObject({ cut: 'both', sinceMs: beganMs + 5_000 })
  expect(Object.values(seen?.faults ?? {})).toEqual([
    { text: 'kill n1', kind: 'kill', order: { kind: 'kill', node: 'n1' }, sinceMs: beganMs + 3_100 },
    expect.objectContaining({ text, kind: 'partition' }),
  ])
})

test('a node that was slow then is slow, although it is not now', () => {
  const slow = lines('n3', 9, { node: { waitMs: 80 } })
  expect(seenAt(5_000, lines('n1', 9), lines('n2', 9), slow)?.verdict.headline).toBe('n3 is slow.')
  const disk = lines('n3', 9, { node: { waitMs: 0.1, diskMs: 200, loopMs: 0 } })
  expect(seenAt(5_000, lines('n1', 9), lines('n2', 9), disk)?.verdict.headline).toBe('n3 has a slow disk.')
})

test('a node without a line is silent, and without any line there is no overview', () => {
  const seen = seenAt(4_200, lines('n1', 9), lines('n2', 9), lines('n3', 2))
  expect(seen?.nodes.n3).toMatchObject({ state: 'silent', detail: 'no recorded data' })
  expect(seenAt(60_000, lines('n1', 9), lines('n2', 9))).toBeUndefined()
  expect(seenAt(-60_000, lines('n1', 9), lines('n2', 9))).toBeUndefined()
})

test('before a node joined, it is not missed, and the groups had other members', () => {
  const changes = ['orders.0', 'stock.0', 'kv.0', 'directory'].map(group =>
    note('n1', 6_000, 'other members', { group, members: 'n1 n2 n3', former: 'n1' }),
  )
  const joins = ['n2', 'n3'].map(node => note(`/${node}`, 5_000, 'starts'))
  const seen = seenAt(3_200, lines('n1', 9), joins, changes)
  expect(seen?.verdict.reason).toMatch(/^The only node is ready/)
  expect(seen?.groups['stock.0']?.members).toEqual(['n1'])
  const after = seenAt(8_200, lines('n1', 9), joins, changes)
  expect(after?.nodes.n3?.state).toBe('starting')
  expect(after?.groups['stock.0']?.members).toEqual(['n1', 'n2', 'n3'])
})
