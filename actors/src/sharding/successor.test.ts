import { nodeId } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import type { GroupConfig } from '../replicated/group.ts'
import { initialMap } from './initial-map.ts'
import { successorOf } from './successor.ts'

const ids = (text: string) => text.split(' ').map(nodeId)

/** With `count` groups on n1 to n3, which prefer these nodes in turn. */
function preferredAfter(count: number, members: string) {
  const keyspaces = { kv: { shards: count, groups: count, replicas: 3 } }
  const { groups } = initialMap({ nodes: ids('n1 n2 n3'), keyspaces })
  return successorOf(groups['kv.0'] as GroupConfig, ids(members), {}, groups).preferred
}

test('[SH9] a node that comes gets the lead from one that leads more, and no lead moves in vain', () => {
  expect(preferredAfter(4, 'n1 n2 n4')).toBe('n4')
  expect(preferredAfter(3, 'n4 n2 n3')).toBe('n4')
  expect(preferredAfter(3, 'n4 n2 n1')).toBe('n1')
  expect(preferredAfter(1, 'n4 n2 n3')).toBe('n2')
})
