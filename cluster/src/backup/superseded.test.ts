import { expect, test } from 'vitest'
import type { Begin } from './format.ts'
import { supersededTimelines } from './superseded.ts'
import { newTimeline } from './timeline.ts'

test('[HD18] a restore supersedes only the timelines of its cluster that had ended', () => {
  const original = (id: string, endSeconds: number) => ({ id, timeline: undefined, toMs: 1_000 * endSeconds })
  const restored = (id: string, parent: string, startSeconds: number) => ({
    id,
    timeline: { id, parent, forkedAtMs: 5_000, startedMs: 1_000 * startSeconds },
    toMs: 1_000 * (startSeconds + 5),
  })
  // A shutdown at 19.2 s writes the restore point of second 20.
  expect([...supersededTimelines([original('a', 20), restored('b', 'a', 19.5)])]).toEqual(['a'])
  const recoveries = [restored('b', 'a', 20), restored('c', 'b', 30), restored('d', 'a', 40)]
  expect([...supersededTimelines([original('a', 10), original('other', 1), ...recoveries])]).toEqual([
    'a',
    'b',
    'c',
  ])
  expect([
    ...supersededTimelines([original('a', 10), original('a', 22), restored('drill', 'a', 20)]),
  ]).toEqual([])
})

test('[HD18] timelines stay related after those between them were deleted', () => {
  let timeline = newTimeline({ clusterId: 'a', madeMs: 5 } as Begin, 20)
  for (const madeMs of [30, 40]) timeline = newTimeline({ timeline, madeMs } as unknown as Begin, madeMs)
  const backups = [
    { id: 'a', timeline: undefined, toMs: 10 },
    { id: timeline.id, timeline, toMs: 50 },
  ]
  expect([...supersededTimelines(backups)]).toEqual(['a'])
})
