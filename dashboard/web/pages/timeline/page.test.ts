import type { SliceMessage } from '@synod/cluster/recording'
import { describe, expect, test } from 'vitest'
import type { PastView } from '../../../server/history/past.view.ts'
import { placeLanes } from '../../marks/lanes.ts'
import { offsetLabels } from './axis.tsx'
import { sidesOf } from './cursors.tsx'
import { outlineIn, scaleFor } from './drawing.ts'
import { landmarksIn, takeOverIn, takeOversIn, takeOverText } from './landmarks.ts'
import { idleRange, maxRangeMs, rangeOf, sliceQueryFor, zoomedRange } from './range.ts'
import { arrowAt, defaultLanes, laneMarksOf, sceneOf } from './scene.ts'

const message = (type: string, from: string, to: string, sentMs: number, arrivedMs: number): SliceMessage => {
  return { kind: 'replication', type, from, to, sentMs, arrivedMs }
}

/** Nothing happened in it. */
const quiet = {
  messages: [],
  fsyncs: [],
  choices: [],
  quorums: [],
  recorded: [],
  oneIn: 1,
  leftOut: 0,
  unsent: 0,
  errorMs: 0,
}

describe('the range', () => {
  test('is around a moment, or in the last seconds of a live page, which stands still for a while', () => {
    expect(rangeOf({ at: 1_000 }, 9_000)).toEqual({ fromMs: 940, toMs: 1_060 })
    const [one, next] = [16_100, 23_900].map(now => rangeOf({}, now))
    expect(one).toEqual(next)
    expect(one?.toMs).toBeLessThan(16_100)
  })

  test('of a live page without requests is around the last ones', () => {
    const served = (requests: number[], checkouts: number[] = []) => {
      const chunk = { requests, checkouts } as unknown as PastView['chunks'][string]
      return { stepMs: 1_000, chunkSteps: 5, chunks: { 2: chunk } }
    }
    const now = { fromMs: 14_100, toMs: 14_500 }
    expect(idleRange(served([0, 7, 0, 0, 3]), now)).toBeUndefined()
    expect(idleRange(served([0, 7, 0, 0, 0]), now)).toEqual({ fromMs: 10_000, toMs: 12_000 })
    // Proofs read the data of a quiet cluster, which is little to see.
    expect(idleRange(served([0, 7, 0, 2, 0], [0, 1, 0, 0, 0]), now)?.toMs).toBe(12_000)
    expect(idleRange(served([0, 0, 0, 0, 0]), now)).toEqual(now)
  })

  test('zooms at the pointer, and never shows more than can be read', () => {
    const range = { fromMs: 1_000, toMs: 1_100 }
    expect(zoomedRange(range, 1_025, 0.5)).toEqual({ fromMs: 1_012.5, toMs: 1_062.5 })
    const widest = zoomedRange(range, 1_050, 1e9)
    expect(widest.toMs - widest.fromMs).toBe(maxRangeMs)
    const asked = sliceQueryFor(widest)
    expect(asked?.from).toBeLessThanOrEqual(widest.fromMs)
    expect(asked?.to).toBeGreaterThanOrEqual(widest.toMs)
    expect(sliceQueryFor({ fromMs: 0, toMs: maxRangeMs + 1 })).toBeUndefined()
  })
})

test('of many groups, only those that did something have a lane', () => {
  const groups = Array.from({ length: 9 }, (_, place) => `kv.${place}`)
  const messages = [message('accept', 'n1/proposer/kv.7', 'n2/acceptor/kv.7', 0, 10)]
  const fsyncs = [{ node: 'n2', group: 'kv.3', fromMs: 2, toMs: 3, count: 1 }]
  const closeup = { ...quiet, messages, fsyncs }
  expect(defaultLanes(closeup, groups)).toEqual(['kv.3', 'kv.7'])
  expect(defaultLanes(closeup, groups.slice(0, 4))).toHaveLength(4)
})

