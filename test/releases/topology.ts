/** Membership and shard placement as `synod shards --json` reports them, without leaders, addresses and epochs. */
import type { RealCluster } from '../processes/cluster.fixture.ts'
import { outputOf } from './commands.ts'

interface Shard {
  readonly shard: string
  readonly group: string
  readonly from: number
  readonly to: number
}

export interface Topology {
  /** Group → the nodes that hold its replicas, sorted. */
  readonly members: Readonly<Record<string, readonly string[]>>
  /** The shards of all keyspaces, sorted by name. */
  readonly shards: readonly Shard[]
  readonly decommissioned: readonly string[]
}

/** Declared here so that a change to the product's types cannot change what the tests expect. */
interface ShardsOutput {
  readonly keyspaces: Readonly<Record<string, { readonly shards: readonly Shard[] }>>
  readonly groups: Readonly<Record<string, { readonly members: readonly string[] }>>
  readonly nodes?: Readonly<Record<string, { readonly leaves?: boolean }>>
}

export async function topologyOf(cluster: RealCluster): Promise<Topology> {
  const output = await outputOf(cluster.cli('shards', '--json'))
  const { keyspaces, groups, nodes = {} } = JSON.parse(output) as ShardsOutput
  return {
    members: Object.fromEntries(
      Object.entries(groups).map(([group, { members }]) => [group, members.toSorted()]),
    ),
    shards: Object.values(keyspaces)
      .flatMap(({ shards }) => shards.map(({ shard, group, from, to }) => ({ shard, group, from, to })))
      .sort((a, b) => (a.shard < b.shard ? -1 : 1)),
    decommissioned: Object.keys(nodes)
      .filter(id => nodes[id]?.leaves === true)
      .sort(),
  }
}
