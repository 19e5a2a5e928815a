import { describe, expect, test } from 'vitest'
import { historyQueryFor } from './asked.ts'
import { stepOf, ticksBetween, xOf, zoomed } from './axis.ts'
import { coverageOf, curveOf, type FigurePoint, lagOf, valueAt } from './figures.ts'
import { layoutOf } from './layout.ts'
import { groupsInTimeline, type Lead, movesOf } from './leads.ts'
import { inside, without } from './spans.ts'

const span = (fromMs: number, toMs: number) => ({ fromMs, toMs })
const pointsFrom = (values: readonly number[]): FigurePoint[] =>
  values.map((value, second) => ({ atMs: second * 1_000, value }))

describe('places', () => {
  const groups = ['orders.0', 'stock.0', 'kv.0', 'directory']

  test('three nodes make a score of 118 pixels, or of 308 with its figures', () => {
    expect(layoutOf(['n1', 'n2', 'n3'], groups, false, 3).height).toBe(118)
    expect(layoutOf(['n1', 'n2', 'n3'], groups, true, 3).height).toBe(308)
    expect(layoutOf(['n1', 'n2', 'n3', 'n4', 'n5'], groups, true, 3).height).toBeLessThanOrEqual(308)
  })

  test.each([1, 4, 8])(
    'the lines of %i groups stay within the lane of their node, apart from each other',
    count => {
      const names = Array.from({ length: count }, (_, group) => `g${group}`)
      for (const isTall of [true, false]) {
        const { lanes, lead } = layoutOf(['n1', 'n2'], names, isTall, 0)
        for (const { y, height, lines } of Object.values(lanes)) {
          const all = Object.values(lines)
          expect(Math.min(...all) - lead / 2).toBeGreaterThanOrEqual(y)
          expect(Math.max(...all) + lead / 2).toBeLessThanOrEqual(y + height)
          expect(new Set(all).size).toBe(count)
        }
      }
    },
  )
})

test('of many groups, those whose lead moved last have a line, in the order of their creation', () => {
  const names = Array.from({ length: 9 }, (_, place) => `g${place}`)
  const groups = Object.fromEntries(names.map((name, place) => [name, { place, members: ['n1'] }]))
  const lead = (group: string, toMs?: number): Lead => ({
    group,
    node: 'n1',
    fromMs: 0,
    ...(toMs !== undefined && { toMs, end: 'died' }),
  })
  const leads = { moved: lead('g7', 50), before: lead('g8', 20) }
  expect(groupsInTimeline({ groups, leads })).toEqual(['g0', 'g1', 'g2', 'g3', 'g7', 'g8'])
})

describe('the axis', () => {
  test('pixel 0 is the right edge', () => {
    const axis = { rightMs: 10_000, windowMs: 5_000, width: 1_000 }
    expect([5_000, 10_000, 11_000].map(atMs => xOf(axis, atMs))).toEqual([-1_000, 0, 200])
  })

  test('names round times of the reader, with room between them', () => {
    expect(stepOf({ windowMs: 300_000, width: 1_056 })).toBe(60_000)
    expect(stepOf({ windowMs: 10, width: 1_056 })).toBe(2)
    const hour = 3_600_000
    const [first] = ticksBetween(0, 6 * hour, 6 * hour, 2 * hour)
    expect(first).toBe(4 * hour)
  })

  test('zooming leaves the moment under the pointer where it is', () => {
    const next = zoomed(span(1_000, 2_000), 1_250, 500)
    expect(next).toEqual(span(1_125, 1_625))
  })

  test.each([
    [300_000, 7_654_321_000],
    [86_400_000, 7_654_321_000],
    [10_000, 7_654_321_000],
  ])('what is asked for covers a window of %i ms', (windowMs, toMs) => {
    const { from = 0, to = 0 } = historyQueryFor(windowMs, toMs)
    expect(from).toBeLessThanOrEqual(toMs - windowMs)
    expect(to).toBeGreaterThanOrEqual(toMs)
    expect(historyQueryFor(windowMs).win).toBeGreaterThan(windowMs)
  })
})

describe('gaps', () => {
  test('are taken out of a line, and drawn as such', () => {
    const holes = [span(2, 3), span(5, 9)]
    expect(without(span(0, 7), holes)).toEqual([span(0, 2), span(3, 5)])
    expect(inside(span(0, 7), holes)).toEqual([span(2, 3), span(5, 7)])
  })

  test('end a curve, which begins again after them', () => {
    const scale = { xOf: (atMs: number) => atMs / 100, yOf: (value: number) => 10 - value }
    const { line, area } = curveOf(pointsFrom([1, 2, -1, 3]), 1_000, 60_000, scale)
    expect(line.match(/M/g)).toHaveLength(2)
    expect(area.match(/Z/g)).toHaveLength(2)
  })

  test('a node is heard from its first line on; news may be late by seconds', () => {
    const points = pointsFrom([-1, 4, 4, -1, -1, 4])
    expect(coverageOf(points, 1_000, 8_000, 9_000)).toEqual({
      span: span(1_000, 9_000),
      gaps: [span(3_000, 5_000)],
    })
    expect(coverageOf(points, 1_000, 20_000, 30_000).gaps).toContainEqual(span(6_000, 30_000))
    expect(valueAt(points, 1_000, 7_900)).toBe(4)
    expect(valueAt(points, 1_000, 20_000)).toBeUndefined()
    const past = { chunks: { 0: { requests: [4, 4, 4, -1] } }, chunkSteps: 32, stepMs: 1_000 } as never
    expect([lagOf(past, 5_000), lagOf(past, 17_000)]).toEqual([0, 14_000])
  })
})

test('a lead jumps to the next node, and a group without a lead before has nowhere to jump from', () => {
  const lead = (group: string, node: string, fromMs: number, toMs?: number): Lead => {
    return { group, node, fromMs, ...(toMs !== undefined && { toMs }) }
  }
  const moves = movesOf([lead('a', 'n1', 0, 5), lead('b', 'n2', 1), lead('a', 'n3', 8)])
  expect(moves).toEqual([{ group: 'a', from: { node: 'n1', atMs: 5 }, to: { node: 'n3', atMs: 8 } }])
})
