import type { Block, RecordingEntry } from '@synod/runtime/host'
import { expect, test } from 'vitest'
import { recordingOf } from './index.ts'
import { putsInOneSlot } from './recording.fixture.ts'

const [entry] = putsInOneSlot(1).entries

/** A block with one event, which happened when the block began. */
function block(event: number, monotonicMs: number, beganMs: number): Block {
  const about = { clocks: { n2: { offsetMs: 5 }, n3: { offsetMs: -3 }, n4: 'broken' } }
  const entries = () => [{ ...entry, event, atMs: beganMs }] as RecordingEntry[]
  return { node: 'n1', process: 'life of n1', sequence: event, beganMs, monotonicMs, about, entries }
}

test('a wall clock that is set while a node runs moves no event', () => {
  const hour = 3_600_000
  const recording = recordingOf([
    block(2, 200, 1_200 + hour),
    block(1, 100, 1_100),
    block(3, 300, 1_300 + hour),
  ])
  const [life] = recording.lives
  const times = [1, 2, 3].map(event => (life?.events.get(event)?.atMs ?? 0) - hour)
  expect(times).toEqual([1_100, 1_200, 1_300])
  expect(['n1', 'n2', 'n3'].map(node => recording.timeline.shift(node))).toEqual([0, -5, 3])
})
