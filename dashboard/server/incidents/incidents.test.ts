import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import {
  evidenceOf,
  healthy,
  ids,
  launcher,
  leads,
  note,
  restarts,
  runs,
} from '../availability/evidence.fixture.ts'
import type { Evidence } from '../availability/evidence.ts'
import { deriveIncidents } from './derive.ts'
import { updateHistory } from './history.ts'
import type { Incident } from './incident.ts'
import { summaryOf } from './incidents.view.ts'
import { IncidentStore } from './store.ts'

const derive = (...args: Parameters<typeof evidenceOf>) => deriveIncidents(evidenceOf(...args))
const update = (stored: readonly Incident[], evidence: Evidence) =>
  updateHistory(stored, deriveIncidents(evidence, stored), evidence)
const causes = (...texts: string[]) => texts.map(text => ({ text: expect.stringContaining(text) }))

const quorumLoss = [
  runs('n1', 1, 21),
  runs('n1', 22, 50, { requests: { PUT: { unavailable: 2, refused: 7 } } }),
  note('n1', 30, 'more', { requests: { POST: { unknown: 3 } } }),
  runs('n1', 51, 100),
  ...['n2', 'n3'].flatMap(id => [
    runs(id, 1, 20),
    launcher(id, 20, 'ended', { why: 'out of memory', how: 'SIGKILL' }),
    restarts(id, 50),
  ]),
]

test('a loss of quorum is one incident, with its causes and a lower bound of failures', () => {
  expect(derive(quorumLoss)).toMatchObject([
    {
      fromMs: 20_000,
      toMs: 50_000,
      totalOutageMs: 30_000,
      groups: { 'kv.0': 30_000 },
      causes: causes('n2 exited: out of memory', 'n3 exited: out of memory'),
      failed: { unavailable: 58, unknown: 3 },
      unrecorded: ['n2', 'n3'],
    },
  ])
})

test('a planned restart of one node is not an incident', () => {
  expect(
    derive([
      healthy('n2', 'n3'),
      runs('n1', 1, 20),
      note('n1', 20.1, 'stops'),
      leads('n2', 20.2),
      restarts('n1', 40),
    ]),
  ).toEqual([])
})

const ends = (id: string, at: number, how = 'stops') => [
  ...runs(id, 1, at),
  note(id, at, how),
  ...restarts(id, 50),
]

test.each([
  ['all nodes stop', ids.map(id => ends(id, 20)), 'Planned shutdown'],
  ['a majority stops', [ends('n1', 20), ends('n2', 20), healthy('n3')], 'Total outage'],
  ['one node crashes', [ends('n1', 20), ends('n2', 20), ends('n3', 20, 'fails')], 'Total outage'],
  [
    'crashes came just before',
    [ends('n1', 20, 'fails'), ends('n2', 20, 'fails'), ends('n3', 22)],
    'Total outage',
  ],
  ['the outage came first', [ends('n1', 20), ends('n2', 20), ends('n3', 45)], 'Total outage'],
])('a shutdown is labelled: %s', (_, notes, title) => {
  expect(derive([...notes, leads('n1b', 51)]).map(summaryOf)).toMatchObject([
    { title: expect.stringContaining(`${title} for 31`), isOutage: title === 'Total outage' },
  ])
})

const [planned, degraded] = ['Planned shutdown for 31', 'Reduced redundancy']

test.each([
  ['a node was already down', [ends('n3', 10, 'fails')], [degraded, planned]],
  [
    'a node is still down afterwards',
    [runs('n3', 1, 10), note('n3', 10, 'fails')],
    [degraded, planned, degraded],
  ],
  [
    'a node has just recovered',
    [ends('n3', 20), launcher('n3', 12, 'paused'), launcher('n3', 16, 'resumed')],
    [degraded, planned],
  ],
  ['a node crashes soon afterwards', [ends('n3', 20), note('n3b', 55, 'fails')], [planned, degraded]],
  [
    'a node stalls while it starts',
    [ends('n3', 20), note('n3b', 49, 'second', { node: { ms: 4_000 } })],
    [planned],
  ],
])('a shutdown is still planned if %s', (_, third, titles) => {
  const notes = [ends('n1', 20.0005), ends('n2', 20.0005), ...third, leads('n1b', 51.0005)]
  let stored: Incident[] = []
  for (const nowMs of [18_000, 52_000, 100_000]) stored = update(stored, evidenceOf(notes, { nowMs }))
  expect(stored.map(summaryOf)).toMatchObject(
    titles.map(title => ({ title: expect.stringContaining(title), isOutage: false })),
  )
})

test('a planned shutdown becomes an outage if the cluster does not recover', () => {
  const notes = ids.flatMap(id => [ends(id, 20), runs(`${id}b`, 101, 130)])
  const planned = update([], evidenceOf(notes, { nowMs: 55_000 }))
  expect(planned).toMatchObject([{ isPlanned: true }])
  expect(update(planned, evidenceOf(notes, { nowMs: 130_000 })).map(summaryOf)).toMatchObject([
    { isOutage: true },
  ])
})

