import { expect, test } from 'vitest'
import type { ClusterAccess } from '../source.ts'
import { emptyRecord } from './folder-record.ts'
import { LogCheck } from './log-check.ts'

const peerFrom = (slot: number) => ({ holdsClaim: false, unverifiedFrom: { 'kv.0': slot } })

test.each([
  ['all had reached it at their start', 100, peerFrom(100), true],
  ['this member started behind it', 99, peerFrom(100), undefined],
  ['a peer started behind it', 4_000, peerFrom(99), undefined],
  ['no peer has reported', 4_000, undefined, undefined],
  ['a peer has verified it', 99, { holdsClaim: true }, true],
])('[HD10] the log has discarded the current point, and %s', async (_, start, peer, isContained) => {
  let slot = start
  const ask = async (_: unknown, { type, cut }: { type: string; cut?: number }) => ({
    outcome: 'answered',
    result: type === 'group.cut' ? { cut, slot, side: 'a' } : { base: slot, slots: [] },
  })
  const map = { groups: { 'kv.0': { group: 'kv.0', members: ['n1', 'n2', 'n3'], preferred: 'n1' } } }
  const asker = { ask, localNode: 'n1', outside: { nowMs: () => 0 } }
  const cluster = async () => ({ map, asker }) as unknown as ClusterAccess
  const record = { ...emptyRecord }
  const save = (changes: object) => void Object.assign(record, changes)
  const claim = { state: 'unknown', record, save } as const
  await new LogCheck(claim, cluster).recordStart()
  slot = 5_000
  const restarted = new LogCheck(claim, cluster)
  if (peer) restarted.peers.set('n2', peer)
  const point = { file: '', segments: 1, atMs: 0, slots: { 'kv.0': 100 }, checksums: { 'kv.0': 7 } }
  expect(await restarted.contains(point)).toBe(isContained)
})
