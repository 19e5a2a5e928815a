/** Compares what a cluster reports about itself with the model. */
import assert from 'node:assert/strict'
import type { ShardMap } from '@synod/actors'
import type { HealthStatus } from '../../cli/src/overview/overview.ts'
import { until } from '../processes/cluster.fixture.ts'
import type { Deployment } from './deployment.ts'
import { allNodes, type Model, replicas, vrKeyspace } from './model.ts'

interface Status {
  readonly verdict: HealthStatus
  readonly progress: string | null
  readonly nodes: readonly { readonly id: string; readonly url: string; readonly state: string }[]
  readonly groups: { readonly total: number; readonly led: number }
  readonly readReplicas?: object
  readonly disagreements: readonly string[]
}

/** Nodes learn of changes asynchronously, so this waits. */
export async function awaitConvergence(cluster: Deployment, model: Model): Promise<void> {
  await until('the cluster matches the model', async () => {
    for (const node of allNodes(model)) await checkNode(cluster, model, node)
    return true
  })
}

/** Call it without load. On a busy machine, some transaction under load is always slow enough for a warning. */
export async function awaitHealthyStatus(cluster: Deployment, model: Model): Promise<void> {
  await until('status matches the model', () => checkStatus(cluster, model).then(() => true))
}

async function checkNode(cluster: Deployment, model: Model, node: string): Promise<void> {
  const { next, isQuiet } = await cluster.admin<{ next: unknown; isQuiet: boolean }>(node, '/plan')
  expectEqual(`the rebalancing plan on ${node}`, { next, isQuiet }, { next: null, isQuiet: true })
  const { keyspaces, groups } = await cluster.admin<ShardMap>(node, '/map')
  expectEqual(`the keyspaces on ${node}`, Object.keys(keyspaces).sort(), model.keyspaces.toSorted())
  expectEqual(`the placement on ${node}`, colocated(groupsByShard(keyspaces)), colocated(model.placement))
  for (const { group, members, protocol } of Object.values(groups)) {
    if (group === `${vrKeyspace}.0`) expectEqual(`the protocol of ${group}`, protocol, 'vr')
    const isReplicated = members.length >= replicas && members.every(member => model.nodes.includes(member))
    assert.ok(isReplicated, `${node} reports ${group} on ${members}, but the nodes are ${model.nodes}`)
  }
}

async function checkStatus(cluster: Deployment, model: Model): Promise<void> {
  const {
    verdict,
    progress,
    nodes,
    groups,
    disagreements,
    readReplicas = {},
  }: Status = JSON.parse(await cluster.cli('status', '--json'))
  // A busy machine makes nodes slow, and alerts outlast the faults. Problems with availability or data outrank both.
  assert.ok(
    verdict.level === 'fine' || verdict.trouble === 'slow' || verdict.trouble === 'alert',
    `status: ${verdict.headline} ${verdict.reason}`,
  )
  expectEqual(
    'status',
    { progress, disagreements, led: groups.led },
    { progress: null, disagreements: [], led: groups.total },
  )
  expectEqual('the read replicas', Object.keys(readReplicas).sort(), model.readReplicas.toSorted())
  expectEqual(
    'the nodes in status',
    nodes.map(({ id, url, state }) => `${id} ${url} ${state}`).sort(),
    allNodes(model)
      .map(id => `${id} ${cluster.url(id)} ready`)
      .sort(),
  )
}

export function groupsByShard(keyspaces: ShardMap['keyspaces']): Readonly<Record<string, string>> {
  const shards = Object.values(keyspaces).flatMap(keyspace => keyspace.shards)
  return Object.fromEntries(shards.map(({ shard, group }) => [shard, group]))
}

/** The sets of shards that share a group, whatever its name. */
function colocated(placement: Readonly<Record<string, unknown>>): readonly string[][] {
  return [...Map.groupBy(Object.keys(placement).sort(), shard => placement[shard]).values()]
}

function expectEqual(subject: string, actual: unknown, expected: unknown): void {
  assert.deepEqual(
    actual,
    expected,
    `${subject}: ${JSON.stringify(actual)}, expected ${JSON.stringify(expected)}`,
  )
}
