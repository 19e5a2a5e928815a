import { slowAboveMs } from '@synod/cluster/node/status/health-rules.ts'
import type { SecondStats } from '@synod/cluster/node/status/second-stats.ts'
import { slowerBy } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { overviewOf } from '../assemble.ts'
import { nodeNow, pollOf } from '../node-status.fixture.ts'
import { down, node, overviewWith } from '../overview.fixture.ts'
import type { HealthStatus } from '../overview.ts'
import { healthStatusOf } from './status.ts'

const normal = { waitMs: 0.1, commits: { medianMs: 2 }, diskMs: 0, loopMs: 0 }
const stalled = { ...normal, diskMs: 7_300, commitAgeMs: 7_300 }

/** The figures of n1, which leads, and of the following nodes. */
function verdictWith(...figures: readonly SecondStats[string][]): HealthStatus {
  const nodes = figures.map((own, index) => {
    const id = `n${index + 1}`
    const now = nodeNow(id, { now: { slowForMs: 3_000, second: { node: own } } })
    const members = figures.map((_, other) => `n${other + 1}`)
    return [id, { ...now, groups: now.groups.map(group => ({ ...group, members })) }] as const
  })
  return overviewOf(pollOf(Object.fromEntries(nodes))).verdict
}

test.for([
  [{ diskMs: 203 }, 'disk', 'Its commits take 203 ms, compared with 2 ms on the fastest node.'],
  [{ loopMs: 1_840 }, 'event loop', 'Its event loop was recently blocked for 1.8 s.'],
  [{ waitMs: 74.2 }, 'event loop', 'Its queueing delay is 74 ms, compared with 0.1 ms on the fastest node.'],
] as const)('the verdict names the node and the cause of %o', ([delays, cause, reason]) => {
  const slow = { ...normal, ...delays }
  expect(verdictWith(slow, normal, normal)).toMatchObject({ headline: `n1 has a slow ${cause}.`, reason })
  expect(verdictWith(normal, slow, normal)).toMatchObject({
    headline: `n2 has a slow ${cause}.`,
    reason: `${reason} Other nodes lead all groups.`,
  })
  expect(verdictWith(slow, slow, slow).headline).toBe('Healthy.')
})

test('a node is slow from the delay at which it would hand over', () => {
  for (const delay of ['diskMs', 'loopMs'] as const) {
    expect(slowerBy({ ...normal, [delay]: slowAboveMs[delay] })).toBeUndefined()
    expect(slowerBy({ ...normal, [delay]: slowAboveMs[delay] + 1 })).toBeDefined()
  }
})

test('a node without a disk delay is compared by its commits', () => {
  const slow = { ...normal, diskMs: 200 }
  const equallySlow = { ...normal, commits: { medianMs: 200 } }
  expect(verdictWith(slow, equallySlow, equallySlow).headline).toBe('Healthy.')
})

test('a slow node is also named below a worse headline', () => {
  const slow = node('n2', { slowSinceMs: 0, slowCause: 'disk' })
  expect(healthStatusOf(overviewWith(3, slow, down('n1')))).toMatchObject({
    trouble: 'down',
    also: ['n2 has a slow disk.'],
  })
})

test('a commit that does not end is reported on a single node, and on all nodes at once', () => {
  const verdict = {
    headline: 'n1 has a slow disk.',
    reason: 'Its current commit has been running for 7.3 s.',
  }
  expect(verdictWith(stalled)).toMatchObject(verdict)
  expect(verdictWith(stalled, stalled, stalled)).toMatchObject({
    ...verdict,
    also: ['n2 has a slow disk.', 'n3 has a slow disk.'],
  })
})
