import { settleKeyspaces } from '@synod/cluster/config/keyspaces.ts'
import { clusterSchema } from '@synod/cluster/config/schema.ts'
import { expect, test } from 'vitest'
import { combinationsFor, keyspacesFor } from './combinations.ts'
import type { Measured, Tried } from './measure.ts'
import { percent, recommend } from './recommend.ts'

test('strict combinations have no more votes than they need, and cover all writes from a majority on', () => {
  const strict = (nodes: number) =>
    combinationsFor(nodes).flatMap(({ kind, name }) => (kind === 'strict' ? [name] : []))
  expect(strict(3)).toEqual(['read 2, write 2', 'read 1, write 3'])
  expect(strict(5)).toEqual(['read 3, write 3', 'read 2, write 4', 'read 1, write 5'])
})

test.each([3, 5])('a cluster of %i nodes accepts all its keyspaces', nodes => {
  const input = clusterSchema.parse({ nodes, shop: false, keyspaces: keyspacesFor(nodes) })
  const refused: unknown[] = []
  const settled = settleKeyspaces(input, nodes, (...problem) => {
    if (problem[2] !== undefined) refused.push(problem)
  })
  expect(refused).toEqual([])
  expect(Object.keys(settled).sort()).toEqual(
    combinationsFor(nodes)
      .map(one => one.keyspace)
      .sort(),
  )
})

const answers = (answered: number, p50Ms: number) => ({ asked: 100, answered, p50Ms, p99Ms: p50Ms })
const all = (readMs: number, writeMs: number): Measured => ({
  reads: answers(100, readMs),
  writes: answers(100, writeMs),
  missed: 0,
  missedMs: 0,
})
function tried(name: string, kind: Tried['kind'], healthy: Measured, dead = healthy): Tried {
  return { name, kind, keyspace: name, results: { healthy, slow: healthy, dead } }
}
const middle = tried('read 2, write 2', 'strict', all(2, 4))
const stopped = { ...all(1, 0), writes: answers(0, 0) }
const readOne = tried('read 1, write 3', 'strict', all(1, 5), stopped)

test('of the combinations that survive a dead node, the fastest for the workload is recommended', () => {
  const slower = tried('read 3, write 3', 'strict', all(3, 3))
  expect(recommend([readOne, slower, middle], 0.9)).toEqual({
    name: 'read 2, write 2',
    keyspace: 'read 2, write 2',
    why: 'read 2, write 2: no stale reads, and one failed node does not affect availability',
  })
  expect(recommend([slower, middle], 0.1).name).toBe('read 3, write 3')
})

test('the requests that a dead node costs are named', () => {
  expect(recommend([readOne], 0.9).why).toBe(
    'read 1, write 3: no stale reads, and with one failed node 0 % of the writes complete',
  )
})

test('a faster one with old values is an alternative, with its price', () => {
  const weak = tried('read 1, write 1', 'weak', { ...all(1, 1), missed: 3, missedMs: 7.2 })
  expect(recommend([middle, weak], 0.5).instead).toBe(
    'If stale reads are acceptable: read 1, write 1 takes 1.0 ms instead of 3.0; 3 % of the reads were stale, by at most 8 ms.',
  )
  expect(recommend([middle, tried('slow', 'weak', all(9, 9))], 0.5)).not.toHaveProperty('instead')
})

test('a share that is nearly all is never shown as all', () => {
  expect([1, 0.9999, 0.5, 0.002, 0].map(percent)).toEqual(['100 %', '99.9 %', '50 %', '0.2 %', '0 %'])
})
