import { expect, test } from 'vitest'
import type { ClusterAccess } from '../source.ts'
import { emptyRecord } from './folder-record.ts'
import { LogCheck } from './log-check.ts'

test.each([
  [100, true],
  [99, undefined],
])(
  '[HD10] if the log has discarded slot 100, a cluster that started at slot %i contains it: %s',
  async (start, result) => {
    let slot = start
    const ask = async (_: unknown, { type, cut }: { type: string; cut?: number }) => ({
      outcome: 'answered',
      result: type === 'group.cut' ? { cut, slot, side: 'a' } : { base: slot, slots: [] },
    })
    const map = { groups: { 'kv.0': { group: 'kv.0', members: ['n1'], preferred: 'n1' } } }
    const cluster = async () =>
      ({ map, asker: { ask, outside: { nowMs: () => 0 } } }) as unknown as ClusterAccess
    const record = { ...emptyRecord }
    const claim = {
      state: 'unknown',
      record,
      save: (changes: object) => void Object.assign(record, changes),
    } as const
    await new LogCheck(claim, cluster).recordStart()
    slot = 5_000
    const point = { file: '', segments: 1, atMs: 0, slots: { 'kv.0': 100 }, checksums: { 'kv.0': 7 } }
    expect(await new LogCheck(claim, cluster).contains(point)).toBe(result)
  },
)
