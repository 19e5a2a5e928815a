import { expect, test } from 'vitest'
import { CatchUp } from './catch-up.ts'
import type { GroupStatusReport } from './node-status.ts'

test('[ND21] the last slot that a replica knew before it heard the leader is no target', () => {
  const catchUp = new CatchUp('n1')
  const probe = (nowMs: number, member: object) =>
    catchUp.pending([{ group: 'kv.0', members: ['n1'], member } as unknown as GroupStatusReport], nowMs)
  expect(probe(0, { applied: 1, chosen: 1, leaderlessForMs: 0 })).toContain('no leader yet')
  expect(probe(100, { applied: 1, chosen: 900 })).toContain('1 of 900')
})

test('[ND21] a replica that restarts during a transfer is still behind, but a stopped one not forever', () => {
  const probe = (catchUp: CatchUp, nowMs: number, member?: object) =>
    catchUp.pending([{ group: 'kv.0', members: ['n1'], member } as unknown as GroupStatusReport], nowMs)
  const [restarted, stopped] = [new CatchUp('n1'), new CatchUp('n1')]
  for (const catchUp of [restarted, stopped]) {
    expect(probe(catchUp, 0, { applied: 0, chosen: 900 })).toContain('0 of 900')
    expect(probe(catchUp, 10_000)).toContain('restarting')
  }
  expect(probe(restarted, 11_000, { applied: 0, chosen: 0, leaderlessForMs: 0 })).toContain('restarting')
  expect(probe(restarted, 12_000, { applied: 900, chosen: 900 })).toBeUndefined()
  expect(probe(stopped, 61_000)).toBeUndefined()
})
