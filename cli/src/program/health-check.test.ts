import { expect, test } from 'vitest'
import { healthStatusOf } from '../overview/health/status.ts'
import { down, node, overviewWith } from '../overview/overview.fixture.ts'
import { checkCode, healthOf } from './health-check.ts'

const failing = { atMs: 1, problem: 'the disk is full' }

test.for([
  [0, [], undefined],
  [0, [], { atMs: 1 }],
  [5, [], {}],
  [5, [], failing],
  [4, ['n1'], failing],
  [3, ['n1', 'n2'], failing],
  [1, ['n1', 'n2', 'n3'], undefined],
] as const)('[BU26] exit code %i with %j down and backup %j', ([code, nodes, backup]) => {
  const overview = { ...overviewWith(3, ...nodes.map(id => down(id))), ...(backup && { backup }) }
  expect(checkCode[healthOf({ ...overview, verdict: healthStatusOf(overview) }, 3 - nodes.length)]).toBe(code)
})

test.for([{ slowSinceMs: 0 }, { behindSinceMs: 0 }, { clients: { late: 1 } }])(
  '[BU26] a node with %j hides neither failing nor missing backups',
  slow => {
    for (const backup of [failing, {}]) {
      const overview = { ...overviewWith(3, node('n1', slow)), backup }
      expect(healthOf({ ...overview, verdict: healthStatusOf(overview) }, 3)).toBe('backups')
    }
  },
)
