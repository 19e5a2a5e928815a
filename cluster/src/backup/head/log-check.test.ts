import { expect, test } from 'vitest'
import type { ClusterAccess } from '../source.ts'
import { emptyRecord } from './folder-record.ts'
import { LogCheck } from './log-check.ts'

const peerFrom = (slot: number) => ({ holdsClaim: false, unverifiedFrom: { 'kv.0': slot } })

const point = { file: '', segments: 1, atMs: 0, slots: { 'kv.0': 100 }, checksums: { 'kv.0': 7 } }

/** One of three members, whose log has discarded every entry. */
function memberAt(slot: number) {
  const ask = async (_: unknown, { type, cut }: { type: string; cut?: number }) => {
    if (type === 'group.cut') member.onCut()
    const { slot } = member
    return {
      outcome: 'answered',
      result: type === 'group.cut' ? { cut, slot, side: 'a' } : { base: slot, slots: [] },
    }
  }
  const map = { groups: { 'kv.0': { group: 'kv.0', members: ['n1', 'n2', 'n3'], preferred: 'n1' } } }
  const asker = { ask, localNode: 'n1', outside: { nowMs: () => 0 } }
  const cluster = async () => ({ map, asker }) as unknown as ClusterAccess
  const record = { ...emptyRecord }
  const save = (changes: object) => void Object.assign(record, changes)
  const member = {
    slot,
    onCut: (): void => undefined,
    start: () => new LogCheck({ state: 'unknown', record, save }, cluster),
  }
  return member
}

test.each([
  ['all had reached it at their start', 100, peerFrom(100), true],
  ['this member started behind it', 99, peerFrom(100), undefined],
  ['a peer started behind it', 4_000, peerFrom(99), undefined],
  ['no peer has reported', 4_000, undefined, undefined],
  ['a peer has not yet reported its start', 4_000, { holdsClaim: false }, undefined],
  ['a peer has verified it', 99, { holdsClaim: true }, true],
])('[HD10] the log has discarded the current point, and %s', async (_, start, peer, isContained) => {
  const member = memberAt(start)
  await member.start().recordStart()
  member.slot = 5_000
  const restarted = member.start()
  if (peer) restarted.peers.set('n2', peer)
  expect(await restarted.contains(point)).toBe(isContained)
})

test('[HD10] a report that arrives during the check counts', async () => {
  const member = memberAt(5_000)
  const check = member.start()
  member.onCut = () => void check.peers.set('n2', peerFrom(99))
  expect([await check.contains(point), check.isInconclusive]).toEqual([undefined, true])
})

test('[HD10] a member that cannot reach the bucket forgets its start once a peer has verified the cluster', async () => {
  const member = memberAt(50)
  const check = member.start()
  await check.recordStart()
  check.peers.set('n2', { holdsClaim: true })
  await check.recordStart()
  member.slot = 5_000
  const restarted = member.start()
  restarted.peers.set('n2', peerFrom(5_000))
  expect(await restarted.contains(point)).toBe(true)
})
