/**
 * Finds the periods in which an operator had shut the whole cluster down. Stopping only a majority, or restarting a cluster
 * that was already unavailable, is still an outage.
 */
import type { Availability, Nodes } from '../availability/availability.ts'
import type { Evidence } from '../availability/evidence.ts'
import { intersect, lengthOf, overlaps, type Period, periodOf, subtract } from '../availability/periods.ts'
import { quietMs } from './incident.ts'

/** A cluster that takes longer to recover from a planned shutdown has an outage. */
const maxRestartMs = 60_000

/** `period`: an uninterrupted period in which at least one group was unavailable. */
export function isPlannedShutdown(
  period: Period,
  { nodes, isolations }: Availability,
  { past, nowMs }: Evidence,
): boolean {
  const startsWithin = ({ fromMs }: Period): boolean => fromMs >= period.fromMs && fromMs < period.toMs
  if (crashesOf(nodes, { past }).some(startsWithin)) return false
  const members = [...nodes].filter(([, { member }]) => overlaps(period, member))
  const stops = members.map(([id]) =>
    past.downs.filter(({ node, kind }) => node === id && kind === 'stopped').map(periodOf),
  )
  // A node that had failed while the cluster was still available could not be stopped.
  const offline = members.map(([, { down }], index) => [
    ...(stops[index] ?? []),
    ...down.filter(({ fromMs }) => fromMs < period.fromMs),
  ])
  const stopped = intersect([period], stops.flat(), ...offline)
  const [first] = stopped
  if (first === undefined || first.fromMs - period.fromMs > quietMs) return false
  // A stall or a partition may have caused the outage shortly before the operator reacted.
  const failures = [...members.flatMap(([, { failed }]) => failed), ...isolations]
  if (failures.some(failure => startsWithin(failure) && failure.fromMs < first.fromMs)) return false
  return subtract([period], stopped).every(rest => lengthOf([rest], nowMs) <= maxRestartMs)
}

export function crashesOf(nodes: Nodes, { past }: Pick<Evidence, 'past'>): Period[] {
  return past.downs
    .filter(({ node, kind }) => nodes.has(node) && (kind === 'died' || kind === 'killed'))
    .map(periodOf)
}
