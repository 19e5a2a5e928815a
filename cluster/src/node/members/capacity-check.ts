/** [ME10] Whether the others have the capacity for the groups of a node that is to leave. */
import type { ShardMap } from '@synod/actors'
import { address, type NodeId } from '@synod/runtime/protocol'
import { listed } from '../../text/format.ts'
import { inMb } from '../capacity/messages.ts'
import { type Fullness, heapOfRows, mostShare } from '../capacity/policy.ts'
import { question, teller } from '../gossip/responder.ts'
import type { Asking } from './directory.ts'

const askMs = 1_000

interface Known {
  readonly node: Asking
  readonly map: ShardMap
  /** Those that take part. */
  readonly ids: readonly NodeId[]
}

interface Usage {
  readonly id: NodeId
  readonly usedBytes: number
  readonly freeBytes: number
}

/** Undefined if the groups fit, or if no node that could take them responds. */
export async function whyNoRoom(leaving: NodeId, { node, map, ids }: Known): Promise<string | undefined> {
  const reports = await reportsOf(node, ids)
  const heaps = reports.map(({ id, heap, disk }): Usage => {
    const usedBytes = heapOfRows({ heap, disk }) ?? 0
    return { id, usedBytes, freeBytes: mostShare * heap.limitBytes - usedBytes }
  })
  const disks = reports.map(
    ({ id, disk }): Usage => ({
      id,
      usedBytes: disk.state?.usedBytes ?? 0,
      freeBytes: disk.freeBytes - disk.lowBytes,
    }),
  )
  return (
    shortage(
      leaving,
      map,
      heaps,
      'heap',
      'restart them with a larger --max-old-space-size in NODE_OPTIONS',
    ) ?? shortage(leaving, map, disks, 'disk space', 'free some space')
  )
}

function shortage(
  leaving: NodeId,
  map: ShardMap,
  usages: readonly Usage[],
  resource: string,
  remedy: string,
): string | undefined {
  const all = Object.values(map.groups).map(({ members }) => members)
  const given = all.filter(members => members.includes(leaving))
  const takers = usages.filter(
    ({ id }) =>
      map.nodes?.[id]?.leaves !== true &&
      !map.nodes?.[id]?.readReplica &&
      given.some(members => !members.includes(id)),
  )
  const share = ({ id, usedBytes }: Usage) => usedBytes / all.filter(members => members.includes(id)).length
  const sizes = given.map(members => Math.min(...usages.filter(({ id }) => members.includes(id)).map(share)))
  const needed = sum(sizes.filter(Number.isFinite))
  const room = sum(takers.map(({ freeBytes }) => Math.max(0, freeBytes)))
  if (takers.length === 0 || needed <= room) return undefined
  const who = `${listed(takers.map(({ id }) => id))} ${takers.length === 1 ? 'lacks' : 'lack'}`
  return `the groups of ${leaving} need about ${inMb(needed)} MB, and ${who} ${Math.max(1, inMb(needed - room))} MB of ${resource} for them: add another node first, or ${remedy}`
}

/** Of the nodes that respond. */
async function reportsOf(
  node: Asking,
  ids: readonly NodeId[],
): Promise<(Fullness & { readonly id: NodeId })[]> {
  const asked = ids.map(async id => {
    const answer = await node.ask(address(id, teller.type, 'main'), question, askMs)
    return answer.outcome === 'answered' ? [{ id, ...(answer.result as Fullness) }] : []
  })
  return (await Promise.all(asked)).flat()
}

const sum = (numbers: readonly number[]): number => numbers.reduce((one, other) => one + other, 0)
