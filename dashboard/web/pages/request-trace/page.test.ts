import { describe, expect, test } from 'vitest'
import type { PastView } from '../../../server/history/past.view.ts'
import { downtimeIn, leadershipIn } from './leadership.ts'
import { outcomeOf } from './outcome.ts'
import { inMs } from './times.ts'
import { remarksOf, titleOf } from './title.ts'
import { valueText } from './value-text.ts'
import { placeText } from './work.tsx'

describe('the title is the answer', () => {
  const about = { asked: 'Checkout of order 7', tookMs: 10.44 }
  test.each([
    [{ ending: 'committed', committedMs: 9.7 }, 'committed in 10.4 ms'],
    [{ ending: 'refused', because: 'out of stock' }, 'rejected after 10.4 ms: out of stock'],
    [{ ending: 'running', tookMs: 2_610 }, 'has been running for 2.61 s'],
    [{ ending: 'not carried out' }, 'not executed after 10.4 ms'],
    [{ ending: 'unknown' }, 'received no response in 10.4 ms'],
    [{ ending: 'unknown', committedMs: 9 }, 'committed, but the client received no response in 10.4 ms'],
  ] as const)('%j', (story, words) => {
    expect(titleOf({ ...about, ...story })).toBe(`Checkout of order 7 ${words}`)
  })

  test('a second line says what stood in the way', () => {
    expect(remarksOf({ attempts: 1, lockedMs: 0 })).toBe('first attempt, no conflict')
    expect(remarksOf({ attempts: 2, lockedMs: 40 })).toBe('second attempt, waited 40.0 ms for locks')
    const waited = '1.08 s without a leader of orders.0'
    expect(remarksOf({ attempts: 1, lockedMs: 0, waited })).toBe(`first attempt, ${waited}`)
  })
})

test('a refusal settles a transaction as well as a commit', () => {
  const phase = { group: 'orders.0', role: 'coordinates', name: 'refused', fromMs: 5, words: [] } as const
  expect(outcomeOf({ committedMs: 3, phases: [phase] })).toEqual({ word: 'committed', atMs: 3 })
  expect(outcomeOf({ phases: [phase] })).toEqual({ word: 'rejected', atMs: 5 })
  expect(outcomeOf({ phases: [{ ...phase, role: 'takes part' }] })).toBeUndefined()
})

test('no text crosses the upright, or the bar that it names', () => {
  const place = (x: number, end: number) => placeText({ x, end }, 100, 800, 400)
  expect(place(100, 200)).toEqual({ x: 207, anchor: 'start' })
  expect(place(200, 350)).toEqual({ x: 193, anchor: 'end' })
  expect(place(50, 350)).toEqual({ x: 407, anchor: 'start' })
  expect(place(450, 790)).toEqual({ x: 393, anchor: 'end' })
  expect(place(0, 790)).toBeUndefined()
})

describe('who led, and who was down', () => {
  const story = { beganAt: 1_000, endMs: 100 }
  const lane = { id: 'n1 a', node: 'n1', group: 'a', leads: true }
  const past = {
    leads: {
      one: { group: 'a', node: 'n1', fromMs: 0, toMs: 1_020 },
      next: { group: 'a', node: 'n2', fromMs: 1_060 },
    },
    downs: {
      killed: { node: 'n1', kind: 'killed', fromMs: 1_020, toMs: 1_050 },
      starting: { node: 'n1', kind: 'stopped', fromMs: 1_050 },
      earlier: { node: 'n2', kind: 'killed', fromMs: 100, toMs: 900 },
    },
  } as unknown as PastView

  test('is shown for the time of the story', () => {
    expect(leadershipIn(past, story, lane)).toMatchObject([{ fromMs: 0, toMs: 20 }])
    expect(leadershipIn(past, story, { ...lane, node: 'n2' })).toMatchObject([{ fromMs: 60 }])
    expect(downtimeIn(past, story)).toEqual([{ node: 'n1', fromMs: 20, toMs: Number.POSITIVE_INFINITY }])
  })

  test('without a tape, the trace says who led', () => {
    expect(leadershipIn(undefined, story, lane)).toHaveLength(1)
    expect(leadershipIn(undefined, story, { ...lane, leads: false })).toEqual([])
  })
})

test('values and times are short', () => {
  expect([null, undefined, true, 1_000, 'hello', { a: 'b'.repeat(200) }].map(valueText)).toEqual([
    ...['none', 'too long to record', 'yes', '1,000', 'hello', `{"a":"${'b'.repeat(113)}…`],
  ])
  expect([0, 10.44, 99.96, 184.3, 2_610].map(inMs)).toEqual(['0.0', '10.4', '100', '184', '2.61 s'])
})
