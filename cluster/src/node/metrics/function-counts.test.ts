import fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  bucketOf,
  type FunctionCounts,
  FunctionTable,
  noCounts,
  percentile,
  reportedCounts,
} from './function-counts.ts'
import { FunctionWindows } from './function-windows.ts'

function call(name: string, ms = 1, more: Partial<FunctionCounts> = {}): FunctionCounts {
  return {
    ...noCounts({ kind: 'query', name }),
    calls: 1,
    totalMs: ms,
    durations: { [bucketOf(ms)]: 1 },
    ...more,
  }
}

test('[FC5] the percentiles of merged tables are within 10 % of the exact ones', () => {
  const durations = fc.array(fc.double({ min: 0.002, max: 1e10, noNaN: true }), {
    minLength: 1,
    maxLength: 200,
  })
  fc.assert(
    fc.property(
      fc.array(durations, { minLength: 1, maxLength: 4 }),
      fc.constantFrom(0.5, 0.99),
      (processes, share) => {
        const total = new FunctionTable()
        for (const own of processes) {
          const { rows } = new FunctionTable().add(own.map(ms => call('a', ms)))
          total.add(reportedCounts.parse(JSON.parse(JSON.stringify(rows))))
        }
        const all = processes.flat().sort((a, b) => a - b)
        const exact = all[Math.ceil(share * all.length) - 1] as number
        expect(Math.abs(Number(percentile(total.rows[0] as FunctionCounts, share)) / exact - 1)).toBeLessThan(
          0.1,
        )
      },
    ),
    { seed: 1 },
  )
})

test('[FC5] further and longer names share one row, and a full table is a valid report', () => {
  const lastError = { name: 'é'.repeat(500), message: '🙂'.repeat(500) }
  const table = new FunctionTable().add([call('é'.repeat(151)), call('(other)')])
  const { rows } = table.add(Array.from({ length: 600 }, (_, at) => call(`f${at}`, 1, { lastError })))
  expect(rows).toHaveLength(501)
  expect(rows.at(-1)).toMatchObject({ kind: 'other', name: '(other)', calls: 102 })
  expect(rows[0]?.lastError).toEqual({ name: `${'é'.repeat(48)}…`, message: `${'🙂'.repeat(74)}…` })
  expect(reportedCounts.parse(rows)).toEqual(rows)
})

test.each([
  ['too many rows', Array.from({ length: 502 }, () => call('a'))],
  ['a long name', [call('a'.repeat(301))]],
  ['a negative count', [call('a', 1, { calls: -1 })]],
  ['an unknown bucket', [call('a', 1, { durations: { 192: 1 } })]],
])('[FC5] a report with %s is invalid', (_, rows) => {
  expect(reportedCounts.safeParse(rows).success).toBe(false)
})

test('[FC7] a window has exactly the calls of the period that it reports', () => {
  const gaps = fc.array(fc.oneof(fc.nat(20_000), fc.nat(2_000_000)), { maxLength: 60 })
  fc.assert(
    fc.property(gaps, fc.constantFrom(60_000, 600_000, 3_600_000), (gapsMs, windowMs) => {
      let nowMs = 777
      const windows = new FunctionWindows({
        monotonicMs: () => nowMs,
        wallMs: () => nowMs,
        visible: text => text,
      })
      const times: number[] = []
      for (const gapMs of gapsMs) {
        windows.add([call('a')])
        times.push(nowMs)
        nowMs += gapMs
        const { coveredMs, functions } = windows.report(windowMs)
        expect(coveredMs).toBeGreaterThanOrEqual(Math.min(windowMs, nowMs - 777))
        expect(coveredMs).toBeLessThan((windowMs * 7) / 6)
        expect(functions[0]?.calls ?? 0).toBe(times.filter(atMs => atMs >= nowMs - coveredMs).length)
      }
    }),
    { seed: 1 },
  )
})
