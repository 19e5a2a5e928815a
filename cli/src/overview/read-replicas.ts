/** The lag of read replicas, for the CLI and the dashboard. */
import { counted } from '@synod/cluster/text/format.ts'
import type { Overview, ReadReplicaView } from './overview.ts'

/** By node. */
export type ReadReplicaLags = Readonly<Record<string, ReadReplicaView>>

/** Undefined if the cluster has no read replica. */
export function readReplicaLags({ nodes }: Pick<Overview, 'nodes'>): ReadReplicaLags | undefined {
  const lags = Object.entries(nodes).flatMap(([id, { readReplica }]) =>
    readReplica ? [[id, readReplica]] : [],
  )
  return lags.length === 0 ? undefined : Object.fromEntries(lags)
}

/** `read replica, lag 0.2 s (3 slots)` */
export function readReplicaText({ lagMs, lagSlots = 0 }: ReadReplicaView): string {
  if (lagMs === undefined) return 'read replica, lag unknown'
  return `read replica, lag ${(lagMs / 1_000).toFixed(1)} s (${counted(lagSlots, 'slot')})`
}
