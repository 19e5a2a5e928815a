import { expect, test } from 'vitest'
import type { FaultRequest } from '../../node/admin/faults.ts'
import type { GroupStatusReport } from '../../node/status/node-status.ts'
import { canElect, leaderOf, type ObservedNode, pendingRecovery } from './recovery.ts'

const ids = ['n1', 'n2', 'n3']
const group = { group: 'app.0', members: ids }

interface View {
  readonly leader?: string | null
  readonly silent?: string
  readonly problem?: string
  readonly hasLostData?: true
  readonly leaves?: string
}

function node(id: string, { leader = 'n1', silent, problem, hasLostData, leaves }: View = {}): ObservedNode {
  const member = { role: leader === id ? 'leader' : 'follower', leader }
  const peers = ids.filter(peer => peer !== id)
  const report = {
    nodes: ids.map(id => ({ id, url: '', ...(id === leaves && { leaves: true as const }) })),
    groups: [{ ...group, member } as unknown as GroupStatusReport],
    links: Object.fromEntries(
      peers.map(peer => [peer, { rttMs: 1, ...(peer === silent && { silentForMs: 1 }) }]),
    ),
    ...(hasLostData && { waits: { why: 'lost', hasLostData } }),
  }
  return { id, report, problem }
}

const seen = (running: ObservedNode[], ...rules: FaultRequest[]) => ({ running, rules })
const cutFrom = (from: string): FaultRequest => ({ id: 'cut', action: 'cut', from })
const delay = (delayMs: number): FaultRequest => ({ id: 'delay', action: 'delay', delayMs })

test.each<[ObservedNode, string | undefined]>([
  [node('n3'), undefined],
  [{ id: 'n3', problem: 'refused' }, 'n3 does not respond: refused'],
  [node('n3', { problem: 'catching up' }), 'n3 is not ready: catching up'],
  [node('n3', { problem: 'recovering', hasLostData: true }), 'n3 is not ready: recovering'],
  [node('n3', { silent: 'n2' }), 'n3 does not hear n2'],
  [node('n3', { leader: null }), 'n3 does not follow n1, the leader of app.0'],
])('recovery waits for every node: case %#', (n3, reason) => {
  expect(pendingRecovery(seen([node('n1'), node('n2'), n3]))).toBe(reason)
  expect(pendingRecovery(seen([node('n1'), node('n2'), n3], delay(50)))).toBe(reason)
})

test('recovery waits for an election', () => {
  expect(pendingRecovery(seen([node('n2'), node('n3')]))).toBe('app.0 has no leader')
})

test('recovery leaves out what the remaining faults prevent', () => {
  const stuck = { problem: 'no majority', leader: null, silent: 'n1' }
  const cases = {
    alone: seen([node('n3', stuck)]),
    isolated: seen([node('n1', { silent: 'n3' }), node('n2'), node('n3', stuck)], cutFrom('n3')),
    slow: seen([node('n1'), node('n2'), node('n3', stuck)], delay(5_000)),
    lossy: seen([node('n1'), node('n2'), node('n3', stuck)], { id: 'drop', action: 'drop', to: 'n3' }),
    withoutData: seen([node('n1'), node('n3', { ...stuck, hasLostData: true })]),
    decommissioned: seen([node('n1', { leaves: 'n3' }), node('n2'), { id: 'n3', problem: 'refused' }]),
  }
  for (const [name, one] of Object.entries(cases)) expect(pendingRecovery(one), name).toBeUndefined()
})

test('a leader that was killed or isolated does not count, although all nodes still name it', () => {
  const all = ids.map(id => node(id))
  expect(leaderOf(seen(all), group)).toBe('n1')
  expect(leaderOf(seen(all.slice(1)), group)).toBeUndefined()
  expect(leaderOf(seen(all, cutFrom('n1')), group)).toBeUndefined()
  const elected = [node('n1'), node('n2', { leader: 'n3' }), node('n3', { leader: 'n3' })]
  expect(leaderOf(seen(elected), group)).toBe('n3')
})

test('an election needs a connected majority', () => {
  const two = [node('n2'), node('n3')]
  expect([canElect(seen(two), group), canElect(seen(two, cutFrom('n2')), group)]).toEqual([true, false])
})