test('the incident of a dead node ends when it is decommissioned', () => {
  const notes = [
    healthy('n1', 'n2'),
    runs('n3', 1, 20),
    note('n3', 20, 'fails'),
    note('n1', 60, 'other members', { group: 'kv.0', former: 'n1 n2 n3', members: 'n1 n2' }),
  ]
  expect(derive(notes, { nodes: { n1: true, n2: true } })).toMatchObject([{ toMs: 60_000, outageMs: 0 }])
})

test('a power failure and a stall of all nodes are outages, although no node recorded their start', () => {
  const before = ids.flatMap(id => runs(id, 1, 20))
  expect(derive([before, ...ids.map(id => restarts(id, 50)), leads('n2b', 51)])).toMatchObject([
    { fromMs: 21_000, totalOutageMs: 30_000, causes: causes(...ids.map(id => `${id} exited unexpectedly`)) },
  ])
  const resumed = ids.flatMap(id => [note(id, 50, 'second', { node: { ms: 30_000 } }), ...runs(id, 51, 100)])
  expect(derive([before, resumed])).toMatchObject([
    { totalOutageMs: 29_000, causes: causes(...ids.map(id => `${id} stalled`)) },
  ])
})

test('a missing log is not an outage', () => {
  expect(
    derive([healthy('n1', 'n3'), note('n1', 20, 'lost the lead', { group: 'kv.0', why: 'preempted' })]),
  ).toEqual([])
})

test('a lost connection is called one only if both nodes are known to have run', () => {
  const lost = [
    healthy('n1', 'n2'),
    note('n1', 20, 'link down', { peer: 'n3' }),
    note('n1', 50, 'link up', { peer: 'n3' }),
  ]
  expect(derive([...lost, healthy('n3')])).toMatchObject([
    { fromMs: 20_000, toMs: 50_000, groups: { 'kv.0': 0 }, causes: causes('n1 and n3 lost contact') },
  ])
  expect(derive(lost)).toMatchObject([{ causes: causes('n3 was unreachable: reason unknown') }])
})

test('failures on running nodes have an exact count and no cause', () => {
  expect(
    derive([healthy(...ids), note('n2', 30, 'more', { requests: { PUT: { unknown: 4 } } })]),
  ).toMatchObject([{ causes: [], failed: { unknown: 4 }, unrecorded: [] }])
})

const slow = (at: number, route: object) =>
  note('n2', at, 'more', { requests: { call: { ok: 1, ...route } } })
const partitioned = [
  healthy(...ids),
  note('n1', 23.6, 'lost the lead', { group: 'kv.0', why: 'no majority', silentMs: 3_600 }),
  leads('n2', 23.9),
]

test('the outage of a partitioned leader starts before it steps down, also in an idle cluster', () => {
  const outage = { fromMs: 20_000, title: 'Total outage for 3.90 s', failures: 'No requests failed' }
  const summaries = (...notes: Parameters<typeof derive>[0]) => derive(notes).map(summaryOf)
  expect(summaries(...partitioned)).toMatchObject([outage])
  expect(summaries(...partitioned)[0]?.longestWait).toBeUndefined()
  expect(
    summaries(...partitioned, slow(24, { longestMs: 3_950 }), slow(70, { longestMs: 9_000 })),
  ).toMatchObject([{ ...outage, title: 'Total outage: requests waited up to 3.95 s', longestWait: '3.95 s' }])
})

test('background work is no request, and waiting for a run is no delay', () => {
  const [background, openEnded] = ['background', 'openEnded'].map((role, index) =>
    slow(22 + index, { role, longestMs: 20_000, unavailable: 1 + index }),
  )
  expect(derive([...partitioned, background ?? [], openEnded ?? []])).toMatchObject([
    { longestWaitMs: 0, failed: { unavailable: 2 } },
  ])
})

test('slow requests are an incident during a fault, and it ends with the recovery', () => {
  const delay = { id: 'delay-1', kind: 'delay', delayMs: 900 }
  const waits = [healthy(...ids), ...[22, 24, 26].map(at => slow(at, { longestMs: 1_800 }))]
  expect(derive(waits)).toEqual([])
  const found = derive([
    ...waits,
    launcher('fault', 20, 'fault', delay),
    note('n1', 24.5, 'fault over', { id: 'delay-1/n1' }),
    launcher('fault', 25, 'fault over', delay),
  ])
  expect(found).toMatchObject([{ fromMs: 20_000, toMs: 25_000, causes: causes('delayed by 900 ms') }])
  expect(found.map(summaryOf)).toMatchObject([{ title: 'Requests waited up to 1.80 s' }])
})

