import { initialMap, nodeActors } from '@synod/actors'
import type { ActorSummary } from '@synod/runtime/host'
import { type ActorId, actorId, type Figures, nodeId } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { actorRows } from './purposes.ts'

const nodes = ['n1', 'n2', 'n3'].map(nodeId)
const layout = { shards: 3, groups: 1, replicas: 3 }
const map = initialMap({
  nodes,
  keyspaces: {
    orders: layout,
    payment: { ...layout, groups: 'orders' },
    presence: { ...layout, replication: 'registers', weights: { n1: 2 } },
  },
})

test('actors say what they are there for, and how much they have to do', () => {
  const summaries = nodeActors({ node: nodeId('n1'), map }).map(({ type, name }) => {
    const id = actorId(type.type, name)
    return { id, type: type.type, status: 'running' } as ActorSummary
  })
  summaries.push({ id: actorId('fullness', 'main'), type: 'fullness', status: 'running' } as ActorSummary)
  const figures = new Map<ActorId, Figures>([
    [actorId('learner', 'orders.0'), { leads: 1, running: 3 }],
    [actorId('coordinator', 'main'), { requests: 1 }],
  ])
  const replica = { config: map.registers?.presence?.[0], keys: { blocks: [] }, deleted: new Set() }
  const kernel = { actors: () => summaries, figures: () => figures, state: () => replica }
  const rows = actorRows({ node: nodeId('n1'), kernel }, map)
  expect(rows.flatMap(({ id, purpose }) => (purpose === undefined ? [] : [`${id}: ${purpose}`]))).toEqual([
    'learner/orders.0: orders.0–2, payment.0–2; coordinates 3 transactions',
    'learner/directory: the shard map',
    'quorumReplica/presence.0: 2 of 4 votes',
    'coordinator/main: 1 request',
    'fullness/main: gossip about free capacity and versions',
  ])
})
