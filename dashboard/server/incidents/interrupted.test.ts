import type { RecordingEntry } from '@synod/cli/edge'
import { expect, test } from 'vitest'
import { Tape } from '../../../cluster/src/recording/recording.fixture.ts'
import { interruptedIn } from './interrupted.ts'

const block = (process: string, beganMs: number, entries: readonly RecordingEntry[]) => ({
  process,
  beganMs,
  entries: () => entries,
})

test('a request was interrupted if an actor worked on it, and its end is not recorded', async () => {
  const tape = new Tape()
  const ask = (cause: number, atMs = 19_000) => tape.handled(atMs, 'n1/session/main', 'transact', { cause })
  // Two requests are in flight, and one of them has made a second attempt.
  for (const cause of [101, 101, 102]) ask(cause)
  // A poll of Synod, and the work that it has caused.
  ask(ask(0).event)
  // The archive has only the beginning of an old request.
  ask(103, 1_000)
  const { node, process } = ask(104)
  const answered = { kind: 'request', node, process, atMs: 2_000, event: 104 } as RecordingEntry
  const restarted = new Tape()
  restarted.handled(21_000, 'n1/session/main', 'transact', { cause: 105 })
  const blocks = [
    block('second', 20_500, restarted.entries),
    block('first', 500, tape.entries),
    block('first', 19_500, [...tape.entries, answered]),
  ]
  expect(await interruptedIn(blocks, 20_000)).toBe(2)
})
