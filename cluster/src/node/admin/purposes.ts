/** What the actors of a node are there for, and how much some of them have to do now, in a few words. */
import {
  coordinatorType,
  directoryGroup,
  quorumReplicaNow,
  quorumReplicaType,
  replicaType,
  type ShardMap,
} from '@synod/actors'
import type { ActorSummary, Kernel } from '@synod/runtime/host'
import type { Figures, NodeId } from '@synod/runtime/protocol'
import { counted } from '../../text/format.ts'

export interface ActorRow extends ActorSummary {
  /** Absent if its name says it all. */
  readonly purpose?: string
}

interface Hosting {
  readonly node: NodeId
  readonly kernel: Pick<Kernel, 'actors' | 'figures' | 'state'> | undefined
}

export function actorRows(hosting: Hosting, map: ShardMap): readonly ActorRow[] {
  const { kernel } = hosting
  const figures = kernel?.figures()
  return (kernel?.actors() ?? []).map(actor => {
    const purpose =
      actor.status === 'running' ? purposeOf(actor, hosting, map, figures?.get(actor.id)) : undefined
    return { ...actor, ...(purpose !== undefined && { purpose }) }
  })
}

function purposeOf(
  { type, id }: ActorSummary,
  { node, kernel }: Hosting,
  map: ShardMap,
  { requests = 0, leads = 0, running = 0 }: Figures = {},
): string | undefined {
  const name = id.slice(type.length + 1)
  switch (type) {
    case replicaType: {
      if (name === directoryGroup) return 'the shard map'
      const shards = shardsOn(map, name)
      return leads === 0 ? shards : `${shards}; coordinates ${counted(running, 'transaction')}`
    }
    case quorumReplicaType: {
      const { votes, recovering } = quorumReplicaNow(kernel?.state(id))
      const all = Object.values(votes).reduce((sum, own) => sum + own, 0)
      return `${votes[node] ?? 0} of ${counted(all, 'vote')}${recovering ? ', recovering' : ''}`
    }
    case coordinatorType:
      return counted(requests, 'request')
    case 'fullness':
      return 'gossip about free capacity and versions'
    default:
      return undefined
  }
}

/** `orders.0–2, payment.0–2` */
function shardsOn({ keyspaces }: ShardMap, group: string): string {
  const own = Object.entries(keyspaces).flatMap(([keyspace, { shards }]) => {
    const numbers = shards
      .filter(shard => shard.group === group)
      .map(({ shard }) => Number(shard.slice(keyspace.length + 1)))
    return numbers.length === 0 ? [] : [`${keyspace}.${span(numbers)}`]
  })
  return own.join(', ')
}

/** Neighbouring shards lie together, unless some were moved. */
function span(numbers: readonly number[]): string {
  const [first = 0, last = 0] = [numbers[0], numbers.at(-1)]
  if (first === last) return String(first)
  return last - first + 1 === numbers.length ? `${first}–${last}` : numbers.join('+')
}
