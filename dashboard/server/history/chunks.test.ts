import { EventLogCache, type EventLogNote } from '@synod/cluster/recording'
import { expect, test } from 'vitest'
import { Chunks, chunkSteps, stepFor } from './chunks.ts'

const line = (node: string, second: number, ok: number, p99Ms: number): EventLogNote => ({
  id: `${node} ${second}`,
  node,
  process: node,
  atMs: second * 1_000 + 500,
  actor: '',
  name: 'second',
  attributes: { requests: { 'POST /orders/checkout': { ok, p99Ms } } },
})

test('nodes are added up, longer steps are thinned, and gaps stay', () => {
  const memory = new EventLogCache()
  const chunks = new Chunks(memory.seconds)
  const tell = (notes: readonly EventLogNote[]) => {
    memory.take(notes)
    chunks.invalidate(notes)
  }
  tell([0, 1, 2, 5, 6].flatMap(second => [line('n1', second, 2, 10), line('n2', second, 4, second)]))
  const [fine] = Object.values(chunks.between(0, 7_000, 1_000))
  expect(fine?.checkouts.slice(0, 8)).toEqual([6, 6, 6, -1, -1, 6, 6, -1])
  expect(fine?.load.n2?.slice(0, 4)).toEqual([4, 4, 4, -1])
  const [coarse] = Object.values(chunks.between(0, 7_000, 2_000))
  expect(coarse?.p99Ms.slice(0, 5)).toEqual([10, 10, 10, 10, -1])
  // The second 7 counts when both have told it.
  tell([line('n1', 7, 2, 10)])
  expect(Object.values(chunks.between(0, 7_000, 1_000))[0]?.checkouts.slice(6, 9)).toEqual([6, -1, -1])
  tell([line('n2', 7, 2, 10)])
  expect(Object.values(chunks.between(0, 7_000, 1_000))[0]?.checkouts.slice(6, 9)).toEqual([6, 4, -1])
})

test('a chunk that did not change stays the same object, so nobody gets it again', () => {
  const memory = new EventLogCache()
  const chunks = new Chunks(memory.seconds)
  const toMs = 2 * chunkSteps * 1_000
  const before = chunks.between(0, toMs, 1_000)
  const news = [line('n1', chunkSteps + 9, 1, 1)]
  memory.take(news)
  chunks.invalidate(news)
  const after = chunks.between(0, toMs, 1_000)
  expect(after[0]).toBe(before[0])
  expect(after[1]).not.toBe(before[1])
})

test('a picture has about a step for each pixel, whatever its range', () => {
  expect([10_000, 300_000, 3_600_000, 86_400_000].map(stepFor)).toEqual([1_000, 1_000, 5_000, 120_000])
})
