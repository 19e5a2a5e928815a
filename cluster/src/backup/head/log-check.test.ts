import { expect, test } from 'vitest'
import type { ClusterAccess } from '../source.ts'
import { emptyRecord } from './folder-record.ts'
import { LogCheck } from './log-check.ts'

const point = { file: '', segments: 1, atMs: 0, slots: { 'kv.0': 100 }, checksums: { 'kv.0': 7 } }
const mark = { writer: 'leader', serial: 5 }

/** One of three members, whose log is far beyond the point, and has discarded every entry. */
function member(): LogCheck {
  const ask = async () => ({ outcome: 'answered', result: { base: 5_000, slots: [] } })
  const map = { groups: { 'kv.0': { group: 'kv.0', members: ['n1', 'n2', 'n3'], preferred: 'n1' } } }
  const asker = { ask, localNode: 'n1', outside: { nowMs: () => 0 } }
  return new LogCheck(
    { id: 'own', record: emptyRecord },
    async () => ({ map, asker }) as unknown as ClusterAccess,
  )
}

test.each([
  ['a peer has recorded it', [{ writer: 'peer', marks: [mark] }], true],
  [
    'its writer was a peer, and has lost its disk since',
    ['leader', 'next'].map(writer => ({ writer, marks: [] })),
    true,
  ],
  [
    'a peer has recorded only an earlier point',
    [{ writer: 'peer', marks: [{ ...mark, serial: 4 }] }],
    undefined,
  ],
  [
    'a copy of the cluster has stored it',
    [{ writer: 'peer', marks: [{ writer: 'peer', serial: 9 }] }],
    undefined,
  ],
  ['a peer has no bucket', [undefined], undefined],
])('[HD10] the log has discarded the current point, and %s', async (_, reports, isContained) => {
  const check = member()
  expect([await check.contains(point, mark), check.isInconclusive]).toEqual([undefined, false])
  for (const report of reports) check.onReport('n2', report)
  expect([await check.contains(point, mark), check.isInconclusive]).toEqual([isContained, !isContained])
})
