/** Whether a node with an empty store restores a backup, joins an existing cluster, or waits (SPEC.md, BU31 to BU33). */
import type { RestoreOffer } from '../config/history.ts'

export interface RestoreView {
  readonly node: string
  /** The members of the first shard map, in the order of the configuration. */
  readonly founders: readonly string[]
  /** The members of each group and replica set in that map. */
  readonly groups: readonly (readonly string[])[]
  /** Configured nodes, founders or not, that have not responded. */
  readonly absent: readonly string[]
  /** Nodes, configured or not, that have data but have not reported yet whether they saw this node with data. */
  readonly unheard?: readonly string[]
  /** Whether any node with intact data has reported that. */
  readonly hasWitness?: boolean
  /** By node, this one included. */
  readonly offers: ReadonlyMap<string, RestoreOffer>
  /** Present if a peer has data. `restorePoint`: where its timeline started. */
  readonly existing: { readonly restorePoint: string | undefined } | undefined
  /** Whether no peer has reported any incarnation of this node. */
  readonly isUnseen?: boolean
  /** Whether a peer has seen this node with data. */
  readonly hadData: boolean
  /** Whether absent nodes that are running have had the time to connect. */
  readonly isGraceOver: boolean
  /** [ME15] The configuration lists no other node, but some may have joined. */
  readonly awaitsContact?: boolean
  /** The operator has declared that the absent nodes have no data. */
  readonly begin: boolean
}

export type RestoreDecision =
  /** Restore the backup as a new timeline, or as the one that a peer has started. */
  | { readonly action: 'found' | 'follow' }
  /** Leave the store empty: the membership rules decide, as without a backup. */
  | { readonly action: 'join' }
  | { readonly action: 'wait'; readonly reason: string }

export function decideRestore(view: RestoreView): RestoreDecision {
  const decision = decideByOffers(view)
  return decision.action === 'join' && hasOutdatedReports(view)
    ? { action: 'wait', reason: 'the cluster has been restored, and this node waits for a connection to it' }
    : decision
}

/** [BU141] Every restored store has a sighting of each founder, so reports without one are older than the restore. */
function hasOutdatedReports({
  node,
  founders,
  existing,
  isUnseen = false,
  hasWitness,
}: RestoreView): boolean {
  return existing?.restorePoint !== undefined && founders.includes(node) && isUnseen && !hasWitness
}

function decideByOffers(view: RestoreView): RestoreDecision {
  const { node, founders, absent, offers, existing, hadData, isGraceOver, begin } = view
  if (view.awaitsContact && !begin && !isGraceOver)
    return { action: 'wait', reason: 'checking whether a cluster already lists this node as a member' }
  const hasMajority = isMajority(founders, member => !absent.includes(member))
  const mayRestore = absent.length === 0 || (begin && isGraceOver && hasMajority)
  if (hadData || offers.size === 0) return { action: 'join' }
  const { unheard = [], hasWitness = false } = view
  if (unheard.length > 0) {
    if (hasWitness && isGraceOver) return { action: 'join' }
    const reason =
      `the cluster has data on ${unheard.join(', ')}, so the restore waits for a connection. ` +
      'To discard that data, stop those nodes and restart this one'
    return { action: 'wait', reason }
  }
  if (existing !== undefined) {
    const own = offers.get(node)?.restorePoint
    if (own === undefined || own !== existing.restorePoint) return { action: 'join' }
    if (mayRestore) return { action: 'follow' }
    return isGraceOver ? { action: 'join' } : waitForAbsent(absent)
  }
  if (!mayRestore) return waitForAbsent(absent)
  const founder = founders.find(member => isSufficient(view, offers.get(member)?.restorePoint))
  if (founder === undefined) return waitForSameBackup(view)
  if (founder === node) return { action: 'found' }
  return { action: 'wait', reason: `the restore waits for ${founder} to start the new timeline` }
}

/** Whether the members that lack this restore point can recover from those that have it. */
function isSufficient({ founders, groups, absent, offers }: RestoreView, point: string | undefined): boolean {
  if (point === undefined) return false
  const hasIt = (member: string): boolean => offers.get(member)?.restorePoint === point
  const mayHaveIt = (member: string): boolean => hasIt(member) || absent.includes(member)
  return isMajority(founders, hasIt) && groups.every(group => isMajority(group, mayHaveIt))
}

function isMajority(members: readonly string[], counts: (member: string) => boolean): boolean {
  return members.filter(counts).length > members.length / 2
}

function waitForAbsent(absent: readonly string[]): RestoreDecision {
  const names = absent.join(', ')
  const reason =
    `the restore waits for ${names}, which may have newer data than the backup: start ${names}. ` +
    'If that is impossible and any data there may be lost, start the other nodes once with --begin, or join({ begin: true })'
  return { action: 'wait', reason }
}

function waitForSameBackup({ founders, absent, offers }: RestoreView): RestoreDecision {
  const described = founders
    .filter(member => !absent.includes(member))
    .map(member => {
      const { restorePoint, time } = offers.get(member) ?? {}
      return `${member} has ${restorePoint === undefined ? 'no usable backup' : `${time} (${restorePoint.slice(0, 8)})`}`
    })
  const reason = `too few nodes have the same restore point: ${described.join(', ')}. Restart them with the same backup and the same --at`
  return { action: 'wait', reason }
}
