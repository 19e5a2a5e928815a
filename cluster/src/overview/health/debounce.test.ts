import { expect, test } from 'vitest'
import { down, leaderless, overviewWith } from '../overview.fixture.ts'
import type { Verdict } from '../overview.ts'
import { type Steady, steady } from './debounce.ts'
import { verdictOf } from './status.ts'

const fine = verdictOf(overviewWith(3))
const oneDown = verdictOf(overviewWith(3, down('n1')))
const otherDown = { ...oneDown, headline: 'n2 is isolated.' }
const noLeader = verdictOf(overviewWith(3, leaderless('kv.0', 0)))

/** The headlines that a watcher sees, one for each moment. */
function seen(...moments: readonly (readonly [atMs: number, newest: Verdict])[]): string[] {
  let state: Steady | undefined
  return moments.map(([atMs, newest]) => {
    state = steady(state, newest, atMs)
    return state.shown.headline
  })
}

test('[OV9] a headline gets worse at once, but changes at most once a second', () => {
  expect(seen([0, fine], [1_000, oneDown], [1_500, noLeader], [2_000, noLeader])).toEqual([
    fine.headline,
    oneDown.headline,
    oneDown.headline,
    noLeader.headline,
  ])
  expect(seen([0, oneDown], [900, otherDown], [1_000, otherDown])).toEqual([
    oneDown.headline,
    oneDown.headline,
    otherDown.headline,
  ])
})

test('[OV9] a headline gets milder only after two seconds without the worse trouble', () => {
  expect(
    seen(
      [0, noLeader],
      [5_000, noLeader],
      [5_100, fine],
      [6_900, fine],
      [6_950, noLeader],
      [8_900, fine],
      [9_000, oneDown],
    ),
  ).toEqual([...Array(6).fill(noLeader.headline), oneDown.headline])
})

test('[OV9] the text below the headline is the newest that belongs to it', () => {
  const first = steady(undefined, oneDown, 0)
  expect(steady(first, { ...oneDown, reason: 'n1 is paused.' }, 10).shown.reason).toBe('n1 is paused.')
  expect(steady(first, fine, 10).shown).toEqual(oneDown)
})
