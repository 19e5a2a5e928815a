import { expect, test } from 'vitest'
import { CatchUp } from './catch-up.ts'
import type { GroupNow } from './node-now.ts'

test('[ND21] the last slot that a replica knew before it heard the leader is no target', () => {
  const catchUp = new CatchUp('n1')
  const probe = (nowMs: number, member: object) =>
    catchUp.pending([{ group: 'kv.0', members: ['n1'], member } as unknown as GroupNow], nowMs)
  expect(probe(0, { applied: 1, chosen: 1, leaderlessForMs: 0 })).toContain('no leader yet')
  expect(probe(100, { applied: 1, chosen: 900 })).toContain('1 of 900')
})
