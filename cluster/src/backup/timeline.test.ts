import { expect, test } from 'vitest'
import type { Begin } from './format.ts'
import type { GroupStates } from './group-states.ts'
import { highestVersion, newTimeline, versionFloor } from './timeline.ts'

test('[BU30, BU34] two restores with a clock that is behind get different timelines and versions', () => {
  const begin = { id: 'point', madeMs: 7, timeline: { id: 'parent' } } as Begin
  const version = Date.UTC(2030, 0) * 1_000
  const copies = { groups: new Map(), keys: new Map([['presence', [{ version }]]]) } as unknown as GroupStates
  const timelines = [newTimeline(begin, 0), newTimeline(begin, 0)]
  expect(timelines[0]).toMatchObject({ parent: 'parent', forkedAtMs: 7, restorePoint: 'point' })
  const floors = timelines.map(timeline => versionFloor(highestVersion(copies), timeline))
  expect(Math.min(...floors)).toBeGreaterThan(version)
  expect(new Set(floors).size).toBe(2)
})
