import type { EventLogNote } from '@synod/cluster/recording'
import { expect, test } from 'vitest'
import { longCommits, type ReadBlocks } from './long-commits.ts'

/** Start and end of the commits of n1. */
const commits = [
  [1_000, 6_400],
  [6_400, 11_800],
  [11_800, 11_802],
] as const

const notes = commits.map(
  ([fromMs, toMs]): EventLogNote => ({
    ...{ id: '', node: 'n1', process: 'a', actor: '', name: 'second' },
    atMs: Math.ceil(toMs / 1_000) * 1_000,
    attributes: { node: { commits: { longestMs: toMs - fromMs } } },
  }),
)

/** As in a recording, a commit is in the block of its end, and is selected by its start. */
const read: ReadBlocks = async second =>
  commits
    .filter(([, endMs]) => endMs >= second.fromMs && endMs <= second.toMs)
    .map(([atMs, endMs]) => ({
      ...{ node: 'n1', process: 'a', sequence: 1, beganMs: endMs, monotonicMs: endMs, about: {} },
      entries: ({ fromMs, toMs }: { fromMs: number; toMs: number }) =>
        atMs >= fromMs && atMs <= toMs ? [{ kind: 'committed', atMs, tookMs: endMs - atMs }] : [],
    })) as never

test.for([
  ['within a commit', 3_000, 3_010, [1_000]],
  ['across two commits', 6_000, 7_000, [1_000, 6_400]],
  ['after all commits', 20_000, 21_000, []],
  ['around all commits, which the caller reads', 0, 15_000, []],
] as const)('the long commits of a range %s', async ([, fromMs, toMs, starts]) => {
  const found = await longCommits(notes, { fromMs, toMs }, 500, read)
  expect(found.map(({ atMs }) => atMs)).toEqual(starts)
})
