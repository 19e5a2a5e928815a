import { nodeId } from '@synod/runtime/protocol'
import { beforeEach, expect, test } from 'vitest'
import { compareLeadership } from './leader-reports.ts'
import { LeaderTable } from './leader-table.ts'

const group = 'kv.0'
let table: LeaderTable<string>
let nowMs: number
beforeEach(() => {
  nowMs = 0
  table = new LeaderTable({ nowMs: () => nowMs, nodeCount: () => 3 })
})

const leadership = (ballot: string, succession = 0) => ({
  leader: nodeId(ballot.split('.')[1] ?? ''),
  ballot,
  succession,
})
const report = (node: string, ballot: string) =>
  table.onReport(node, { type: 'leaders', node: nodeId(node), groups: { [group]: leadership(ballot) } })
const poll = (node: string, leader: string) =>
  table.onRoutes(node, { node: nodeId(node), leaders: { [group]: nodeId(leader) } })

function agreeOn(ballot: string): void {
  for (const node of ['n1', 'n2', 'n3']) {
    report(node, ballot)
    poll(node, leadership(ballot).leader)
  }
}

test.each([
  ['Paxos rounds', leadership('10.n1.0-a'), leadership('9.n2.0-b')],
  ['Paxos ballots of one round', leadership('4.n2.0-a'), leadership('4.n1.0-b')],
  ['VR views', leadership('10.n1.vr'), leadership('9.n3.vr')],
  ['configurations', leadership('1.n4.0-a', 1), leadership('7.n1.0-b')],
])('[CL22] %s are ordered', (_, later, earlier) => {
  expect(compareLeadership(later, earlier)).toBeGreaterThan(0)
  expect(compareLeadership(earlier, later)).toBeLessThan(0)
  expect(compareLeadership(later, { ...later })).toBe(0)
})

test('[CL22] one report with a higher ballot wins against a majority of stale ones', () => {
  agreeOn('1.n1.vr')
  expect(report('n2', '2.n2.vr')).toEqual([{ group, previous: 'n1' }])
  const stale = [report('n1', '1.n1.vr'), poll('n1', 'n1'), poll('n3', 'n1')]
  expect([stale.flat(), table.leaderOf(group)]).toEqual([[], 'n2'])
})

test('[CL22] the routes of a leader that does not serve yet do not undo its election', () => {
  agreeOn('1.n1.vr')
  table.onReport('n2', { type: 'leaders', node: nodeId('n2'), groups: {} })
  report('n3', '2.n2.vr')
  expect([poll('n2', 'n1'), table.leaderOf(group)]).toEqual([[], 'n2'])
})

test('[CL22] ballots are forgotten with their connections, so a restored cluster is followed', () => {
  agreeOn('8.n2.vr')
  for (const node of ['n1', 'n2', 'n3']) table.onDisconnect(node)
  report('n3', '1.n1.vr')
  expect(table.leaderOf(group)).toBe('n1')
})

test('[CL22] a majority without ballots overrules the report of a partitioned leader', () => {
  report('n1', '1.n1.vr')
  expect(poll('n2', 'n3')).toEqual([])
  expect(poll('n3', 'n3')).toEqual([{ group, previous: 'n1' }])
  expect([poll('n1', 'n1'), table.leaderOf(group)]).toEqual([[], 'n3'])
})

test('[CL23] requests leave outdated nodes, but not the new leader or an old one that names its successor', () => {
  const leaving = () =>
    ['n1', 'n2', 'n3'].filter(node => table.mustLeave(node, node, { group, previous: 'n1' }))
  agreeOn('1.n1.vr')
  report('n3', '2.n2.vr')
  expect(leaving()).toEqual(['n1'])
  report('n1', '2.n2.vr')
  expect(leaving()).toEqual([])
})

test('[CL23] requests leave a deposed leader that reports no ballots', () => {
  poll('n1', 'n1')
  expect(report('n2', '2.n2.vr')).toEqual([{ group, previous: 'n1' }])
  expect(table.mustLeave('n1', 'n1', { group, previous: 'n1' })).toBe(true)
})

test('[CL24] a group recovers for a limited time after a change of leader, but not after its first report', () => {
  agreeOn('1.n1.vr')
  expect(table.isRecovering(group)).toBe(false)
  report('n2', '2.n2.vr')
  expect(table.isRecovering(group)).toBe(true)
  nowMs += 10_000
  expect(table.isRecovering(group)).toBe(false)
})
