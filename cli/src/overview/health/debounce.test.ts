import { expect, test } from 'vitest'
import { down, leaderless, overviewWith } from '../overview.fixture.ts'
import type { HealthStatus } from '../overview.ts'
import { type DebouncedStatus, debounceStatus } from './debounce.ts'
import { healthStatusOf } from './status.ts'

const fine = healthStatusOf(overviewWith(3))
const oneDown = healthStatusOf(overviewWith(3, down('n1')))
const otherDown = { ...oneDown, headline: 'n2 is isolated.' }
const noLeader = healthStatusOf(overviewWith(3, leaderless('kv.0', 0)))

/** The headlines that a watcher sees, one for each moment. */
function seen(...moments: readonly (readonly [atMs: number, newest: HealthStatus])[]): string[] {
  let state: DebouncedStatus | undefined
  return moments.map(([atMs, newest]) => {
    state = debounceStatus(state, newest, atMs)
    return state.shown.headline
  })
}

test('a headline gets worse at once, but changes at most once a second', () => {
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

test('a headline gets milder only after two seconds without the worse trouble', () => {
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

test('the text below the headline is the newest that belongs to it', () => {
  const first = debounceStatus(undefined, oneDown, 0)
  expect(debounceStatus(first, { ...oneDown, reason: 'n1 is paused.' }, 10).shown.reason).toBe(
    'n1 is paused.',
  )
  expect(debounceStatus(first, fine, 10).shown).toEqual(oneDown)
})
