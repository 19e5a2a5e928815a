import { describe, expect, test } from 'vitest'
import { Retention } from './retention.ts'

const fine = { status: 200, outcome: 'ok', isSampled: false }
const lasting = (tookMs: number, beganMs = 1_000_000) => ({ ...fine, beganMs, endedMs: beganMs + tookMs })

/** A retention that has kept all the ordinary requests that it may keep in this period. */
function busy(): Retention {
  const retention = new Retention()
  for (let request = 0; request < 1_000; request++) retention.keeps(lasting(2))
  return retention
}

describe('a request is kept', () => {
  test.each([
    ['if it failed', 'failed', { ...lasting(2), status: 503 }],
    ['if it was slow', 'failed', lasting(500)],
    ['if it was refused after it had waited', 'failed', { ...lasting(50), status: 409 }],
    ['if its caller asked for it', 'asked', { ...lasting(2), isSampled: true }],
  ])('%s', (_, kind, request) => {
    expect(busy().keeps(request)).toBe(kind)
    expect(busy().keeps(lasting(2))).toBeUndefined()
  })

  test('for comparison, 20 times in two seconds', () => {
    const retention = new Retention()
    const kept = Array.from({ length: 100 }, () => retention.keeps(lasting(2)))
    expect(kept.filter(Boolean)).toHaveLength(20)
    expect(retention.keeps(lasting(2, 1_002_000))).toBe('other')
  })

  test('for comparison, by each of three nodes 7 times in two seconds', () => {
    const retention = new Retention()
    retention.nodes = 3
    const kept = Array.from({ length: 100 }, () => retention.keeps(lasting(2)))
    expect(kept.filter(Boolean)).toHaveLength(7)
  })

  test('for comparison, less often after a scan of many records in a busy cluster', () => {
    const retention = new Retention()
    /** Whether the first of many requests in the period is kept. */
    const first = (atMs: number, many = 200) =>
      Array.from({ length: many }, () => retention.keeps(lasting(2, atMs)))[0]
    first(1_000_000)
    retention.scanned(25_000, 1_002_000)
    expect([1_002_000, 1_004_000, 1_006_000, 1_008_000].map(at => first(at))).toEqual([
      ...[undefined, undefined, undefined],
      'other',
    ])
    retention.scanned(10_000_000, 1_010_000)
    expect(retention.keeps(lasting(500, 1_010_000))).toBe('failed')
    expect(first(1_012_000, 20)).toBe('other')
  })

  test('for comparison, more often while a fault is felt', () => {
    const retention = new Retention()
    retention.troubled(999_000)
    const kept = Array.from({ length: 200 }, () => retention.keeps(lasting(2)))
    expect(kept.filter(Boolean)).toHaveLength(160)
  })

  test('400 times in two seconds if it failed, which takes no place from others', () => {
    const retention = new Retention()
    const kept = Array.from({ length: 500 }, () => retention.keeps({ ...lasting(2), status: 500 }))
    expect([kept.filter(Boolean).length, retention.dropped]).toEqual([400, 100])
    expect(retention.keeps({ ...lasting(2), isSampled: true })).toBe('asked')
    expect(retention.keeps(lasting(2))).toBe('other')
  })
})
