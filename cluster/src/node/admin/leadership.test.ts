import { initialMap } from '@synod/actors'
import { nodeId } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { transferLeadership } from './leadership.ts'

test.each([
  ['was never requested had no effect', 0, 503],
  ['was requested has an unknown outcome', 500, 504],
])('a failed leadership transfer that %s', async (_, applied, status) => {
  const map = initialMap({
    nodes: ['n1', 'n2', 'n3'].map(nodeId),
    keyspaces: { kv: { shards: 1, replicas: 3 } },
  })
  let nowMs = 0
  const ask = async () => {
    nowMs += 2_000
    return { outcome: 'answered', result: { leader: 'n1', role: 'follower', chosen: 500, applied } } as const
  }
  const options = { node: { ask }, map: () => map, monotonicMs: () => nowMs }
  await expect(transferLeadership({ group: 'directory', node: 'n2' }, options)).rejects.toMatchObject({
    status,
  })
})