test('messages go from lane to lane; the nearest one is under the pointer', () => {
  const placed = placeLanes(['n1', 'n2'].map(node => ({ id: `${node} kv.0`, node })))
  const messages = [
    message('accept', 'n1/proposer/kv.0', 'n2/acceptor/kv.0', 0, 10),
    message('submit', 'n1/session/main', 'n2/learner/kv.0', 50, 60),
  ]
  const closeup = { ...quiet, messages }
  const { arrows } = sceneOf(laneMarksOf(closeup, placed), atMs => 10 * atMs, { fromMs: 0, toMs: 60 })
  // A session without a lane of its own is not drawn.
  expect(arrows).toHaveLength(1)
  const [accept] = arrows
  expect(accept).toMatchObject({ group: 'kv.0', from: { x: 0 }, to: { x: 100 } })
  const middle = { x: 52, y: ((accept?.from.y ?? 0) + (accept?.to.y ?? 0)) / 2 }
  expect(arrowAt(arrows, middle)).toBe(accept)
  expect(arrowAt(arrows, { x: 300, y: middle.y })).toBeUndefined()
})

test('a quiet range is not folded away, although something was read beside it', () => {
  const messages = [message('accept', 'n1/proposer/kv.0', 'n2/acceptor/kv.0', 130, 140)]
  const closeup = { messages, fsyncs: [], choices: [], quorums: [] }
  const { scale, xOf } = scaleFor(outlineIn(closeup), [], { fromMs: 0, toMs: 120 }, 0, 1_200)
  expect(scale.folds).toEqual([])
  expect(xOf(60)).toBeCloseTo(600)
})

describe('take-overs', () => {
  const lead = (group: string, node: string, fromMs: number, toMs?: number) => {
    return { group, node, fromMs, ...(toMs !== undefined && { toMs }) }
  }
  const leads = {
    a: lead('orders.0', 'n1', 0, 5_000),
    b: lead('directory', 'n1', 0, 5_000),
    c: lead('orders.0', 'n3', 7_000),
    d: lead('directory', 'n3', 7_100),
  }
  const groups = { 'orders.0': { place: 0, members: [] }, directory: { place: 1, members: [] } }

  test('of several groups at once are one', () => {
    const found = takeOversIn({ leads, groups })
    expect(found.map(takeOverText)).toEqual(['n3 takes over orders.0 and directory from n1'])
    expect(found[0]).toMatchObject({ fromMs: 5_000, toMs: 7_100 })
  })

  test('after a death come first, also if another lead has moved since', () => {
    const all = takeOversIn({
      groups,
      leads: {
        a: { ...leads.a, end: 'died' },
        b: lead('directory', 'n2', 0, 7_050),
        c: leads.c,
        d: leads.d,
      },
    })
    expect(takeOverIn(all, 4_000, 8_000)).toMatchObject({ from: 'n1', groups: ['orders.0'] })
    expect(takeOverIn(all, 7_010, 8_000)).toMatchObject({ from: 'n2', groups: ['directory'] })
    expect(takeOverIn(all, 7_200, 8_000)).toBeUndefined()
  })

  test('begin when the next leader asks for votes', () => {
    const event = { atMs: 7_000, mark: 'leads', leader: 'n3', text: 'n3 leads orders.0', why: 'n1 had ended' }
    const past = { events: { e: event } } as unknown as PastView
    const votes = [6_900, 6_950].map(sentMs =>
      message('preVote', 'n3/proposer/orders.0', 'n2/acceptor/orders.0', sentMs, 7_000),
    )
    const moments = landmarksIn(past, { messages: votes }, { fromMs: 6_000, toMs: 8_000 })
    expect(moments.map(({ atMs, text }) => [atMs, text])).toEqual([
      [6_900, 'n3 starts an election'],
      [7_000, 'n3 leads orders.0'],
    ])
  })
})

test('names of moments stand beside their uprights, and neither names nor uprights cross them', () => {
  const names = [10, 60, 62, 190].map(x => ({ x, wide: 40 }))
  expect(sidesOf(names, 200)).toEqual(['right', undefined, 'right', 'left'])
  expect(
    sidesOf(
      [
        { x: 100, wide: 40 },
        { x: 103, wide: 40 },
      ],
      200,
    ),
  ).toEqual(['left', 'right'])
})

test('the labels of the axis have enough digits to differ', () => {
  expect(offsetLabels([-2000, 2000])).toEqual(['−2 s', '+2 s'])
  expect(offsetLabels([1170.2, 1170.4])).toEqual(['+1,170.2 ms', '+1,170.4 ms'])
})
