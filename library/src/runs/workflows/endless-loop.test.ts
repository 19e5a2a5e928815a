import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'

const timeout = 120_000

async function outcomeOf(...args: string[]): Promise<string> {
  const script = join(import.meta.dirname, 'endless-loop.fixture.ts')
  const flags = ['--max-old-space-size=256', script, ...args]
  return (await promisify(execFile)(process.execPath, flags, { timeout })).stdout
}

test.each(['done', 'failed', 'helper', 'joined', 'now', 'uuid', 'mapped', 'poll', 'timeout', 'race'])(
  '[WF24] the endless loop "%s" is parked within a heap of 256 MB',
  { timeout },
  async name => expect(await outcomeOf(name)).toContain('loops without waiting'),
)

test.each([
  ['done', 3_000_000],
  ['fresh', 2_050_000],
  // A search through all earlier promises for each `then` would take many minutes.
  ['thens', 1],
  ['now', 90_000_000],
])('[WF24] the loop "%s" completes %i iterations, however long they take', { timeout }, async (name, count) =>
  expect(await outcomeOf(name, String(count))).toBe('complete\n'),
)
