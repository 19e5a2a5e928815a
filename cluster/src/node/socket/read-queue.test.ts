import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { ByteBudget } from '../backpressure/byte-budget.ts'
import type { OpenRequest } from '../gateway/request-recorder.ts'
import { type Read, ReadQueue } from './read-queue.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

/** 40 reads of 16 keys each. */
function burst() {
  const started: Read[] = []
  const queue = new ReadQueue({
    room: new ByteBudget(16 << 20),
    ask: read => started.push(read),
    overdue: () => expect.unreachable(),
    buffered: () => 0,
    hasSlowStart: true,
  })
  const keys = Array(16).fill({ keyspace: 'app', key: 'a' })
  for (let number = 0; number < 40; number++)
    queue.add(number, { type: 'read', keys, deadlineMs: 60_000 }, {} as OpenRequest)
  return { queue, started, first: started[0] as Read }
}

test('a burst advances with each small response, and past reads that are blocked', () => {
  const { queue, started, first } = burst()
  expect(started).toHaveLength(4)
  queue.admits(first, 100)
  expect(started).toHaveLength(8)
  vi.runAllTimers()
  expect(started).toHaveLength(40)
})

test.for([
  [3 << 20, 3 << 20],
  [0, 4 << 20],
] as const)('a burst stops after a response of %i bytes that read %i', ([bytes, readBytes]) => {
  const { queue, started, first } = burst()
  queue.admits(first, bytes, readBytes)
  vi.runAllTimers()
  expect(started).toHaveLength(5)
})
