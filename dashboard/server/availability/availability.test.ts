import { expect, test } from 'vitest'
import { availabilityOf } from './availability.ts'
import { evidenceOf, healthy, ids, launcher, leads, note, restarts, runs } from './evidence.fixture.ts'
import { forever, lengthOf } from './periods.ts'

const derive = (...args: Parameters<typeof evidenceOf>) => availabilityOf(evidenceOf(...args))
const outageMs = ({ outages }: ReturnType<typeof derive>) => lengthOf(outages.get('kv.0') ?? [], 100_000)
const withoutN1 = { nodes: { n1: false, n2: true, n3: true } }

/** The leader n1 crashes at 22.9 s, and n2 takes over 100 ms later. */
const failover = [
  healthy('n2', 'n3'),
  ...['n2', 'n3'].map(id => note(id, 22.9, 'link down', { peer: 'n1', byPeer: true })),
  leads('n2', 23),
]

test.each([23_500, 100_000])('a dead member is down from when its peers noticed, at %i ms', nowMs => {
  // The last three seconds of its log were never read.
  const found = derive([...failover, runs('n1', 1, 20)], { ...withoutN1, nowMs })
  expect(found.history.downs).toEqual([{ node: 'n1', kind: 'unreachable', fromMs: 22_900 }])
  expect(found.history.leads[0]).toMatchObject({ node: 'n1', toMs: 22_900, end: 'died' })
  expect(outageMs(found)).toBe(100)
})

test('the outage stays as short when the member returns, with or without a restart', () => {
  expect(outageMs(derive([...failover, runs('n1', 1, 22), restarts('n1', 50)]))).toBe(100)
  const election = note('n2', 23.4, 'leads', { group: 'kv.0', why: 'silence', from: 'n1', silentMs: 500 })
  const resumed = [note('n1', 50, 'second', { node: { ms: 28_000 } }), ...runs('n1', 51, 100)]
  expect(outageMs(derive([healthy('n2', 'n3'), runs('n1', 1, 22), election, resumed]))).toBe(500)
})

test('a member that died before the dashboard started is down', () => {
  expect(derive(failover, withoutN1).nodes.get('n1')?.down).toEqual([{ fromMs: 22_900, toMs: forever }])
})

test('partitions isolate a node only together, and a dead peer counts too', () => {
  const partition = (at: number, ...sides: string[]) =>
    launcher('fault', at, 'fault', { id: `p${at}`, kind: 'partition', sides: sides.map(id => [id]) })
  const notes = [healthy(...ids), partition(10, 'n1', 'n3'), partition(20, 'n2', 'n3')]
  expect(derive([...notes, launcher('fault', 30, 'fault over', { id: 'p10' })]).isolations).toEqual([
    { node: 'n3', fromMs: 20_000, toMs: 30_000 },
  ])
  expect(derive([...failover, partition(40, 'n2', 'n3')], withoutN1).isolations).toEqual(
    ['n2', 'n3'].map(node => ({ node, fromMs: 40_000, toMs: forever })),
  )
})

test('real disconnections isolate a node, and so does the loss of every message', () => {
  const lost = ['n1', 'n2'].flatMap(peer => [
    note('n3', 20, 'link down', { peer }),
    note('n3', 50, 'link up', { peer }),
  ])
  expect(derive([healthy(...ids), lost]).isolations).toEqual([{ node: 'n3', fromMs: 20_000, toMs: 50_000 }])
  const drop = (probability: number) => note('n3', 20, 'fault', { id: 'a', action: 'drop', probability })
  expect(derive([healthy(...ids), drop(1)]).isolations).toMatchObject([{ node: 'n3', fromMs: 20_000 }])
  expect(derive([healthy(...ids), drop(0.5)]).isolations).toEqual([])
})

test('a fault ends without a later record, and a rule ends with its node', () => {
  const timed = launcher('fault', 20, 'fault', { id: 'drop-1', kind: 'drop', durationMs: 5_000 })
  expect(derive([timed]).history.faults).toMatchObject([{ toMs: 25_000 }])
  const removed = derive([timed, launcher('fault', 60, 'fault over', { id: 'drop-1' })]).history
  expect(removed.faults).toMatchObject([{ toMs: 25_000 }])
  expect(removed.events.filter(({ name }) => name === 'fault over')).toHaveLength(1)
  const rule = note('n3', 10, 'fault', { id: 'a', action: 'drop' })
  expect(derive([runs('n3', 1, 20), rule, restarts('n3', 50)]).history.faults).toMatchObject([
    { node: 'n3', text: 'messages are dropped', toMs: 21_000 },
  ])
})

test('silence is no outage, but it does not end one that a peer has reported', () => {
  const silence = { nodes: { n1: false, n2: false, n3: false }, unconfirmed: ids }
  expect(
    outageMs(
      derive(
        ids.map(id => runs(id, 1, 50)),
        silence,
      ),
    ),
  ).toBe(0)
  const reports = ['n1', 'n2'].map(peer => note('n3', 30.5, 'link down', { peer, byPeer: true }))
  const { outages } = derive([runs('n1', 1, 30), runs('n2', 1, 30), runs('n3', 1, 50), reports], silence)
  expect(outages.get('kv.0')).toEqual([{ fromMs: 30_500, toMs: forever }])
})

test('a paused node is no leader, whether or not another node takes over', () => {
  const pause = (from: number, to: number) => [launcher('n1', from, 'paused'), launcher('n1', to, 'resumed')]
  expect(
    derive([healthy(...ids), pause(10, 11), pause(20, 50), leads('n2', 24)]).history.leads,
  ).toMatchObject([
    { node: 'n1', fromMs: 2_000, toMs: 10_000 },
    { node: 'n1', fromMs: 11_000, toMs: 20_000 },
    { node: 'n2', fromMs: 24_000 },
  ])
})
