import { nodeId } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import type { CapacityReport } from '../gossip/messages.ts'
import { BacklogAllowance } from './backlog-allowance.ts'
import { rejectionOf, storageGrowth } from './growth.ts'
import { decideCapacity, isBacklogPaused, rejectsNone } from './policy.ts'

const mb = 2 ** 20

/** The reserve has 100 MB, and new data needs 164 MB. */
function report({ free = 500, state = 1_000, heap: used = 10 }): CapacityReport {
  const heap = { usedBytes: used * mb, limitBytes: 100 * mb, bufferBytes: 0 }
  const disk = {
    freeBytes: free * mb,
    lowBytes: 164 * mb,
    untouchedBytes: 100 * mb,
    state: { usedBytes: state * mb, spareBytes: 0 },
  }
  return { heap, disk, ...decideCapacity(heap, disk, rejectsNone), runsBacklog: true }
}

test.each([
  { free: 150, allowed: 32 },
  { free: 90, allowed: 4 },
])(
  '[FU35] with $free MB free, the backlog may add $allowed MB, and continues after a deletion',
  ({ free, allowed }) => {
    const allowance = new BacklogAllowance()
    const permits = (state: number): boolean => allowance.permits(report({ free, state }), 10 * mb)
    const limit = 1_000 + 10 + allowed
    expect([1_000, limit, limit + 1, limit + 1, limit].map(permits)).toEqual([true, true, false, false, true])
    expect(allowance.permits(report({ state: 2_000 }), 0)).toBe(true)
    expect(permits(2_000)).toBe(true)
  },
)

test.each([
  [{ free: 50 }, true],
  [{ free: 49 }, false],
  [{ heap: 74 }, true],
  [{ heap: 75 }, false],
  [{ heap: 75, free: 90 }, false],
])('[FU35] the backlog continues at %j: %s', (usage, expected) => {
  expect(new BacklogAllowance().permits(report(usage), 0)).toBe(expected)
})

test('[FU35] a full heap does not limit the rows on disk', () => {
  const allowance = new BacklogAllowance()
  expect([1_000, 2_000].map(state => allowance.permits(report({ heap: 65, state }), 0))).toEqual([true, true])
})

test('[FU3, FU35] the backlog pauses if no majority can run it', () => {
  const nodes = ['n1', 'n2', 'n3'].map(nodeId)
  const isPaused = (...reports: CapacityReport[]): boolean =>
    isBacklogPaused([nodes], new Map(nodes.map((node, at) => [node, reports[at] as CapacityReport])))
  const [running, paused] = [true, false].map(runsBacklog => ({ ...report({ free: 90 }), runsBacklog })) as [
    CapacityReport,
    CapacityReport,
  ]
  expect([isPaused(running, running, paused), isPaused(running, paused, paused)]).toEqual([false, true])
})

test('[FU35] above the reserve, a paused backlog can still record its outcomes', () => {
  const lacking = (lowest: number) => (growth: number) =>
    growth >= lowest || growth === storageGrowth.backlog ? 'full' : undefined
  expect(rejectionOf(storageGrowth.backlog, lacking(storageGrowth.answer))).toBeUndefined()
  expect(rejectionOf(storageGrowth.backlog, lacking(storageGrowth.change))).toBe('full')
})
