/** [ME10] Checks that the remaining nodes have the capacity for the groups of a node to be decommissioned. */
import type { ShardMap } from '@synod/actors'
import { type NodeId, sum } from '@synod/runtime/protocol'
import { listed } from '../../text/format.ts'
import { inMb } from '../capacity/messages.ts'
import { capacityOf } from '../capacity/policy.ts'
import { type CapacityReport, gossipPoll } from '../gossip/messages.ts'
import { gossipAddress } from '../gossip/responder.ts'
import type { Asking } from './directory.ts'

const timeoutMs = 1_000

interface ClusterView {
  readonly node: Asking
  readonly map: ShardMap
  /** The current members. */
  readonly ids: readonly NodeId[]
}

interface Usage {
  readonly id: NodeId
  readonly usedBytes: number
  readonly freeBytes: number
}

/** Undefined if the groups fit, or if no node that could take them responds. */
export async function drainCapacityError(
  leaving: NodeId,
  { node, map, ids }: ClusterView,
): Promise<string | undefined> {
  const usages = await usagesOf(node, ids)
  const all = Object.values(map.groups).map(({ members }) => members)
  const moving = all.filter(members => members.includes(leaving))
  const targets = usages.filter(
    ({ id }) =>
      map.nodes?.[id]?.leaves !== true &&
      !map.nodes?.[id]?.readReplica &&
      moving.some(members => !members.includes(id)),
  )
  const share = ({ id, usedBytes }: Usage) => usedBytes / all.filter(members => members.includes(id)).length
  const sizes = moving.map(members => Math.min(...usages.filter(({ id }) => members.includes(id)).map(share)))
  const needed = sum(sizes.filter(Number.isFinite))
  const available = sum(targets.map(({ freeBytes }) => Math.max(0, freeBytes)))
  if (targets.length === 0 || needed <= available) return undefined
  const who = `${listed(targets.map(({ id }) => id))} ${targets.length === 1 ? 'lacks' : 'lack'}`
  return `the groups of ${leaving} need about ${inMb(needed)} MB, and ${who} ${Math.max(1, inMb(needed - available))} MB of disk space for them: add another node first, or free some space`
}

/** Omits nodes that do not respond. */
async function usagesOf(node: Asking, ids: readonly NodeId[]): Promise<Usage[]> {
  const requests = ids.map(async id => {
    const response = await node.ask(gossipAddress(id), gossipPoll, timeoutMs)
    if (response.outcome !== 'answered') return []
    const report = response.result as CapacityReport
    return [{ id, usedBytes: report.disk.state.usedBytes, freeBytes: capacityOf(report) }]
  })
  return (await Promise.all(requests)).flat()
}