test('the requests in flight on a crashed node count as interrupted', () => {
  const notes = [
    healthy('n2', 'n3'),
    ends('n1', 20, 'fails'),
    leads('n2', 20.1),
    slow(21, { unavailable: 1 }),
  ]
  const interrupted = [20_000, 90_000].map(atMs => ({ node: 'n1', atMs, count: 2 }))
  expect(derive(notes, { interrupted }).map(summaryOf)).toMatchObject([
    { title: 'Failed requests', failures: 'At least 1 request failed, and 2 requests were interrupted' },
  ])
  expect(derive(notes.slice(0, -1), { interrupted }).map(summaryOf)).toMatchObject([
    { title: 'Interrupted requests', failures: '2 requests were interrupted' },
  ])
})

test('polling during an incident gives the same history as reading it afterwards', () => {
  let history: Incident[] = []
  for (let nowMs = 22_000; nowMs <= 100_000; nowMs += 3_000) {
    history = update(history, evidenceOf(quorumLoss, { nowMs }))
    expect(history).toHaveLength(1)
    if (nowMs < 50_000) expect(history[0]?.toMs).toBeUndefined()
  }
  expect(history).toEqual(derive(quorumLoss))
})

test('an incident outlives its records, and an end that was not observed is unknown', () => {
  const since = (fromMs: number) => evidenceOf(quorumLoss.flat().filter(({ atMs }) => atMs > fromMs))
  const ended = derive(quorumLoss)
  for (const fromMs of [25_000, 70_000]) expect(update(ended, since(fromMs))).toEqual(ended)
  const ongoing = derive(quorumLoss, { nowMs: 30_000 })
  expect(update(ongoing, since(25_000))).toMatchObject([
    { fromMs: 20_000, toMs: 50_000, causes: ended[0]?.causes },
  ])
  expect(update(ongoing, since(70_000))).toMatchObject([{ toMs: 30_000, isEndUnknown: true }])
})

test('an outage is not lost when the dashboard restarts and cannot reach the nodes that recorded it', () => {
  const ongoing = derive(quorumLoss, { nowMs: 30_000 })
  const blind = update(ongoing, evidenceOf([], { nowMs: 35_000 }))
  expect(blind).toMatchObject([{ causes: ongoing[0]?.causes }])
  expect(update(blind, evidenceOf(quorumLoss))).toEqual(derive(quorumLoss))
})

test('minor incidents do not displace an outage, and all expire', () => {
  const outage = { ...(derive(quorumLoss)[0] as Incident), isFinal: true }
  const minor = Array.from({ length: 300 }, (_, index) => ({
    ...outage,
    outageMs: 0,
    fromMs: 60_000 + index,
  }))
  const history = update([outage, ...minor], evidenceOf([]))
  expect(history).toHaveLength(200)
  expect(history[0]).toEqual(outage)
  expect(update(history, evidenceOf([], { nowMs: 31 * 86_400_000 }))).toEqual([])
})

test('the history is persisted; a failed write is retried, and a damaged file is kept', () => {
  const folder = mkdtempSync(join(tmpdir(), 'synod-incidents-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const file = join(folder, 'data', 'incidents.json')
  const incidents = derive(quorumLoss)
  const store = new IncidentStore(file)
  store.save(incidents)
  expect(store.problem).toContain('Cannot save')
  mkdirSync(join(folder, 'data'))
  store.save(incidents)
  expect(store.problem).toBeUndefined()
  expect(new IncidentStore(file).incidents).toEqual(incidents)
  const older = JSON.stringify(incidents, (key, value) =>
    /^(interrupted|longestWaitMs)$/.test(key) ? undefined : value,
  )
  writeFileSync(file, older)
  expect(new IncidentStore(file).incidents).toEqual(incidents)

  writeFileSync(file, '[{')
  const damaged = new IncidentStore(file)
  damaged.save(incidents)
  expect(damaged.problem).toContain('Cannot read')
  expect(readFileSync(`${file}.damaged`, 'utf8')).toBe('[{')
  expect(new IncidentStore(file).incidents).toEqual(incidents)
})

test('a dashboard that is cut off reports an unconfirmed incident, and withdraws it', () => {
  const nodes = { n1: false, n2: false, n3: false }
  const history = derive(
    ids.map(id => runs(id, 1, 20)),
    { nowMs: 50_000, nodes },
  )
  expect(history).toMatchObject([{ isUnconfirmed: true }])
  expect(update(history, evidenceOf([healthy(...ids)]))).toEqual([])
})

test('a brief partition is explained by the timeout that the leader recorded', () => {
  const stepsDown = note('n1', 20, 'lost the lead', { group: 'kv.0', why: 'no majority', silentMs: 900 })
  expect(derive([healthy(...ids), stepsDown, leads('n2', 22)])).toMatchObject([
    { longestOutage: { fromMs: 19_100, toMs: 22_000 }, causes: causes('no majority responded') },
  ])
})
