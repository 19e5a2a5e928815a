import { type NodeId, nodeId } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import type { CapacityReport } from '../gossip/messages.ts'
import { storageGrowth } from './growth.ts'
import { batchCapacityError, capacityErrorText } from './messages.ts'
import { decideCapacity, rejectedByAll, rejectsNone } from './policy.ts'

const mb = 1 << 20
const heap = (percent: number) => ({ usedBytes: percent * mb, limitBytes: 100 * mb, bufferBytes: 0 })
const disk = (freeMb: number) => ({
  freeBytes: freeMb * mb,
  lowBytes: 400 * mb,
  untouchedBytes: 100 * mb,
  state: { usedBytes: 0, spareBytes: 0 },
})
const { rows, answer, change } = storageGrowth

/** The requests that are refused as this node goes through these steps. */
function refusedAlong(steps: readonly Pick<CapacityReport, 'heap' | 'disk'>[]): number[] {
  let before: number = rejectsNone
  return steps.map(one => {
    before = decideCapacity(one.heap, one.disk, before).refuses
    return before
  })
}

test('[FU1] rows are refused from 60 % of the heap, kept answers from 75 %, until usage falls by 5 %', () => {
  const percents = [10, 59, 60, 56, 54, 59, 74, 75, 71, 69, 54]
  expect(refusedAlong(percents.map(percent => ({ heap: heap(percent), disk: disk(10_000) })))).toEqual([
    ...[
      rejectsNone,
      rejectsNone,
      rows,
      rows,
      rejectsNone,
      rejectsNone,
      rows,
      answer,
      answer,
      rows,
      rejectsNone,
    ],
  ])
})

test('[FU6] rows are refused on a nearly full disk, and all writes if a start would need the rest', () => {
  const free = [500, 399, 450, 501, 101, 99, 120, 130, 600]
  expect(refusedAlong(free.map(freeMb => ({ heap: heap(10), disk: disk(freeMb) })))).toEqual([
    ...[rejectsNone, rows, rows, rejectsNone, rows, change, change, rows, rejectsNone],
  ])
})

const ids = ['n1', 'n2', 'n3', 'n4', 'n5'].map(nodeId)
const [n1, n2, n3, n4, n5] = ids as [NodeId, NodeId, NodeId, NodeId, NodeId]

/** `refuses` of each node that answers. */
function heard(told: Readonly<Record<string, number>>): Map<NodeId, CapacityReport> {
  const [full, none] = [heap(70), heap(1)]
  return new Map(
    Object.entries(told).map(([node, refuses]) => [
      nodeId(node),
      refuses === rejectsNone
        ? { heap: none, disk: disk(900), refuses, lacks: null, runsBacklog: true }
        : { heap: full, disk: disk(900), refuses, lacks: 'heap', runsBacklog: true },
    ]),
  )
}

test.each([
  [{ n1: rejectsNone, n2: rejectsNone, n3: rejectsNone }, rejectsNone],
  [{ n1: rows, n2: rejectsNone, n3: rejectsNone }, rejectsNone],
  [{ n1: rows, n2: rows, n3: rejectsNone }, rows],
  [{ n1: change, n2: rows, n3: rejectsNone }, rows],
  [{ n1: change, n2: change, n3: rejectsNone }, change],
  [{ n1: rows, n2: rejectsNone }, rows],
  [{ n1: rejectsNone }, rejectsNone],
])('[FU3] of a group of three: %j', (told, refused) => {
  expect(rejectedByAll([[n1, n2, n3]], heard(told))).toBe(refused)
})

test('[FU3] every group counts, even one with a single member', () => {
  const told = heard({ n1: rows, n2: rejectsNone, n3: rejectsNone, n4: rejectsNone, n5: rows })
  const refused = (...groups: NodeId[][]) => rejectedByAll(groups, told)
  expect(refused([n1, n2, n3], [n3, n4, n5])).toBe(rejectsNone)
  expect(refused([n1, n2, n3], [n1, n4, n5])).toBe(rows)
  expect(refused([n1])).toBe(rows)
})

test('[FU1, FU6] a refusal names the full node, what it lacks, and the remedy', () => {
  const told = heard({ n1: rows, n2: rejectsNone }).set(n3, {
    heap: heap(20),
    disk: disk(300),
    refuses: rows,
    lacks: 'disk',
    runsBacklog: true,
  })
  expect(capacityErrorText(told)).toBe(
    'n1 uses 70 of 100 MB of its heap, and the limit for data is 60 %. ' +
      'Delete data of quorum keyspaces, if any, or restart the nodes with a larger heap: NODE_OPTIONS=--max-old-space-size=200. ' +
      'the disk of n3 has 300 MB left, and 400 MB are reserved. Free some space on the disks of the data folders, or delete data',
  )
})

test('a batch must fit the disk; other requests are let through', () => {
  expect(batchCapacityError(100_000, { disk: disk(900) })).toBeUndefined()
  expect(batchCapacityError(100_000, { disk: disk(410) })).toMatch(
    /^not enough capacity for 100000 rows, which need up to 38 MB: the disk has 410 MB left/,
  )
  expect(batchCapacityError(0, { disk: disk(300) })).toBeUndefined()
})

test('full buffers reject nothing, but resident data cannot take their space', () => {
  const steps = [70, 75, 77, 86].map(percent => ({
    heap: { ...heap(percent), bufferBytes: 40 * mb },
    disk: disk(10_400),
  }))
  expect(refusedAlong(steps)).toEqual([rejectsNone, rejectsNone, rows, answer])
})
